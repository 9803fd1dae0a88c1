package grpcapi

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// ended is a connection for services that has ended.
type ended struct {
	id      registry.ClientID
	cause   command.Cause
	how     reconnect.End
	at      time.Time
	heardAt time.Time // the last sign of life of its client
}

// awaited is a detached connection.
type awaited struct {
	reconnect.Wait
	since time.Time
}

// describeEnd returns what the server knows about the end of the client's connection.
func (c *client) describeEnd(who *identity, cause command.Cause) ended {
	a := c.api
	now := a.core.Now()
	sdk := naming.ParseSDK(who.version).Name
	movingUntil := time.Duration(c.moving.Load())
	return ended{id: c.id, cause: cause, at: time.Now(), heardAt: time.Now().Add(-c.silence(now)), how: reconnect.End{
		SDK:          sdk,
		Redirected:   movingUntil > now.Lease,
		ProxyTrusted: slices.ContainsFunc(a.trustedProxies, func(p netip.Prefix) bool { return p.Contains(c.via.WithZone("")) }),
		Mirror:       who.isMirror(),
		Stalled:      a.waits.IsStalled(a.CallDelay()),
		// The Go SDK keeps its connection after a redirect until it reaches the other server, however long that takes.
		Unsettled: movingUntil != 0 || a.host.Paused() || a.waits.IsUnsettled(sdk, now.Lease-c.since.Lease),
	}}
}

// isMirror reports whether the client is `rollcall mirror`.
func (who *identity) isMirror() bool {
	_, hasLabel := who.labels.Get("app_" + opsv1.MirrorLabel)
	return hasLabel
}

// release closes or detaches a connection that has ended.
func (a *API) release(e ended) {
	wait := reconnect.Decide(e.how, a.reconnectTime)
	if wait.Close == 0 {
		a.core.Close(e.cause, e.id)
		return
	}
	a.core.Detach(e.cause, e.id, naming.Absence{Idle: time.Since(e.heardAt), Wait: wait.Close, Why: e.how.Cause()})
	a.mu.Lock()
	defer a.mu.Unlock()
	a.away[e.id] = awaited{wait, e.at}
}

// endWaits marks or removes the instances of clients that have not come back in time.
func (a *API) endWaits() {
	unhealthy := map[registry.ClientID]awaited{}
	late := map[registry.ClientID]awaited{}
	a.mu.Lock()
	for id, w := range a.away {
		switch waited := a.waits.Waited(w.since); {
		case waited >= w.Close:
			late[id] = w
			delete(a.away, id)
		case waited >= w.Unhealthy:
			unhealthy[id] = w
			w.Unhealthy = w.Close
			a.away[id] = w
		}
	}
	a.mu.Unlock()
	cause := command.Cause{Kind: command.CauseDisconnect, API: "grpc"}
	for id, w := range unhealthy {
		a.core.Detach(cause.Because(w.Reason), id, naming.Absence{Unhealthy: true})
	}
	for id, w := range late {
		a.core.Close(cause.Because(w.Reason), id)
	}
}

// isReturn reports whether a registration has taken an instance over from a former connection.
func isReturn(e *registry.Event) bool {
	isRegistration := e.Cause.Kind == command.CauseRequest && e.Cause.Op != "deregister"
	return e.Kind == registry.OwnerRemoved && e.Owner.Kind == registry.OwnerConnection && isRegistration
}

// EmitWait implements [registry.WaitSink].
func (a *API) EmitWait(e *registry.Event) {
	if e.Wait != nil {
		a.waits.NoteWait(registry.InstanceRef{Service: e.Service, Instance: e.Instance.Key()}, e.Wait.Cause)
	}
}

// TimeLeft returns how much time the client of a connection to any member has left to return.
func (a *API) TimeLeft(w *registry.Wait) time.Duration {
	age := time.Duration(a.core.Now().Wall-w.Since) * time.Millisecond
	waited := a.waits.Waited(time.Now().Add(-age))
	return max(cmp.Or(w.Limit, a.reconnectTime)-waited, 0)
}
