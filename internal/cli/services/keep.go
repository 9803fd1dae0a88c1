package services

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// leaveTime limits the deregistration after the command was interrupted.
const leaveTime = 5 * time.Second

// keepAlive registers an instance, keeps it alive until ctx ends, and then deregisters it.
func keepAlive(ctx context.Context, c *remote.Client, sdk *rollcall.Client, r *registration) error {
	kept, err := registerBy(ctx, c, sdk, r)
	if err != nil {
		return err
	}
	if err := printDone(c, "registered", r); err != nil {
		return err
	}
	if !c.JSON {
		fmt.Fprintf(c.Notes, "keeping it alive over %s; interrupt to deregister\n", sdk.Status().Protocol)
	}
	stopReport := reportStatus(ctx, c, sdk, kept)
	<-ctx.Done()
	stopReport()
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
	defer cancel()
	if err := kept.Deregister(leaving); err != nil {
		fmt.Fprintf(c.Notes, "%s was not deregistered, and will be removed when it expires\n", r.instance)
		return c.WithAdvice(leaving, err)
	}
	if stillThere(leaving, sdk, r) {
		if !c.JSON {
			fmt.Fprintf(c.Notes, "%s is still registered in %s, because another client keeps it alive; see `%s`\n", r.instance, r.service, r.listHint(c))
		}
		return printDone(c, "left", r)
	}
	return printDone(c, "deregistered", r)
}

// stillThere reports whether clients still see an instance after its deregistration.
func stillThere(ctx context.Context, sdk *rollcall.Client, r *registration) bool {
	gone, err := remote.Poll(ctx, func() (bool, error) {
		found, err := sdk.Lookup(ctx, r.service.sdk(r.namespace), rollcall.WithClusters(r.cluster))
		return err == nil && r.in(found) == nil, err
	})
	return err == nil && !gone
}

// reportStatus prints messages when the connection is lost or restored, and when a registration,
// which may be nil, fails or succeeds again. The returned function stops this.
func reportStatus(ctx context.Context, c *remote.Client, sdk *rollcall.Client, kept *rollcall.Registration) (stop func()) {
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
	c       *remote.Client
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
			fmt.Fprintf(t.c.Notes, "%s connected to %s over %s\n", table.Now(), s.Server, s.Protocol)
		}
		t.lost = false
		t.server = s.Server
	case s.State == rollcall.Connecting && !t.lost:
		t.lost = true
		t.missing = true
		fmt.Fprintf(t.c.Notes, "%s not connected, retrying: %v\n", table.Now(), s.LastError)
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
			err = t.c.ExplainForbidden(err)
		}
		fmt.Fprintf(t.c.Notes, "%s not registered, retrying: %v\n", table.Now(), err)
	case s.Phase == rollcall.Registered && t.missing:
		t.missing = false
		fmt.Fprintf(t.c.Notes, "%s registered again\n", table.Now())
	}
}
