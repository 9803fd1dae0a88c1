package replica

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The next process of an instance that registers as disabled must not inherit an "enable" that was meant for the old one.
func TestRememberedInstanceDoesNotRelaxItsBatch(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		r := m.rig(t)
		r.Must(r.SetGeneration(t.Context(), testCause, registry.Generation2))
		starting := registration(web, func(i *registry.Instance) { i.Enabled = false })
		r.Register(starting)
		r.Register(registration(other))
		r.Reweigh(other, 5)
		r.Must(r.Deregister(t.Context(), testCause, orders, other, true))

		r.Log.Before = func() { r.Must(r.Deregister(t.Context(), testCause, orders, web, true)) }
		_, err := r.ChangeInstances(t.Context(), testCause, orders, naming.Change{Enabled: new(true)}, []registry.InstanceKey{other, web})
		r.Register(starting)
		r.Shows("the next process", web, 1, false, "{}")
		r.Refused("a batch with an instance that has just left", err, command.InstanceNotFound)
	})
}
