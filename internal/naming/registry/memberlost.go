package registry

import (
	"maps"
	"slices"
)

// RunState is what the leader declares about the connections of a [MemberRun] with which it has lost contact.
type RunState uint8

// The states, in the order in which a run passes through them.
const (
	// RunDetached detaches the connections, so that other connections may take over their instances.
	RunDetached RunState = iota + 1
	// RunSilent marks the instances as unhealthy, unless they have another healthy owner. Only v0.8.0 and earlier
	// releases propose it.
	RunSilent
	// RunLost closes the connections.
	RunLost
)

// MemberLost is a command of a cluster. The leader proposes it when it has had no contact with a run of a member for
// some time, so that the connections of that run have probably ended. The command applies State to all of them.
type MemberLost struct {
	Meta
	Run   MemberRun `json:"home"`
	State RunState  `json:"state"`
	// Present lists, sorted, the connections whose clients have reconnected to another member, but have not registered
	// their instances there yet. RunSilent leaves the health of these instances alone.
	Present []ClientID `json:"present,omitempty"`
}

func (c *MemberLost) apply(s *Store) (Result, error) {
	for _, id := range s.ClientsOf(c.Run) {
		c.applyTo(s, id)
	}
	return Result{}, nil
}

// applyTo applies the command to one connection of the run.
func (c *MemberLost) applyTo(s *Store, id ClientID) {
	switch c.State {
	case RunDetached:
		_, _ = s.Apply(&DetachClient{Meta: c.Meta, Client: id, Why: WaitServerLost}) // never fails
	case RunSilent:
		if _, present := slices.BinarySearch(c.Present, id); !present {
			_, _ = s.Apply(&MarkClientUnhealthy{Meta: c.Meta, Client: id}) // never fails
		}
	case RunLost:
		_, _ = s.Apply(&CloseClient{Meta: c.Meta, Client: id}) // never fails
	}
}

// Clients returns all connections, in no order.
func (s *Store) Clients() []ClientID {
	s.clients.mu.RLock()
	defer s.clients.mu.RUnlock()
	return slices.Collect(maps.Keys(s.clients.byID))
}
