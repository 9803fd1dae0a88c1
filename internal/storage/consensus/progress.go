package consensus

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// maxDelayedChecks is the number of checks of the [watcher] for which a member may lack an entry that the leader
// has applied. The limit counts checks and not seconds, so that a paused process has time to catch up.
const maxDelayedChecks = 10

// maxSnapshotChecks is the number of checks for which a member may show no progress while it installs a snapshot.
// Syncing and verifying a large snapshot take time without visible progress.
const maxSnapshotChecks = 60

// ErrStalled is the error of a member that does not keep up with the log.
var ErrStalled = fmt.Errorf("it has not applied changes that were committed more than %v ago. Check the member's disk and load. "+
	"If the problem continues, restart the member",
	maxDelayedChecks*watchEvery)

// stalled returns an error if this member cannot store or apply the log. It then acts like a member
// without a leader, because its state is outdated.
func (c *cluster) stalled() error {
	if err := c.disk.get(); err != nil {
		return err
	}
	if c.symptoms.behind.Load() {
		return ErrStalled
	}
	return nil
}

// Stalled returns an error if this member cannot store or apply the log: that of its disk,
// [ErrDiskHangs] or [ErrStalled].
func (l *Log) Stalled() error {
	if c := l.runningCluster(); c != nil {
		return c.stalled()
	}
	return nil
}

// fsmStalled returns [ErrStalled] if this member has fallen behind and the library is waiting for the state
// machine.
func (c *cluster) fsmStalled() error {
	if c.symptoms.behind.Load() && c.fsm.busy.Load() {
		return ErrStalled
	}
	return nil
}

// explainNoLeader adds the cause to [ErrNoLeader] if this member is stalled.
func (c *cluster) explainNoLeader(err error) error {
	if !errors.Is(err, ErrNoLeader) {
		return err
	}
	if cause := c.stalled(); cause != nil {
		return fmt.Errorf("%w: replication to this member has stalled: %w", err, cause)
	}
	return err
}

// progress holds the commit index seen at each of the last checks, oldest first. An index is dropped once this
// member has applied it, so the length is the number of checks by which the member is behind.
type progress []uint64

// checkProgress notices when this member falls behind although it has contact with the leader,
// whatever the cause: a state machine that hangs, or a snapshot that cannot be stored.
func (w *watcher) checkProgress() {
	r := w.raft.Load()
	applied := w.fsm.applied.Load()
	if !w.fsm.busy.Load() {
		applied = max(applied, r.AppliedIndex()) // the FSM does not see all entries
	}
	if w.directLeader() != "" {
		w.progress = append(w.progress, w.knownCommitted())
	}
	w.progress = slices.DeleteFunc(w.progress, func(index uint64) bool { return index <= applied })
	w.progress = w.progress[max(0, len(w.progress)-maxDelayedChecks-1):]
	w.symptoms.late.Store(len(w.progress) > 1)
	w.symptoms.behind.Store(len(w.progress) > maxDelayedChecks)

	now := copyPosition{applied: w.fsm.applied.Load(), loaded: w.fsm.loaded.Load()}
	if !w.fsm.snaps.failing.Load() {
		now.received, _ = w.fsm.snaps.written()
	}
	w.idleChecks++
	if now != w.position || len(w.progress) == 0 {
		w.position = now
		w.idleChecks = 0
	}
	patience := maxDelayedChecks
	if w.incomingSnapshot.Load() > 0 && !w.fsm.snaps.failing.Load() {
		patience = maxSnapshotChecks
	}
	w.symptoms.advancing.Store(w.idleChecks < patience)
}

// copyPosition changes whenever a member makes progress with the data that it lacks.
type copyPosition struct {
	applied          uint64
	received, loaded int64 // bytes of a snapshot
}

// IsLate reports whether this member may lack committed changes, because it has no contact with a
// leader or takes more than about a second to apply them. [Log.SyncRead] gives certainty.
func (l *Log) IsLate() bool {
	c := l.runningCluster()
	return c != nil && (l.Leader() == "" || c.symptoms.late.Load())
}

// contradiction is the text of [SymptomLog].
const contradiction = "it has committed changes that the rest of the cluster has lost. " +
	"Either other members started with old copies of their data directories, or they were recovered without these changes. " +
	"Do not delete this member's data directory, which may be the only copy. " +
	"To save the changes, see \"A member contradicts the leader\" in docs/cluster-failures.md. To let the server join again, move the directory away"

// stopContradicted stops a member whose log contradicts that of the leader.
func (c *cluster) stopContradicted() {
	c.symptoms.fatal.CompareAndSwap(nil, &Symptom{SymptomLog, contradiction})
	c.stop(fmt.Errorf("member %s stops: %s", c.cfg.ID, contradiction))
}

// contradicts reports whether the sender of a report has applied an entry that this leader lacks.
//
// Raft guarantees that a leader has every entry that was committed up to its term, unless members have lost data.
// For example, A and B commit an entry that C misses. B returns with an old copy of its directory and elects C. A's
// report then contradicts C's log, and A may have the only copy of the entry.
func (c *cluster) contradicts(r *report) bool {
	term := c.leaderTerm()
	if r.AppliedTerm == 0 || r.Term > term || r.ID == c.cfg.ID {
		return false
	}
	// [Recover] also applies entries that were never committed. The first leader after it has all
	// committed entries of the kept members, so its snapshot may replace the others.
	if r.Recovered && c.self.Load().Recovered != 0 {
		return false
	}
	differs := r.Applied > c.raft.Load().LastIndex()
	if entry := new(raft.Log); !differs && c.fsm.logs.GetLog(r.Applied, entry) == nil {
		differs = entry.Term != r.AppliedTerm
	}
	return differs && term != 0 && c.leaderTerm() == term
}
