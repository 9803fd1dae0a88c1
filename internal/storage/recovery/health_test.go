package recovery

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The last known health of persistent instances is restored. The durable log has only an
// older one.
func TestHealthOfPersistentInstances(t *testing.T) {
	kept := registry.Owner{Kind: registry.OwnerDurable}
	// The durable log has 1 and 2 as healthy, and 3 as unhealthy.
	durable := func(h *rig) {
		h.register(kept, 1)
		h.register(kept, 2)
		h.register(kept, 3, func(i *registry.Instance) { i.Healthy = false })
	}
	probe := func(h *rig, port int32, healthy bool) {
		h.apply(&registry.SetHealth{
			Meta: h.meta(), Service: orders, Instance: instance(port), Healthy: healthy, Kind: registry.OwnerDurable,
		})
	}
	for name, wait := range map[string]time.Duration{
		"from the history":  time.Second,
		"from the snapshot": 2 * DefaultConfig().SnapshotInterval,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := open(t, t.TempDir(), startTime.Wall).run()
				durable(h)
				probe(h, 1, false)
				probe(h, 3, true)
				time.Sleep(wait)
				again := open(t, h.killed(), startTime.Wall+1, durable)
				for port, want := range map[int32]bool{1: false, 2: true, 3: true} {
					if got := again.store.View(orders).Find(instance(port)).Healthy; got != want {
						t.Errorf("port %d: got healthy %v, want %v", port, got, want)
					}
				}
				if err := h.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
