package registry

import "slices"

// DetachClient is a local command: a connection ended because its client was asked to go
// to another server. Its subscriptions end. Its instances stay until a connection
// registers them again, or until a [CloseClient] ends the wait. Detaching an unknown
// connection does nothing.
type DetachClient struct {
	Meta
	Client ClientID `json:"client"`
}

func (c *DetachClient) apply(s *Store) (Result, error) {
	s.Detach(c, func(RegistrationKey) bool { return false })
	return Result{}, nil
}

// Detach applies a [DetachClient] as if the store lacked the registrations for which uncommitted
// returns true. A member of a cluster thus gets the same result as the others. uncommitted must not
// use the store.
func (s *Store) Detach(c *DetachClient, uncommitted func(RegistrationKey) bool) {
	cl := s.clients.get(c.Client)
	if cl == nil {
		return
	}
	cl.recalled.Store(true) // from now on a new registration takes the instance over
	cl.mu.Lock()
	records := cl.allRecords()
	cl.mu.Unlock()
	owner := Owner{Kind: OwnerConnection, Client: c.Client}
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) {
			// The client may have registered elsewhere before it left here.
			if r.hasSuccessor(owner, uncommitted) {
				s.release(sh, r, c.Meta, owner)
			}
		})
	}
	s.EndSubscriptions(c.Client, c.Meta)
}

// hasSuccessor reports whether both owner and another one have a registration that is not ignored.
// An older connection is no successor: it may be that of a process that has vanished.
func (r *record) hasSuccessor(owner Owner, ignored func(RegistrationKey) bool) bool {
	counts := func(o Owner) bool { return !ignored(registrationKey(r.svc.key, r.key(), o)) }
	if len(r.below()) == 0 || r.ownershipOf(owner) == nil || !counts(owner) {
		return false
	}
	isSuccessor := func(h ownership) bool {
		other := h.owner()
		return !h.of(owner) && counts(other) && !other.Client.isOlderThan(owner.Client)
	}
	return isSuccessor(r.top) || slices.ContainsFunc(r.below(), isSuccessor)
}

// TakeOver does to the other owners of an instance what a committed registration of a connection
// does, and leaves that registration as it is: detached connections lose the instance.
func (s *Store) TakeOver(key RegistrationKey, m Meta) {
	if cl := s.clients.get(key.Client); cl != nil {
		cl.recalled.Store(false)
	}
	sh := s.shard(key.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if r := sh.services[key.Service].find(key.Instance); r != nil {
		s.replaceRecalled(sh, r, m)
	}
}

// EndSubscriptions ends the subscriptions of a connection.
func (s *Store) EndSubscriptions(id ClientID, m Meta) {
	if c := s.clients.get(id); c != nil {
		s.unsubscribeClient(c, m)
	}
}
