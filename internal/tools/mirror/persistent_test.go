package mirror

import (
	"testing"
	"testing/synctest"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// register registers the instance with one registry as its client does. The returned function
// deregisters it.
func (f *fixture) register(side int) (leave func()) {
	r, err := f.registries[side].Client(f.t).Register(f.t.Context(), f.pair.service, f.instance)
	if err != nil {
		f.t.Fatal(err)
	}
	return func() {
		if err := r.Deregister(f.t.Context()); err != nil {
			f.t.Fatal(err)
		}
	}
}

// TestPersistentInstanceMoves checks that the mirror neither replaces nor deletes what the client
// has registered.
func TestPersistentInstanceMoves(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ copied, overlaps bool }{
		"the client is in both registries for a while": {copied: true, overlaps: true},
		"its departure is pushed before its arrival":   {copied: true},
		"it registers with both at the same time":      {overlaps: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, 0, rollcall.Persistent())
				f.sides[1].hidesCopies.Store(true)
				leaveOld := f.register(0)
				if c.copied {
					f.keepSeeing(true, false)
					f.want("original", "copy")
				}
				leaveNew := f.register(1)
				f.see(true, false) // the list of the new registry is late
				if c.overlaps {
					f.keepSeeing(true, true)
				}
				f.want("original", "original")

				leaveOld()
				f.see(false, c.overlaps)
				f.keepSeeing(false, true)
				f.want("copy", "original")

				leaveNew()
				f.keepSeeing(false, false)
				f.want("", "")
			})
		})
	}
}
