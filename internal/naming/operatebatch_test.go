package naming

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The next process of an instance that registers as disabled must not inherit an "enable" that was meant for the old one.
func TestRememberedInstanceDoesNotRelaxItsBatch(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		r := m.rig(t)
		r.must(r.SetGeneration(t.Context(), testCause, registry.Generation2))
		starting := registration(web, func(i *registry.Instance) { i.Enabled = false })
		r.register(starting)
		r.register(registration(other))
		r.reweigh(other, 5)
		r.must(r.Deregister(t.Context(), testCause, orders, other, true))

		r.durable = &interferingLog{Log: r.durable, before: func() { r.must(r.Deregister(t.Context(), testCause, orders, web, true)) }}
		_, err := r.ChangeInstances(t.Context(), testCause, orders, Change{Enabled: new(true)}, []registry.InstanceKey{other, web})
		r.register(starting)
		r.shows("the next process", web, 1, false, "{}")
		r.refused("a batch with an instance that has just left", err, command.InstanceNotFound)
	})
}
