package grpcapi

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Probe sends a ClientDetectionRequest to a client, and calls answered if the client is still there.
// It is a [replica.Prober]. A client that ignores the request counts if it sends anything else before
// the timeout and keeps its connection. A client that cannot be asked counts at once. Probe does nothing
// while an earlier request waits to be sent.
func (a *API) Probe(id registry.ClientID, answered func()) {
	c := a.client(id)
	if c == nil || c.hasUnsentProbe() {
		return
	}
	asked := a.core.Now().Lease
	request := &serverRequest{kind: grpcv2.ClientDetection, write: grpcv2.AppendClientDetection, timeout: a.cfg.ProbeTimeout}
	request.done = func(how outcome) {
		if how == accepted || how == refused || how == timedOut && time.Duration(c.active.Load()) > asked {
			answered()
		}
	}
	if !c.send(request) && !c.hasLeft() {
		answered()
	}
}

func (c *client) hasUnsentProbe() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.requests, func(r *serverRequest) bool { return r.kind == grpcv2.ClientDetection })
}

// gaveUpInPause reports whether the client has abandoned a call during a pause of the server. The request may have waited
// in the socket while the client went on at another member, and would count as the later one. The end of the call
// follows in the same socket, so it is known when a probe has been answered.
func (c *client) gaveUpInPause(call context.Context) bool {
	if !c.api.host.Paused() || c.since.Lease >= c.api.core.Now().Lease { // the lease clock stands still after a pause
		return false
	}
	probing, answered := context.WithTimeout(call, naming.CommitTimeout) // some SDKs answer no probe
	defer answered()
	c.api.Probe(c.id, answered)
	<-probing.Done()
	return call.Err() != nil || c.hasLeft()
}
