package consensus

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

const (
	// firstStartLog is how long a start may take before its current step is logged. startLogEvery is the interval
	// between further lines.
	firstStartLog = 3 * time.Second
	startLogEvery = 10 * time.Second
	// largeSnapshot is the size in bytes from which the loading of a snapshot is logged at once.
	largeSnapshot = 1 << 20
	// transferStall is how long a snapshot may make no progress on its way to another member before
	// the connection is closed and the transfer begins again. The library's own timeout grows with the
	// size of the snapshot, to hours.
	transferStall = 30 * time.Second
)

// countingReader adds the number of bytes that it reads to a counter.
type countingReader struct {
	r     io.Reader
	count *atomic.Int64
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.count.Add(int64(n))
	return n, err
}

// describeBytes formats a progress in bytes for operators. total is 0 if it is not known.
func describeBytes(done, total int64) string {
	const mebibyte = 1 << 20
	if total == 0 || done > total {
		return fmt.Sprintf("%.1f MiB so far", float64(done)/mebibyte)
	}
	return fmt.Sprintf("%.1f of %.1f MiB (%d%%)", float64(done)/mebibyte, float64(total)/mebibyte, 100*done/total)
}

// loadingStep describes the snapshot that the state machine is reading; empty if there is none.
func (m *raftFSM) loadingStep() string {
	size := m.loadSize.Load()
	if size == 0 {
		return ""
	}
	return "loading a snapshot, " + describeBytes(m.loaded.Load(), size)
}

// copyingStep describes this member's progress in catching up with the leader. It returns an empty string if the
// member is not known to lack any data.
func (c *cluster) copyingStep() string {
	if step := c.fsm.loadingStep(); step != "" {
		return step
	}
	total := c.incomingSnapshot.Load()
	applied := c.fsm.applied.Load()
	committed := c.knownCommitted()
	if received, writing := c.fsm.snaps.written(); writing && total > 0 {
		return "receiving a snapshot, " + describeBytes(received, total)
	}
	if total > 0 && applied < committed {
		return "storing and verifying a snapshot"
	}
	if applied >= committed {
		return ""
	}
	return fmt.Sprintf("%d of %d log entries applied", applied, committed)
}

// knownCommitted returns the highest index that this member knows to be committed.
func (c *cluster) knownCommitted() uint64 {
	r := c.raft.Load()
	if r == nil {
		return 0
	}
	leader, _ := c.reachable(c.leadership().id)
	return max(r.CommitIndex(), leader.applied)
}

// copyingSymptom returns [SymptomCopying] with the progress, or the zero value if no data is missing.
func (c *cluster) copyingSymptom() Symptom {
	if c.raft.Load() == nil {
		return Symptom{}
	}
	step := c.copyingStep()
	if step == "" {
		return Symptom{}
	}
	return Symptom{SymptomCopying, "it is copying data from the leader: " + step + "; wait until it has finished before you stop another member"}
}

// logSlowStart logs what a slow start is doing, until the log is ready or ctx ends.
func (l *Log) logSlowStart(ctx context.Context) {
	timer := time.NewTimer(firstStartLog)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.ready:
			return
		case <-timer.C:
		}
		if step := l.startStep(); step != "" {
			l.log.Info("the server is still starting", "step", step)
		}
		timer.Reset(startLogEvery)
	}
}

// startStep describes the current step of the start. It returns an empty string while a member waits
// for others, which is logged with its reason elsewhere.
func (l *Log) startStep() string {
	if !l.inspected.Load() {
		return "verifying the checksums of the log and the snapshot"
	}
	if step := l.fsm.loadingStep(); step != "" {
		return step
	}
	if l.fsm.replaying.Load() {
		return fmt.Sprintf("applying the log, at entry %d", l.fsm.applied.Load())
	}
	if c := l.runningCluster(); c != nil && c.directLeader() != "" {
		return c.copyingStep()
	}
	return ""
}

// checkTransfer aborts an incoming snapshot that has made no progress for transferStall. The library would wait for
// the rest without a timeout, and would handle no other message meanwhile, not even those of a new leader.
func (w *watcher) checkTransfer() {
	received, writing := w.fsm.snaps.written()
	if !writing || received != w.received {
		w.received = received
		w.receivedAt = time.Now()
		return
	}
	if time.Since(w.receivedAt) >= transferStall {
		w.log.Warn("a snapshot transfer has stalled; restarting the transfer", "received_bytes", received)
		w.receivedAt = time.Now()
		w.accepted.closeAll()
	}
}
