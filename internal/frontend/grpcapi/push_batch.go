package grpcapi

import (
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// pushCost estimates the processor time of one push and its acknowledgement, for a list of the given
// uncompressed size. The merge window of a service grows with it. Compression does not lower the
// estimate, because each client still has to decode the whole list.
func pushCost(size int) time.Duration {
	const (
		fixed         = 10 * time.Microsecond
		bytesPerMicro = 4000
	)
	return fixed + time.Duration(size/bytesPerMicro)*time.Microsecond
}

const (
	// A server is busy if it begins more than one batch in batchInterval for each core. The system calls
	// for a batch and its acknowledgements take about a twentieth of that time.
	batchInterval = time.Millisecond
	// batchTick is the precision of the times of delayed batches. Those that are due at about the same
	// time then share one wake-up of the process.
	batchTick = 20 * time.Millisecond
)

// pushPace decides how long a client pauses between two batches of pushes.
//
// Most of the cost of a push is that of its system calls and packets, which all pushes of a batch
// share. A pause also merges the changes of each service. pushPace is a leaky bucket: each batch
// adds batchInterval, divided by the number of cores, to a backlog that time reduces. The pause equals
// the backlog. So there is no pause on a quiet server, and on a busy one it grows until it limits the
// rate of batches.
type pushPace struct {
	maxDelay     time.Duration // see [Deps.MaxPushDelay]
	cores        int           // that the server may use
	otherMembers atomic.Int64  // that have about as many clients; see [Deps.Sharing]
	busyUntil    atomic.Int64  // when the backlog will be 0, on the lease clock
}

// setSharing sets the number of members that share the clients, this one included.
func (p *pushPace) setSharing(members int) { p.otherMembers.Store(int64(members - 1)) }

// inCluster estimates the cost of pushes for all members from the cost for this one. Pauses and merge
// windows follow that estimate, so a cluster pushes as often as one server with all its clients.
// Otherwise each of three members would push three times as often, and work as hard as that server.
func (p *pushPace) inCluster(cost time.Duration) time.Duration {
	return cost * time.Duration(1+p.otherMembers.Load())
}

// addBatch counts a batch that begins now.
func (p *pushPace) addBatch(now time.Duration) {
	maxPause := p.maxDelay * 4 / 5
	interval := p.inCluster(batchInterval) / time.Duration(p.cores)
	for {
		old := p.busyUntil.Load()
		next := min(max(time.Duration(old), now)+interval, now+maxPause)
		if p.busyUntil.CompareAndSwap(old, int64(next)) {
			return
		}
	}
}

// due returns when the queued push of a watch is to be sent, if the client's last batch ended at
// lastBatch.
func (p *pushPace) due(w *watch, lastBatch, now time.Duration) time.Duration {
	pause := max(time.Duration(p.busyUntil.Load())-now, 0)
	due := lastBatch + pause
	if w.changed != nil {
		due = min(due, w.changed.Lease+p.maxDelay)
	}
	return due.Truncate(batchTick)
}

// pushBatch is the state of a client's batches of pushes. Times are on the lease clock. The client's
// mutex guards it.
type pushBatch struct {
	open  bool          // the transport may take pushes, until none is left
	ended time.Duration // when the last batch ended
	due   time.Duration // when the next batch begins; 0 if none is delayed
}

func (b *pushBatch) end(now command.Instant) {
	b.open = false
	b.ended = now.Lease
}

// schedulePush ensures that a batch will carry the queued push of a watch. If the push is not
// sendable, it must be called again when that changes. The caller holds c.mu.
func (c *client) schedulePush(w *watch, now command.Instant) {
	b := &c.services.batch
	if b.open || !w.sendable() {
		return
	}
	due := c.api.pace.due(w, b.ended, now.Lease)
	switch {
	case due <= now.Lease, len(c.services.watches) == 1: // one service has nothing to share a batch with
		c.beginBatch(now)
	case b.due == 0 || due < b.due:
		b.due = due
		c.api.pauses.add(c, due)
	}
}

// pauseEnded begins the batch that was delayed until due, unless it has begun earlier.
func (c *client) pauseEnded(due time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.services.batch.due == due {
		c.beginBatch(c.api.core.Now())
	}
}

// beginBatch lets the transport take the queued pushes. The caller holds c.mu.
func (c *client) beginBatch(now command.Instant) {
	b := &c.services.batch
	b.due = 0
	b.open = true
	c.api.pace.addBatch(now.Lease)
	c.wakeForPushes()
}

// hasDuePushes reports whether a batch is open, or has left a push that waits for memory.
func (s *serviceWatches) hasDuePushes() bool { return s.batch.open || s.memory.waiting }

// wakeForPushes has the transport ask for pushes on the client's main stream, if some are due.
// The caller holds c.mu.
func (c *client) wakeForPushes() {
	if c.services.hasDuePushes() && len(c.streams) > 0 {
		c.streams[0].stream.WakeBulk()
	}
}
