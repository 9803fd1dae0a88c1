package configs

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// rejection is a client's report that it has read a content and could not apply it. Users read that the client has refused
// the version; in this package, it is the server that refuses.
type rejection struct {
	sum   catalog.MD5
	since int64 // in milliseconds
}

// setRejection records which content the client of an entry has rejected. sum is nil for none.
func (t *table) setRejection(e *entry, sum *catalog.MD5, now time.Time) {
	before, had := t.rejections[e]
	switch rejects := sum != nil && *sum != e.known; {
	case rejects && (!had || before.sum != *sum):
		t.rejections[e] = rejection{*sum, now.UnixMilli()}
	case !rejects && had:
		delete(t.rejections, e)
		e.since = max(now.UnixMilli(), before.since+1) // other members ignore a state that is older than the last
	default:
		return
	}
	t.note(e, now)
}

// rejectionOf returns the rejection of an entry if it concerns the version that the client gets now. The caller holds the
// table's lock.
func (s *Store) rejectionOf(e *entry) (rejection, bool) {
	r, ok := s.table.rejections[e]
	return r, ok && e.flags&refused == 0 && r.sum == s.wanted(e)
}

// RejectionProblems is a [problem.Source] of the clients of this member that keep refusing a version.
func (s *Store) RejectionProblems() []problem.Problem {
	var list []problem.Rejection
	s.table.mu.Lock()
	for e := range s.table.rejections {
		key, client := e.topic.key().Canonical(), &e.listener.client
		r, ok := s.rejectionOf(e)
		c := s.catalog.Get(key)
		if !ok || c == nil {
			continue
		}
		v := c.Choose(client)
		if v == nil { // a deletion
			v = c.Newest()
		}
		list = append(list, problem.Rejection{
			App: client.App, Address: client.Address, Since: time.UnixMilli(r.since),
			Config: &problem.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Version: v.Number, Gray: v.GrayName()},
		})
	}
	s.table.mu.Unlock()
	return problem.OfRefusals(list, s.opts.Now())
}
