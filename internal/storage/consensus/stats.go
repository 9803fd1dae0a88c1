package consensus

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// Stats holds the current values of a log for metrics. All are zero before Ready.
type Stats struct {
	Leader   bool
	Term     uint64
	Applied  uint64 // index of the last entry that the state machine has applied
	Last     uint64 // index of the last entry on the disk
	InFlight int    // proposals that wait for their commit
	Healthy  bool   // the last write to the disk succeeded

	LogEntries uint64 // entries on the disk, including those that the newest snapshot covers
	LogBytes   int64  // size of the log file, which reuses free space and does not shrink

	SnapshotIndex uint64    // 0 if there is none
	SnapshotTime  time.Time // when it was finished
	SnapshotBytes int64

	Writes    uint64        // writes to the log since the start; each ends with a sync
	WriteTime time.Duration // their total duration

	Forwarded   uint64 // commands sent to the leader of a cluster, if this member is not the leader
	Refused     uint64 // connections to the port for members that were refused
	Interrupted uint64 // connections to that port that ended during their handshake

	DigestMismatches uint64 // comparisons in which this member's state differed from that of the others
	FailedHeartbeats uint64 // heartbeats of this member, as the leader, that got no answer
}

// Stats returns the current values. It reads from the log file, so it is meant for
// metrics and not for request paths.
func (l *Log) Stats() Stats {
	n, leave, err := l.enter()
	if err != nil {
		return Stats{}
	}
	defer leave()
	s := Stats{
		Leader:    n.raft.State() == raft.Leader,
		Term:      n.raft.CurrentTerm(),
		Applied:   l.fsm.applied.Load(),
		Last:      n.raft.LastIndex(),
		InFlight:  len(l.slots),
		Healthy:   l.disk.get() == nil,
		LogBytes:  n.logs.file.Size(),
		Writes:    n.logs.writes.Load(),
		WriteTime: time.Duration(n.logs.writeTime.Load()),
	}
	if c := l.runningCluster(); c != nil {
		s.InFlight = c.proposer.pending()
		s.Forwarded = c.forwarded.Load()
		s.FailedHeartbeats = c.failedHeartbeats.Load()
		s.DigestMismatches = c.digests.mismatches.Load()
		s.Refused, s.Interrupted = c.peers.FailedHandshakes()
	}
	first, errFirst := n.logs.FirstIndex()
	last, errLast := n.logs.LastIndex()
	if errFirst == nil && errLast == nil && last > 0 {
		s.LogEntries = last - first + 1
	}
	if info := n.snaps.last.Load(); info != nil {
		s.SnapshotIndex = info.index
		s.SnapshotTime = info.time
		s.SnapshotBytes = info.size
	}
	return s
}

// Compact takes a snapshot now and deletes the entries that are no longer needed. The
// log does so by itself at intervals, see [Config].SnapshotEvery. Compact blocks until
// the snapshot is on the disk.
func (l *Log) Compact() error {
	n, leave, err := l.enter()
	if err != nil {
		return err
	}
	defer leave()
	err = n.raft.Snapshot().Error()
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}
