package grpcapi

import (
	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn"
)

// memoryWait is the state of a client whose large pushes may have to wait for memory. The client's
// mutex guards it.
//
// Memory runs out when many subscribers have stopped reading, and the transport notices that only when
// it sends a list to each of them. So a client that has to wait is sent a ClientDetectionRequest. An
// answer proves that the client reads its stream, so its push then comes first.
type memoryWait struct {
	waiting bool // a push that is due has got no memory
	asked   bool // the client has not answered the request yet
	reads   bool // the client has answered since its last large push
}

// reserve reports whether a push of size bytes may be built. Only one large push waits at a time.
func (w *memoryWait) reserve(m *grpcconn.Message, size int) bool {
	switch {
	case size <= budget.SmallBytes:
		return true
	case !w.waiting && m.Reserve(size, w.reads):
		w.reads = false
		return true
	default:
		w.waiting = true
		return false
	}
}

// askWhetherReading sends the request of [memoryWait], unless it was sent before. The caller holds c.mu.
func (c *client) askWhetherReading() {
	w := &c.services.memory
	if w.asked || w.reads {
		return
	}
	w.asked = true
	done := func(how outcome) {
		c.mu.Lock()
		defer c.mu.Unlock()
		w.asked = false
		w.reads = w.waiting && (how == accepted || how == refused)
		if w.reads {
			c.wakeForPushes()
		}
	}
	c.requests = append(c.requests, &serverRequest{kind: grpcv2.ClientDetection, write: grpcv2.AppendClientDetection, timeout: ackTimeout, done: done})
	c.queued()
}
