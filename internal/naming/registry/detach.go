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

// NewBarrier returns a command of a cluster that has no effect. A member that has applied it has also applied
// its own earlier proposals, and all that was committed before. It detaches no connection, because v0.4.0 knows no other
// command without an effect.
func NewBarrier(m Meta) Command { return &DetachClient{Meta: m} }

// IsBarrier reports whether a command is from [NewBarrier].
func IsBarrier(c Command) bool {
	detach, ok := c.(*DetachClient)
	return ok && detach.Client == ""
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
	return Result{}, nil
}

// EndSubscriptions ends the subscriptions of a connection.
func (s *Store) EndSubscriptions(id ClientID, m Meta) {
	if c := s.clients.get(id); c != nil {
		s.unsubscribeClient(c, m)
	}
}
