package health

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// TestAssignedProbes has two servers with the same instances. Each probes its share, and one
// takes over that of the other.
func TestAssignedProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newField(t)
		var ownsAll atomic.Bool
		f.checker.assigned = func(_ registry.ServiceKey, i registry.InstanceKey) bool { return ownsAll.Load() || i.IP == "10.0.0.1" }
		first, second := persistent("orders", 1), persistent("billing", 2)
		apply(t, f.store, first)
		apply(t, f.store, second)
		defer f.run()()
		time.Sleep(time.Minute)
		if f.count("10.0.0.1:8080") == 0 || f.count("10.0.0.2:8080") != 0 {
			t.Errorf("probes: %d of its own share, %d of the other's, want none of those", f.count("10.0.0.1:8080"), f.count("10.0.0.2:8080"))
		}
		ownsAll.Store(true)
		f.checker.Reassign()
		time.Sleep(10 * time.Second)
		if n := f.count("10.0.0.2:8080"); n == 0 {
			t.Error("nobody probes the other share 10 s after it was taken over")
		}
		ownsAll.Store(false)
		f.checker.Reassign()
		time.Sleep(time.Second)
		before := f.count("10.0.0.2:8080")
		time.Sleep(time.Minute)
		if n := f.count("10.0.0.2:8080"); n != before || f.checker.Stats().Targets != 1 {
			t.Errorf("%d more probes after the share was given back, and %d targets; want 0 and 1", n-before, f.checker.Stats().Targets)
		}
	})
}
