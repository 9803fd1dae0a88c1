package registry

import "slices"

// DetachClient is a local command: a connection ended because its client was asked to go
// to another server. Its subscriptions end. Its instances stay until a connection
// registers them again, or until a [CloseClient] ends the wait. Detaching an unknown
// connection does nothing.
type DetachClient struct {
	Meta
	Client ClientID `json:"client"`
	// Unhealthy also marks the instances as unhealthy. In a log, only a command with a [Date] may set it.
	Unhealthy bool `json:"unhealthy,omitempty"`
}

func (c *DetachClient) apply(s *Store) (Result, error) {
	cl := s.clients.get(c.Client)
	if cl == nil {
		return Result{}, nil
	}
	cl.detached.Store(true) // from now on a new registration takes the instance over
	cl.mu.Lock()
	records := cl.allRecords()
	cl.mu.Unlock()
	owner := Owner{Kind: OwnerConnection, Client: c.Client}
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) { s.yieldToSuccessors(sh, r, c.Meta, owner) })
	}
	s.EndSubscriptions(c.Client, c.Meta)
	if c.Unhealthy {
		return s.Apply(&MarkClientUnhealthy{Meta: c.Meta, Client: c.Client})
	}
	return Result{}, nil
}

// EndSubscriptions ends the subscriptions of a connection.
func (s *Store) EndSubscriptions(id ClientID, m Meta) {
	if c := s.clients.get(id); c != nil {
		s.unsubscribeClient(c, m)
	}
}
