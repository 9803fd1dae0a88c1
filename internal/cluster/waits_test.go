package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The Go SDK connects twice to a member that has restarted, and closes its first connection after about 100 ms.
func TestRestartedMemberExpectsMovesAtOnce(t *testing.T) {
	for _, hadClients := range []bool{false, true} {
		withCluster(t, func(t *testing.T, c *testCluster) {
			store := registry.NewStore(registry.DefaultConfig(), noSink{})
			if hadClients {
				store.OpenClient("former")
				store.AssignRun(registry.MemberRun{Member: c.first.id})
			}
			started := &Node{Tasks: &LeaderTasks{store: store}, link: c.first.link, waits: reconnect.NewWaits(45 * time.Second)}
			opened := time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			started.informWaits(ctx)
			if got := started.waits.MayBeMoving(time.Now(), opened, registry.SDKQuick, true); got != hadClients {
				t.Errorf("the former run had clients: %t, but MayBeMoving = %t", hadClients, got)
			}
		})
	}
}
