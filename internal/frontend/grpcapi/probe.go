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
	isSent := c.probe(func(isThere bool) {
		if isThere {
			answered()
		}
	})
	if !isSent && !c.hasLeft() {
		answered()
	}
}

// probe sends a ClientDetectionRequest, and reports whether it could. It calls done at most once: not if the client
// leaves before the request is sent.
func (c *client) probe(done func(isThere bool)) bool {
	asked := c.api.core.Now().Lease
	return c.send(&serverRequest{
		kind: grpcv2.ClientDetection, write: grpcv2.AppendClientDetection, timeout: c.api.cfg.ProbeTimeout,
		done: func(how outcome) {
			done(how == accepted || how == refused || how == timedOut && time.Duration(c.active.Load()) > asked)
		},
	})
}

func (c *client) hasUnsentProbe() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.requests, func(r *serverRequest) bool { return r.kind == grpcv2.ClientDetection })
}
