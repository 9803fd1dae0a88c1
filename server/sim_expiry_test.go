package server

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// TestReturningMemberDoesNotRenewLeases lets an HTTP client die while a member is away. When that
// member returns, it must neither delay the expiry nor undo it.
func TestReturningMemberDoesNotRenewLeases(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	for _, tt := range []struct {
		name  string
		fault fault
		knows bool // the member has the registration before the fault
		away  time.Duration
	}{
		{"cut off", fault{begin: isolateMember}, false, 50 * time.Second},
		{"cut off until the removal", fault{begin: isolateMember}, false, 110 * time.Second},
		{"paused", fault{begin: pause}, true, 50 * time.Second},
		{"paused until the removal", fault{begin: pause}, true, 110 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			peertest.InVirtualTime(t, func(t *testing.T) {
				w := newWorld(t.Context(), t, 0, 0, 0)
				time.Sleep(10 * time.Second)
				leader := w.leader().run.Load()
				register := func() {
					i := registry.Instance{IP: "10.0.0.1", Port: 1, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
					if err := leader.components.core.Register(t.Context(), httpCause(), naming.Registration{Service: simService(), Instance: i}); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
				}
				if tt.knows {
					register()
				}
				end := tt.fault.begin(w, w.machines[(leader.machine.number+1)%3], nil)
				if !tt.knows {
					register()
				}
				time.Sleep(tt.away)
				end()
				time.Sleep(20 * time.Second) // less than a delete timeout
				for _, run := range w.serving() {
					if view := run.view(); len(view) > 0 {
						t.Errorf("machine %d lists the instance", run.machine.number)
					}
				}
			})
		})
	}
}
