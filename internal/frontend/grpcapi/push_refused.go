package grpcapi

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// renderRetryMax replaces retryMax for `rollcall render`. Its refusal fails drains, and ends only with a repeated push.
const renderRetryMax = 4 * time.Second

func isRender(s *registry.Subscriber) bool { return strings.HasPrefix(s.App, problem.RenderAppPrefix) }

// refusable is a push, whose acknowledgement may be overdue.
type refusable interface {
	// noteRefusal gets an answer that reports a failure, before finished is called. It must not keep body.
	noteRefusal(body []byte)
}

// refusals has the subscriptions of `rollcall render` that have refused a list. [API.RefusalProblems] removes them.
type refusals struct {
	mu   sync.Mutex
	subs map[*registry.Subscriber]struct{}
}

// noteRefusal implements refusable.
func (d *delivery) noteRefusal(body []byte) {
	c := d.client
	r := registry.RefusedList{Revision: d.revision, Since: c.api.core.Now().Wall}
	if !isRender(d.sub) {
		d.sub.Refuse(r)
		return
	}
	r.Address = cmp.Or(c.identity.Load().ip, c.peer.Addr().String())
	r.StaleAddrs = grpcv2.DecodeStaleAddrs(body)
	d.sub.Refuse(r)
	all := &c.api.refusals
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.subs == nil {
		all.subs = map[*registry.Subscriber]struct{}{}
	}
	all.subs[d.sub] = struct{}{}
}

// RefusalProblems is a [problem.Source] of the `rollcall render` commands at this member that keep refusing a list.
func (a *API) RefusalProblems() []problem.Problem {
	var list []problem.Rejection
	a.refusals.mu.Lock()
	defer a.refusals.mu.Unlock()
	for s := range a.refusals.subs {
		r := s.Receipt().Refusal
		if r == nil || a.core.Subscriber(s.Service, s.SubscriberKey) != s {
			delete(a.refusals.subs, s)
			continue
		}
		list = append(list, problem.Rejection{
			App: s.App, Address: r.Address, Since: time.UnixMilli(r.Since),
			Service: &problem.Service{Namespace: s.Service.Namespace, Group: s.Service.Group, Name: s.Service.Name},
		})
	}
	return problem.OfRefusals(list, time.UnixMilli(a.core.Now().Wall))
}
