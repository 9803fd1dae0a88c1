package rollcall

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// orphans returns instances that are to be deregistered and were published by an earlier
// session. A server that has restarted may still list them. The caller holds mu.
func (p *publication) orphans(session string) []*Registration {
	return slices.DeleteFunc(slices.Clone(p.leaving), func(r *Registration) bool { return r.tried == session })
}

// reclaim deregisters instances that were published by an earlier session. A session can
// only remove instances that it has published itself. So reclaim first publishes them
// together with the wanted ones, which makes this session their owner, and then publishes
// only the wanted ones. Instances that the server does not list are skipped.
func (p *publication) reclaim(ctx context.Context, a *attempt) error {
	t := a.link.transport
	listed, err := p.listed(ctx, t)
	if err != nil {
		return err
	}
	set := slices.Clone(a.instances)
	for _, r := range a.orphans {
		if listed(r.key) {
			set = r.appendEntries(set, r.want)
		}
	}
	if len(set) > len(a.instances) {
		if err := t.Publish(ctx, p.service, set); err != nil {
			return err
		}
	}
	if err := t.Publish(ctx, p.service, a.instances); err != nil { // always, to clean up after an attempt that failed halfway
		return err
	}
	if a.link.session.Protocol != wire.HTTP {
		return nil
	}
	// Over HTTP, publishing does not take over instances that an earlier connection
	// registered.
	remembered := false
	err = awaitList(ctx, t, p.service, listDelay, func(all []*Instance) bool {
		remembered = slices.ContainsFunc(a.orphans, func(r *Registration) bool { return find(all, r.key) != nil })
		return !remembered
	})
	if err == nil && remembered {
		err = &wire.Error{Kind: wire.Unknown, Server: a.link.session.Server, Err: errRemembered}
	}
	return err
}

var errRemembered = errors.New("the server still lists the instance, registered by an earlier connection")

// listed queries the server and returns a function that reports whether the service has an
// instance. If the server refuses the query, the function always returns true.
func (p *publication) listed(ctx context.Context, t wire.Querier) (func(wire.Key) bool, error) {
	all, err := instancesOf(ctx, t, p.service)
	if err != nil && wire.Final(err) {
		return func(wire.Key) bool { return true }, nil
	}
	return func(key wire.Key) bool { return find(all, key) != nil }, err
}

// reclaimed records the result of reclaim and returns when to run again.
func (p *publication) reclaimed(a *attempt, err error) time.Duration {
	c := p.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		p.gone(a.orphans)
		p.failures = 0
		return 0
	}
	for _, r := range a.orphans {
		r.failed(err)
	}
	c.logger.Warn("deregister", "namespace", p.service.Namespace, "group", p.service.Group, "service", p.service.Name, "err", err)
	p.failures++
	if wire.Final(err) {
		return refusedPause
	}
	return c.cfg.backoff.Delay(p.failures)
}
