package grpcapi

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A subscription whose caller has lost the permission is suspended, not ended: the protocol cannot
// tell a client that a subscription has ended, and closing the connection would remove the client's
// instances. It resumes when the permission is back, or when the user has logged in again.

// recheckInterval is how often the permissions behind open subscriptions are checked again.
const recheckInterval = 10 * time.Second

// noteCaller remembers the sender of the client's last request with valid credentials.
func (c *client) noteCaller(caller auth.Caller) {
	if last := c.caller.Load(); caller != (auth.Caller{}) && (last == nil || *last != caller) {
		c.caller.Store(new(caller))
	}
}

// mayRead reports whether a subscription that caller has made may get pushes. Newer credentials
// of the same user on this connection count, too, and so does a later login of an anonymous client.
func (c *client) mayRead(caller auth.Caller, r auth.Resource) bool {
	if caller.May(auth.Read, r) {
		return true
	}
	last := c.caller.Load()
	return last != nil && (last.Name() == caller.Name() || caller.IsAnonymous()) && last.May(auth.Read, r)
}

// rightsOf returns the permissions that [client.mayRead] goes by, or nil if the credentials were
// revoked.
func (c *client) rightsOf(caller auth.Caller) *auth.Rights {
	rights := caller.Rights()
	if last := c.caller.Load(); last != nil && (rights == nil && last.Name() == caller.Name() || caller.IsAnonymous()) {
		return last.Rights()
	}
	return rights
}

// recheckAccess suspends and resumes subscriptions by the current permissions. It also records that open connections
// still use their access keys, or still have no login.
func (a *API) recheckAccess() {
	for _, c := range a.snapshot() {
		c.signers.renew()
		c.renewAnonymous()
		c.recheckListens()
		if c.rightsAreUnchanged() {
			continue
		}
		suspended, resumed := c.recheckWatches()
		c.reportSuspended()
		for _, sub := range resumed {
			a.later(sub, 0, command.Instant{})
		}
		if len(suspended) > 0 {
			a.log.Warn("a client has lost read access, so its subscriptions are suspended. Restore the permission, or make the client log in again",
				"client_id", c.id, "count", len(suspended), "first", serviceResource(suspended[0].Service).String())
		}
		if len(resumed) > 0 {
			a.log.Info("subscriptions resumed", "client_id", c.id, "count", len(resumed))
		}
	}
	for _, f := range a.fuzzies.all(anyPattern) {
		suspended := !f.client.mayRead(f.caller, f.pattern.resource())
		f.update(func(*fuzzyState) { f.suspended = suspended })
	}
	// A watch of configurations shows only what its caller may read.
	for _, f := range a.configFuzzies.all(anyPattern) {
		if rights := f.client.rightsOf(f.caller); f.rights.Swap(rights) != rights {
			f.outdated.Store(true)
		}
	}
}

// callerRights is a caller and its permissions at one time. Those are immutable, so a change of
// permissions changes the pointer.
type callerRights struct {
	caller auth.Caller
	rights *auth.Rights
}

// rightsAreUnchanged reports whether all subscriptions are still allowed by the same permissions. It
// saves an idle server the check of each subscription.
func (c *client) rightsAreUnchanged() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed := func(r callerRights) bool { return r.caller.Rights() != r.rights }
	return c.services.allowedBy != nil && !slices.ContainsFunc(c.services.allowedBy, changed)
}

// findAllowedBy returns the value for [serviceWatches.allowedBy]. The caller holds the client's mutex.
func (s *serviceWatches) findAllowedBy() []callerRights {
	const maxCallers = 8 // a client has a new one after each login
	list := []callerRights{}
	for _, w := range s.watches {
		if w.sub == nil {
			continue
		}
		i := slices.IndexFunc(list, func(r callerRights) bool { return r.caller == *w.caller })
		if i < 0 {
			i = len(list)
			list = append(list, callerRights{*w.caller, w.caller.Rights()})
		}
		if i == maxCallers || w.suspended || !list[i].rights.Allow(auth.Read, serviceResource(*w.service)) {
			return nil
		}
	}
	return list
}

// recheckWatches suspends and resumes the client's subscriptions to services, and returns those that
// it has changed.
func (c *client) recheckWatches() (suspended, resumed []*registry.Subscriber) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.services.watches {
		if w.sub == nil || c.mayRead(*w.caller, serviceResource(*w.service)) != w.suspended {
			continue
		}
		w.suspended = !w.suspended
		if w.suspended {
			c.dropQueuedPush(w)
			suspended = append(suspended, w.sub)
		} else {
			resumed = append(resumed, w.sub)
		}
	}
	c.services.allowedBy = c.services.findAllowedBy()
	return suspended, resumed
}

// reportSuspended records one suspended subscription of the client, if it has any, so that the
// server's warnings name the client for as long as that lasts.
func (c *client) reportSuspended() {
	var caller auth.Caller
	var service auth.Resource
	c.mu.Lock()
	for _, w := range c.services.watches {
		// The choice is always the same, so that the history gets one entry a minute.
		if r := serviceResource(*w.service); w.suspended && (service.Name == "" || r.String() < service.String()) {
			caller = *w.caller
			service = r
		}
	}
	c.mu.Unlock()
	if service.Name != "" {
		caller.Report(c.cause("push"), auth.Read, service)
	}
}

func serviceResource(key registry.ServiceKey) auth.Resource {
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// resource returns the services that the pattern may match.
func (p *pattern) resource() auth.Resource {
	return auth.Resource{Namespace: p.namespace, Group: p.group, Name: p.service}
}
