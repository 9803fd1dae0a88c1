package registry

import (
	"slices"
	"time"
)

// DetachClient is a local command: a connection has ended, but its client is expected to reconnect, for example after a
// redirect to another server. [WaitCause] lists the reasons.
//
// The subscriptions of the connection end. Its instances stay until another connection takes them over, or until a
// [CloseClient] ends the wait. Detaching an unknown connection does nothing.
type DetachClient struct {
	Meta
	Client ClientID `json:"client"`
	// Unhealthy also marks the instances as unhealthy.
	Unhealthy bool `json:"unhealthy,omitempty"`
	// Wait is how long the connection's member will wait for the client, or 0 if that is not known.
	Wait time.Duration `json:"wait,omitempty"`
	// Why is the cause of that wait. Wait and Why only describe the [Wait] to readers, and change no stored state.
	Why WaitCause `json:"why,omitempty"`
}

// AsWait returns the wait that the command begins.
func (c *DetachClient) AsWait() Wait {
	w := Wait{Cause: c.Why, Since: c.At.Wall, Limit: c.Wait}
	if c.Why == WaitServerLost { // the wait began when the member fell silent, before the leader acted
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
