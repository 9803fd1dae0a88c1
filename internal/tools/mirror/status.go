package mirror

import (
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// Status is how far a mirror is.
type Status struct {
	// Services counts the services that either side has.
	Services int `json:"services"`
	// Shared counts the instances that clients have registered on both sides.
	Shared int          `json:"shared"`
	Sides  []SideStatus `json:"sides"`
	// Busy is true while services wait to be compared.
	Busy bool `json:"busy"`
}

// SideStatus is one registry.
type SideStatus struct {
	Name      string `json:"name"`
	Connected bool   `json:"connected"`
	Error     string `json:"error,omitempty"`
	// Copies counts the instances that the mirror keeps registered here, Pending those
	// that the registry has not accepted yet.
	Copies  int `json:"copies"`
	Pending int `json:"pending"`
	// Behind is how long the oldest pending copy has been waiting, in milliseconds.
	Behind int64 `json:"behind"`
	// Held is true while copies of instances from here are not removed, because the
	// registry has just started or has lost many services at once.
	Held bool `json:"held"`
}

// Status returns the present state.
func (m *Mirror) Status() Status {
	m.mu.Lock()
	pairs := make([]*pair, 0, len(m.pairs))
	for _, p := range m.pairs {
		pairs = append(pairs, p)
	}
	m.mu.Unlock()
	status := Status{Services: len(pairs), Busy: !m.queue.idle()}
	for i, s := range m.sides {
		now := time.Now()
		at := s.status(now, m.cfg.Grace)
		for _, p := range pairs {
			p.mu.Lock()
			at.Copies += len(p.copies[i])
			for _, c := range p.copies[i] {
				if c.registration.State().Phase != rollcall.Registered {
					at.Pending++
					at.Behind = max(at.Behind, now.Sub(c.since).Milliseconds())
				}
			}
			for _, s := range p.duplicates[i] {
				if s.registration.State().Phase != rollcall.Registered {
					at.Pending++
				}
			}
			if i == 0 {
				status.Shared += p.shared
			}
			p.mu.Unlock()
		}
		status.Sides = append(status.Sides, at)
	}
	return status
}

func (s *side) status(now time.Time, grace time.Duration) SideStatus {
	connection := s.Client.Status()
	at := SideStatus{Name: s.Name, Connected: connection.State == rollcall.Connected}
	if connection.LastError != nil && !at.Connected {
		at.Error = connection.LastError.Error()
	}
	at.Held = s.allHeldFor(now, grace) > 0
	return at
}
