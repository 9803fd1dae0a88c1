package rollcall

import (
	"context"
	"maps"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// chooser chooses between gRPC and HTTP and moves from one to the other. All of it
// runs in one goroutine.
//
// gRPC is preferred. HTTP is used when it works and gRPC does not:
//
//   - A client that was never connected over gRPC waits up to [grpcTimeout] for it, or less
//     if gRPC fails once more after HTTP has answered.
//   - A client that loses its gRPC connection moves to HTTP as soon as no server accepts a
//     new one, because the server has already removed its instances. If HTTP is down as well,
//     the server is restarting: then gRPC has [restartTimeout] to come back. The client keeps waiting for
//     a server that is only slow, because the move and the return would register everything twice.
//
// While HTTP is used, gRPC is tried now and then. When it connects, everything is
// published there for an [overlap] before it is withdrawn over HTTP, so that no instance is ever
// missing. A change of an instance ends the overlap, because HTTP keeps the former state.
type chooser struct {
	client *Client

	grpc, http *transportRunner // nil while not started
	tried      time.Time        // when grpc was last started
	retry      time.Duration    // the pause between attempts to start gRPC while HTTP is used
	downSince  time.Time        // when the gRPC connection ended; zero while there is one
	lost       bool             // there was a gRPC connection
	restarts   bool             // HTTP was down as well since the gRPC connection was lost
	httpUp     bool             // HTTP had a session at the last step
	onHTTP     bool
	leaving    time.Time // when the move from HTTP to gRPC began; zero if there is none
	overHTTP   services  // services that may still have instances published over HTTP
	session    string    // the gRPC session on which all instances are published
	settled    time.Time // since when they are
}

// services has the generations of the publications of some services.
type services map[wire.Service]uint64

func (h *chooser) choose(ctx context.Context) {
	defer h.endMove()
	h.retry = retryGRPC
	h.startGRPC(ctx)
	h.downSince = time.Now()
	timer := time.NewTimer(probeHTTP)
	defer timer.Stop()
	for {
		select {
		case <-h.client.signal:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		timer.Reset(h.step(ctx))
	}
}

// startGRPC starts a new gRPC transport and stops the current one, if any.
func (h *chooser) startGRPC(ctx context.Context) {
	h.stopGRPC()
	h.grpc = h.client.run(ctx, h.client.newGRPC())
	h.tried = time.Now()
}

func (h *chooser) stopGRPC() {
	if h.grpc != nil {
		h.grpc.stop()
		<-h.grpc.done
		h.grpc = nil
	}
}

func (h *chooser) stopHTTP() {
	h.http.stop()
	<-h.http.done
	h.http = nil
}

// step looks at both transports and returns the latest time for the next step.
func (h *chooser) step(ctx context.Context) time.Duration {
	if h.grpc != nil && h.grpc.up() != nil {
		return h.withGRPC(ctx)
	}
	if h.onHTTP {
		return h.withHTTP(ctx)
	}
	return h.withNeither(ctx)
}

// withGRPC uses gRPC and stops HTTP once all instances are published over gRPC.
func (h *chooser) withGRPC(ctx context.Context) time.Duration {
	h.downSince = time.Time{}
	h.lost = true
	h.restarts = false
	h.httpUp = false
	if h.onHTTP && h.leaving.IsZero() {
		h.client.moving.Store(new(make(chan struct{})))
		h.leaving = time.Now()
		h.overHTTP = h.client.generations()
	}
	h.client.use(h.grpc)
	switch {
	case h.http == nil:
		return time.Hour
	case !h.onHTTP:
		h.stopHTTP()
		return time.Hour
	}
	if h.needsHTTP() {
		return 100 * time.Millisecond
	}
	maps.Copy(h.overHTTP, h.client.generations())
	h.client.withdraw(ctx, h.http.transport, h.overHTTP)
	h.onHTTP = false
	h.stopHTTP()
	h.endMove()
	return time.Hour
}

// needsHTTP reports whether the move to gRPC must continue.
func (h *chooser) needsHTTP() bool {
	if len(h.overHTTP) == 0 {
		return false
	}
	now := h.client.generations()
	changed := false
	for s, generation := range h.overHTTP {
		changed = changed || now[s] != generation
	}
	l := h.client.link.Load()
	if l == nil || !h.client.published() {
		h.session = ""
		return time.Since(h.leaving) < handover || !changed && time.Since(h.leaving) < handover+overlap
	}
	if h.session != l.session.ID {
		h.session = l.session.ID
		h.settled = time.Now()
	}
	return !changed && time.Since(h.settled) < overlap
}

// endMove ends a move from HTTP to gRPC, if there is one.
func (h *chooser) endMove() {
	h.leaving = time.Time{}
	h.overHTTP = nil
	h.session = ""
	if moving := h.client.moving.Swap(nil); moving != nil {
		close(*moving)
	}
}

// awaitMove waits until no instance is published over both protocols.
func (c *Client) awaitMove(ctx context.Context) error {
	moving := c.moving.Load()
	if moving == nil {
		return nil
	}
	c.wakeChooser()
	select {
	case <-*moving:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// withHTTP uses HTTP and tries gRPC now and then: soon after a gRPC connection was lost, and
// less and less often after that.
func (h *chooser) withHTTP(ctx context.Context) time.Duration {
	if !h.leaving.IsZero() { // gRPC has failed during the move
		for s := range h.client.generations() {
			delete(h.overHTTP, s)
		}
		h.client.withdraw(ctx, h.http.transport, h.overHTTP) // registrations that were deregistered meanwhile
		h.endMove()
	}
	h.client.use(h.http)
	if h.grpc != nil && time.Since(h.tried) >= grpcTimeout {
		h.stopGRPC()
	}
	if h.grpc != nil {
		return grpcTimeout - time.Since(h.tried)
	}
	if wait := h.retry - time.Since(h.tried); wait > 0 {
		return wait
	}
	h.retry = min(2*h.retry, retryGRPC)
	h.startGRPC(ctx)
	return grpcTimeout
}

// withNeither waits for gRPC, and for HTTP if gRPC takes long or was lost.
func (h *chooser) withNeither(ctx context.Context) time.Duration {
	if h.downSince.IsZero() {
		h.downSince = time.Now()
	}
	h.client.use(nil)
	down := time.Since(h.downSince)
	if !h.lost && down < probeHTTP {
		return probeHTTP - down
	}
	if h.http == nil {
		h.http = h.client.run(ctx, h.client.newHTTP())
	}
	was := h.httpUp
	h.httpUp = h.http.up() != nil
	switch {
	case !h.httpUp:
		h.restarts = h.restarts || h.http.failed()
		return probeHTTP
	case !was && h.grpc.failed() && !h.grpc.mayBeSlow():
		h.startGRPC(ctx) // at once instead of after its back-off: a server is reachable
	}
	if wait := h.waitForGRPC(down); wait > 0 {
		return wait
	}
	h.onHTTP = true
	h.retry = retryGRPC
	if h.lost {
		h.retry = retryLost
	}
	return h.withHTTP(ctx)
}

// waitForGRPC returns how much longer to wait for gRPC before using HTTP, which works. down
// is how long there has been no gRPC connection.
func (h *chooser) waitForGRPC(down time.Duration) time.Duration {
	refused := h.grpc.failures() >= h.client.servers.Len() // each server was tried
	wait := grpcTimeout - time.Since(h.tried)
	switch {
	case h.lost && !refused && h.grpc.mayBeSlow():
		return time.Hour // the end of the attempt wakes the chooser
	case h.lost && h.restarts:
		return restartTimeout - down
	case h.lost && !refused:
		return max(wait, restartTimeout-down)
	case refused:
		return 0
	}
	return wait
}

// published reports whether all wanted instances are published on the current session.
func (c *Client) published() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.link.Load()
	if l == nil {
		return false
	}
	for _, p := range c.publications {
		if p.session != l.session.ID || p.done != p.generation {
			return false
		}
	}
	return true
}

// generations returns the services that have instances to publish.
func (c *Client) generations() services {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make(services, len(c.publications))
	for s, p := range c.publications {
		all[s] = p.generation
	}
	return all
}

// withdraw removes the instances of some services over a transport that is not the current one.
func (c *Client) withdraw(ctx context.Context, t wire.Publisher, all services) {
	ctx, cancel := context.WithTimeout(ctx, handover)
	defer cancel()
	for s := range all {
		if err := t.Publish(ctx, s, nil); err != nil {
			c.logger.Info("an instance stays registered over HTTP until its beats are missed", "service", s.Name, "err", err)
		}
	}
}
