package cli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// leaveTime limits the deregistration after the command was interrupted.
const leaveTime = 5 * time.Second

// keep registers an instance, keeps it alive until ctx ends, and then deregisters it.
func (c *client) keep(ctx context.Context, sdk *rollcall.Client, r *registration) error {
	kept, err := c.registerBy(ctx, sdk, r)
	if err != nil {
		return err
	}
	if err := c.say("registered", r); err != nil {
		return err
	}
	if !c.json {
		fmt.Fprintf(c.notes, "keeping it alive over %s; interrupt to deregister\n", sdk.Status().Protocol)
	}
	stopReport := c.report(ctx, sdk, kept)
	<-ctx.Done()
	stopReport()
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
	defer cancel()
	if err := kept.Deregister(leaving); err != nil {
		fmt.Fprintf(c.notes, "%s was not deregistered, and goes when the server misses it\n", r.instance)
		return c.withAdvice(leaving, err)
	}
	if stillThere(leaving, sdk, r) {
		if !c.json {
			fmt.Fprintf(c.notes, "%s is still in %s: another client keeps it alive; see `rollcall list %s`\n", r.instance, r.service, r.service)
		}
		return c.say("left", r)
	}
	return c.say("deregistered", r)
}

// stillThere reports whether clients still see an instance after its deregistration.
func stillThere(ctx context.Context, sdk *rollcall.Client, r *registration) bool {
	gone, err := until(ctx, func() (bool, error) {
		found, err := sdk.Lookup(ctx, r.service.sdk(r.namespace), rollcall.WithClusters(r.cluster))
		return err == nil && r.in(found) == nil, err
	})
	return err == nil && !gone
}

// report prints messages when the connection is lost or restored, and when a registration,
// which may be nil, fails or succeeds again. The returned function stops this.
func (c *client) report(ctx context.Context, sdk *rollcall.Client, kept *rollcall.Registration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var stopReport sync.WaitGroup
	stopReport.Go(func() {
		t := reporter{c: c}
		for s := range sdk.StatusChanges(ctx) {
			t.connection(&s)
			if kept != nil && s.State == rollcall.Connected {
				t.registration(kept.State())
			}
		}
	})
	return func() { cancel(); stopReport.Wait() }
}

// reporter remembers what it has reported.
type reporter struct {
	c       *client
	server  string // the last server, or empty
	lost    bool   // the connection is lost
	missing bool   // the registration is lost or may be
}

// connection reports changes of the connection. Over HTTP, a client can switch servers
// without losing its connection.
func (t *reporter) connection(s *rollcall.Status) {
	switch {
	case s.State == rollcall.Connected:
		if t.lost || t.server != "" && t.server != s.Server {
			fmt.Fprintf(t.c.notes, "%s connected to %s over %s\n", now(), s.Server, s.Protocol)
		}
		t.lost, t.server = false, s.Server
	case s.State == rollcall.Connecting && !t.lost:
		t.lost, t.missing = true, true
		fmt.Fprintf(t.c.notes, "%s not connected, going on: %v\n", now(), s.LastError)
	}
}

// registration reports changes of the registration. It is called while the client is
// connected.
func (t *reporter) registration(s rollcall.RegState) {
	refused := s.Phase == rollcall.Retrying && !errors.Is(s.Err, rollcall.ErrNotConnected)
	switch {
	case refused && !t.missing:
		t.missing = true
		err := s.Err
		if errors.Is(err, rollcall.ErrForbidden) {
			err = t.c.forbidden(err)
		}
		fmt.Fprintf(t.c.notes, "%s not registered, going on: %v\n", now(), err)
	case s.Phase == rollcall.Registered && t.missing:
		t.missing = false
		fmt.Fprintf(t.c.notes, "%s registered again\n", now())
	}
}

// now returns the current time in the format of tables.
func now() string { return stamp(time.Now().UnixMilli()) }
