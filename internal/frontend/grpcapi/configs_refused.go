package grpcapi

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// permitted returns the entries that the caller may read, and marks the others as refused in l.
func (x *call) permitted(l *configs.Listener, known []configs.Known) []configs.Known {
	rights := x.caller.Rights()
	var forbidden []configs.Known
	known = slices.DeleteFunc(known, func(h configs.Known) bool {
		allowed := rights.Allow(auth.Read, configResource(h.Key))
		if allowed {
			x.noteAnonymous(configResource(h.Key).Namespace)
		} else {
			forbidden = append(forbidden, h)
		}
		return !allowed
	})
	if len(forbidden) == 0 {
		return known
	}
	exists := func(h configs.Known) bool { return x.client.api.configs.Peek(h.Key).Exists() }
	if n := slices.IndexFunc(forbidden, exists); n >= 0 {
		x.caller.Report(x.cause("listen"), auth.Read, configResource(forbidden[n].Key))
		for _, h := range forbidden[n:] {
			x.noteRefusal(h.Key)
		}
	}
	l.Refuse(forbidden...)
	return known
}

// refuseListens marks the entries of a listen without valid credentials as refused. It returns the first valid key.
func (x *call) refuseListens() (first catalog.Key) {
	q, err := grpcv2.DecodeConfigListen(x.Body)
	if err != nil || !q.Listen {
		return first
	}
	known := slices.DeleteFunc(knownOf(q.Entries), func(h configs.Known) bool { return configs.CheckKey(h.Key) != nil })
	l, err := x.listener()
	if err != nil || len(known) == 0 {
		return first
	}
	l.Refuse(known...)
	return known[0].Key
}

// listenAsCaller makes a listen with valid credentials. If they are of a new session, the other listens that were
// refused to the old one resume afterwards.
func (x *call) listenAsCaller(l *configs.Listener, known []configs.Known) (changed []catalog.Key, err error) {
	c := x.client
	c.mu.Lock()
	isNew := c.configs.caller != x.caller
	c.configs.caller = x.caller
	c.mu.Unlock()
	if isNew {
		l.OpenAs(listenOpener{c, x.caller})
	}
	changed, err = l.Listen(x.ctx, x.permitted(l, known))
	if isNew {
		c.reviewListens(l)
	}
	return changed, err
}

// listenOpener has the permissions for the sealed values in the listens that a caller has made.
type listenOpener struct {
	client *client
	caller auth.Caller
}

// MayOpen implements [catalog.Opener].
func (o listenOpener) MayOpen(namespace, group, dataID string) bool {
	return o.client.mayRead(o.caller, auth.SecretOf(namespace, group, dataID))
}

// reviewListens refuses and resumes listens by the current permissions. It returns the caller of the listens.
//
// If the credentials were revoked, one notice makes the client send its current ones, or log in again. Otherwise the
// client would miss changes until it renews its listens.
func (c *client) reviewListens(l *configs.Listener) auth.Caller {
	m := &c.configs
	_, hasRefused := l.FirstRefused()
	c.mu.Lock()
	caller := m.caller
	rights := c.rightsOf(caller)
	hasChanged := rights != m.reviewed
	m.reviewed = rights
	c.mu.Unlock()
	if hasChanged || hasRefused {
		l.Review(func(key catalog.Key) bool { return rights.Allow(auth.Read, configResource(key)) })
	}
	if key, found := l.FirstRefused(); found && hasChanged && rights == nil {
		c.askToListen(key, nil)
	}
	return caller
}

// recheckListens reviews the listens of the client, and reports a refused one, so that the server's problems
// name the client for as long as that lasts.
func (c *client) recheckListens() {
	l := c.configs.listener.Load()
	if l == nil {
		return
	}
	caller := c.reviewListens(l)
	key, found := l.FirstRefused()
	switch {
	case !found:
	case caller.Rights() == nil && caller.Name() != "":
		c.noteRefused(configResource(key), caller.Check(auth.Read, configResource(key)))
	case caller.Rights() != nil && c.api.configs.Peek(key).Exists():
		missing := configResource(key)
		if name, isSealed := l.Unopened(key); isSealed && caller.May(auth.Read, missing) {
			missing = secretResource(name)
		}
		caller.Report(c.cause("listen"), auth.Read, missing)
	}
}

// askToListen sends a notice that is not about a change. done may be nil.
func (c *client) askToListen(key catalog.Key, done func(outcome)) {
	named := wireKey(key)
	c.send(&serverRequest{
		kind:    grpcv2.ConfigNotify,
		write:   func(b []byte, id uint64) []byte { return grpcv2.AppendConfigNotify(b, id, &named) },
		timeout: ackTimeout,
		done:    done,
	})
}
