package grpcapi

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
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
