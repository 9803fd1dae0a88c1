package udppush

import (
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// State holds the counts of pushes that 1.x reports.
type State struct {
	// Total is the number of packets without repetitions. Succeed says how many of them were
	// acknowledged.
	Total, Succeed int64
	// Unacked are the texts of packets that wait for an acknowledgement.
	Unacked []string
}

// Ratio returns the share of packets that were acknowledged; 0 if there were none.
func (s State) Ratio() float64 {
	if s.Total == 0 {
		return 0
	}
	return float64(s.Succeed) / float64(s.Total)
}

// State returns the counts since the start, with the texts of at most texts
// unacknowledged packets.
func (s *Sender) State(texts int) State {
	st := State{Total: s.total.Load(), Succeed: s.succeeded.Load()}
	for _, p := range s.acks.some(texts) {
		text, err := p.text()
		if err != nil {
			s.log.Error("cannot decompress an unacknowledged UDP push packet", "err", err)
			continue
		}
		st.Unacked = append(st.Unacked, text)
	}
	return st
}

// Waiting reports whether a packet to a subscriber has not been acknowledged, and the
// time of the change in it, which is zero if there is none. Packets that are still
// queued do not count, because that takes only milliseconds.
func (s *Sender) Waiting(sub *registry.Subscriber) (changed command.Instant, waiting bool) {
	return s.acks.waiting(sub)
}

// Reset forgets the packets that wait for an acknowledgement, as 1.x does. They are not
// sent again. The counts stay.
func (s *Sender) Reset() {
	for range s.acks.clear() {
		s.deps.Observer.PushEnded(Forgotten, 0)
	}
}

// warnings limits log lines to one per service in ten minutes. It is safe for
// concurrent use.
type warnings struct {
	mu   sync.Mutex
	last map[registry.ServiceKey]time.Time
}

const (
	warningPeriod = 10 * time.Minute
	// maxWarnings limits the memory. When it is reached, all entries are removed.
	maxWarnings = 1024
)

// first reports whether nothing was logged about a service for ten minutes.
func (c *warnings) first(key registry.ServiceKey, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, ok := c.last[key]; ok && now.Sub(at) < warningPeriod {
		return false
	}
	if c.last == nil || len(c.last) >= maxWarnings {
		c.last = map[registry.ServiceKey]time.Time{}
	}
	c.last[key] = now
	return true
}
