package grpcapi

import (
	"context"
	"crypto/x509"
	"net/netip"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Action is what a request does to its target.
type Action string

// The two actions, spelt as in the permissions that Nacos stores.
const (
	Read  Action = "r"
	Write Action = "w"
)

// Target is the part of the registry that a request accesses. An empty field means all:
// without Service, it is every service of the group.
type Target struct{ Namespace, Group, Service string }

// Access is a request that needs a permission, and what is known of its sender.
type Access struct {
	Action Action
	Target Target
	// Lasts is true for a subscription. For other requests, [Permit.Holds] is not called.
	Lasts bool
	// Peer is where the connection comes from.
	Peer netip.AddrPort
	// Certificate is the verified certificate of the client; nil if it showed none.
	Certificate *x509.Certificate

	payload *grpcv2.Payload
	body    map[string]string
}

// Header returns a header of the request, such as accessToken, username, password, ak,
// data or signature; empty if it is absent. Names are case sensitive. Headers of the
// message come before those that SDKs repeat in its body. The value is memory of the
// request.
func (a *Access) Header(name string) string {
	if value, ok := a.payload.Header(name); ok {
		return value
	}
	return a.body[name]
}

// RequestTypes returns the types of requests that clients may make, sorted.
func RequestTypes() []string {
	types := make([]string, len(routes))
	for i, r := range routes {
		types[i] = r.request
	}
	slices.Sort(types)
	return types
}

// Authorizer decides whether a request may be served. It may block until ctx ends; the
// client's next calls wait meanwhile. It must not keep a.
type Authorizer func(ctx context.Context, a *Access) (Permit, *Denial)

// Permit allows a request.
type Permit struct {
	// User is the name of the caller, for the history.
	User string
	// Holds reports whether the caller still has the permission. It is called every few
	// seconds while a subscription of this caller is open, and must not block. An
	// expired token does not end the permission. nil means that the permission does not
	// end.
	Holds func() bool
}

// Denial is the refusal of a request. SDKs that get one log in again.
type Denial struct {
	// Reason is the text for clients of 2.x, such as "user not found!".
	Reason string
	// Reason3 is the text for clients of 3.x; empty means Reason.
	Reason3 string
	// Busy is true if the client makes too many requests or failed logins. It must wait, and not
	// log in again.
	Busy bool
}

// recheckInterval is how often the permissions behind open subscriptions are checked
// again.
const recheckInterval = 10 * time.Second

// authorize checks the request limit of the client and asks the server's [Authorizer] about a
// call. It returns false if the call has been refused.
func (x *call) authorize() (allowed bool, err error) {
	a := x.client.api
	if x.route.target == nil {
		return true, nil
	}
	if a.limit != nil {
		if reason := a.limit(x.client.peer.Addr()); reason != "" {
			x.refuse(grpcv2.CodeOverThreshold, reason)
			return false, nil
		}
	}
	if a.authorizer == nil {
		return true, nil
	}
	t, err := grpcv2.DecodeTarget(x.Body)
	if err != nil {
		return false, decoded(err)
	}
	target, err := x.route.target(&t)
	if err != nil {
		return false, err
	}
	x.access = Access{
		Action: x.route.action, Target: target, Lasts: x.route.lasts,
		Peer: x.client.peer, Certificate: x.client.conn.Certificate(), payload: x.Payload, body: t.Headers,
	}
	permit, denied := a.authorizer(x.ctx, &x.access)
	if denied != nil {
		reason := denied.Reason
		if x.who.newer && denied.Reason3 != "" {
			reason = denied.Reason3
		}
		code := int32(grpcv2.CodeForbidden)
		if denied.Busy {
			code = grpcv2.CodeOverThreshold
		}
		x.refuse(code, reason)
		return false, nil
	}
	x.permit = permit
	return true, nil
}

// cause returns the cause of a change that the call makes.
func (x *call) cause(op string) command.Cause {
	c := x.client.cause(op)
	c.Actor = x.permit.User
	return c
}

// endRevoked ends the subscriptions whose users have lost the permission.
func (a *API) endRevoked(ctx context.Context) {
	for _, c := range a.snapshot() {
		for _, key := range c.revoked() {
			c.endSubscription(ctx, key)
		}
	}
	for _, f := range a.fuzzies.all(func(*pattern) bool { return true }) {
		if f.holds != nil && !f.holds() {
			a.fuzzies.drop(f.pattern.text, f.client)
			a.log.Info("fuzzy watch ended: its user has lost the permission", "client_id", f.client.id)
		}
	}
}

// revoked returns the services whose subscriptions must end.
func (c *client) revoked() (keys []registry.ServiceKey) {
	c.mu.Lock()
	var permits map[registry.ServiceKey]func() bool
	for key, w := range c.services.watches {
		if w.holds != nil {
			if permits == nil {
				permits = make(map[registry.ServiceKey]func() bool, len(c.services.watches))
			}
			permits[key] = w.holds
		}
	}
	c.mu.Unlock()
	for key, holds := range permits {
		if !holds() {
			keys = append(keys, key)
		}
	}
	return keys
}

func (c *client) endSubscription(ctx context.Context, key registry.ServiceKey) {
	c.services.changing.Lock()
	defer c.services.changing.Unlock()
	sub := c.dropSubscription(key)
	if sub == nil {
		return
	}
	c.api.log.Info("subscription ended: its user has lost the permission", "client_id", c.id,
		"namespace", key.Namespace, "group", key.Group, "service", key.Name)
	cause := c.cause("unsubscribe")
	cause.Detail = "the permission was revoked"
	if err := c.api.core.Unsubscribe(ctx, cause, key, sub.SubscriberKey); err != nil {
		c.api.log.Error("cannot end a subscription", "client_id", c.id, "err", err)
	}
}
