package registry

import (
	"slices"
	"time"
)

// DetachClient is a local command: a connection ended because its client was asked to go
// to another server. Its subscriptions end. Its instances stay until a connection
// registers them again, or until a [CloseClient] ends the wait. Detaching an unknown
// connection does nothing.
type DetachClient struct {
	Meta
	Client ClientID `json:"client"`
	// Unhealthy also marks the instances as unhealthy.
	Unhealthy bool `json:"unhealthy,omitempty"`
	// Wait is how long the connection's member will wait for the client; 0 if that is not known. It changes no state.
	Wait time.Duration `json:"wait,omitempty"`
	// Why is the cause of that wait. It changes no state either.
	Why WaitCause `json:"why,omitempty"`
}

// AsWait returns the wait that the command begins.
func (c *DetachClient) AsWait() Wait {
	w := Wait{Cause: c.Why, Since: c.At.Wall, Limit: c.Wait}
	if c.Why == WaitServerLost { // the leader has given the member some time to answer
		w.Since -= c.Date.Idle
	}
	return w
}

func (c *DetachClient) apply(s *Store) (Result, error) {
	cl := s.clients.get(c.Client)
	if cl == nil {
		return Result{}, nil
	}
	wasDetached := cl.detached.Swap(true) // from now on a new registration takes the instance over
	if !wasDetached {
		cl.wait.Store(nil) // a repair may have ended an earlier wait
	}
	cl.mu.Lock()
	records := cl.allRecords()
	cl.mu.Unlock()
	owner := Owner{Kind: OwnerConnection, Client: c.Client}
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) { s.yieldToSuccessors(sh, r, c.Meta, owner) })
	}
	s.BeginWait(c.Client, c.AsWait(), c.At)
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
