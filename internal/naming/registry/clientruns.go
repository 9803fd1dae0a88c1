package registry

import (
	"maps"
	"slices"
)

// runClients has the connections of one run of a member. Each member asks for the runs every second, and for the
// connections of those that are lost.
type runClients struct {
	MemberRun
	clients []*client
}

// addToRun assigns a connection to a run, unless that is zero. The caller holds mu, as for the next function.
func (cs *clients) addToRun(c *client, run MemberRun) {
	if run == (MemberRun{}) {
		return
	}
	if cs.byRun == nil {
		cs.byRun = map[MemberRun]*runClients{}
	}
	if cs.byRun[run] == nil {
		cs.byRun[run] = &runClients{MemberRun: run}
	}
	c.run = cs.byRun[run]
	c.placeInRun = uint32(len(c.run.clients))
	c.run.clients = append(c.run.clients, c)
}

// removeFromRun removes a closed connection, which may be nil. The last connection of its run takes its place.
func (cs *clients) removeFromRun(c *client) {
	if c == nil || c.run == nil {
		return
	}
	all := c.run.clients
	last := len(all) - 1
	all[last].placeInRun = c.placeInRun
	all[c.placeInRun] = all[last]
	c.run.clients = slices.Delete(all, last, last+1)
	if last == 0 {
		delete(cs.byRun, c.run.MemberRun)
	}
}

// mapRun returns the result of f for each connection of a run, in no order.
func mapRun[T any](cs *clients, run MemberRun, f func(*client) T) []T {
	cs.mu.RLock()
	defer cs.mu.RUnlock()
	found := cs.byRun[run]
	if found == nil {
		return nil
	}
	results := make([]T, len(found.clients))
	for n, c := range found.clients {
		results[n] = f(c)
	}
	return results
}

// ClientsOf returns the connections of a run of a member, sorted.
func (s *Store) ClientsOf(run MemberRun) []ClientID {
	ids := mapRun(&s.clients, run, func(c *client) ClientID { return c.id })
	slices.Sort(ids)
	return ids
}

// ClientState is the state of a connection at one moment.
type ClientState struct {
	ID          ClientID
	Wait        *Wait // nil unless its client is awaited
	Fingerprint Fingerprint
	IsDetached  bool
}

// ClientStates returns the states of the connections of a run, in no order.
func (s *Store) ClientStates(run MemberRun) []ClientState {
	return mapRun(&s.clients, run, func(c *client) ClientState {
		return ClientState{ID: c.id, Wait: c.currentWait(), Fingerprint: Fingerprint(c.fingerprint.Load()), IsDetached: c.detached.Load()}
	})
}

// MemberRuns returns the runs of members whose connections are known, in no order.
func (s *Store) MemberRuns() []MemberRun {
	s.clients.mu.RLock()
	defer s.clients.mu.RUnlock()
	return slices.Collect(maps.Keys(s.clients.byRun))
}

// AssignRun assigns run to all connections that have none. It is for a standalone server that becomes a member: its
// former connections then belong to a run that has ended.
func (s *Store) AssignRun(run MemberRun) {
	s.clients.mu.Lock()
	defer s.clients.mu.Unlock()
	for _, c := range s.clients.byID {
		if c.run == nil {
			s.clients.addToRun(c, run)
		}
	}
}
