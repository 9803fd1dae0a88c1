package registry

import "slices"

// HomeState is the state of a member's connections after the leader lost contact with it.
type HomeState uint8

// The states in the order in which they follow each other.
const (
	// HomeAway: other connections may take over the instances.
	HomeAway HomeState = iota + 1
	// HomeSilent: instances without other owners are unhealthy.
	HomeSilent
	// HomeLost: the connections are closed.
	HomeLost
)

// LoseHome is a command of a cluster: the leader has lost contact with a run of a member
// for some time, so its connections have probably ended.
type LoseHome struct {
	Meta
	Home  Home      `json:"home"`
	State HomeState `json:"state"`
	// Present are clients that are connected to another member, but have not registered their
	// instances there yet; sorted. With HomeSilent, these instances keep their health.
	Present []ClientID `json:"present,omitempty"`
}

func (c *LoseHome) apply(s *Store) (Result, error) {
	for _, id := range s.ClientsOf(c.Home) {
		switch c.State {
		case HomeAway:
			_, _ = s.Apply(&DetachClient{Meta: c.Meta, Client: id}) // never fails
		case HomeSilent:
			if _, present := slices.BinarySearch(c.Present, id); !present {
				_, _ = s.Apply(&MarkClientUnhealthy{Meta: c.Meta, Client: id}) // never fails
			}
		case HomeLost:
			_, _ = s.Apply(&CloseClient{Meta: c.Meta, Client: id}) // never fails
		}
	}
	return Result{}, nil
}

// ClientsOf returns the connections of a run of a member, sorted.
func (s *Store) ClientsOf(home Home) []ClientID {
	s.clients.mu.RLock()
	defer s.clients.mu.RUnlock()
	var ids []ClientID
	for id, c := range s.clients.byID {
		if c.at() == home {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Homes returns the runs of members whose connections are known, in no order.
func (s *Store) Homes() []Home {
	s.clients.mu.RLock()
	defer s.clients.mu.RUnlock()
	seen := map[Home]bool{}
	var homes []Home
	for _, c := range s.clients.byID {
		if c.at() != (Home{}) && !seen[c.at()] {
			seen[c.at()] = true
			homes = append(homes, c.at())
		}
	}
	return homes
}

// Rehome assigns the connections of a former standalone server to a run of this member that
// has ended.
func (s *Store) Rehome(home Home) {
	s.clients.mu.Lock()
	defer s.clients.mu.Unlock()
	for _, c := range s.clients.byID {
		if c.at() == (Home{}) {
			c.home = &home
		}
	}
}
