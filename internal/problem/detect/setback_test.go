package detect

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// The servers start with clocks that are 8 hours ahead. After the correction, an open outage stays open, a new one
// is reported, and both end when the applications are back.
func TestClockIsSetBack(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	for name, whileDown := range map[string]bool{"while the servers run": false, "while they are down": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(r *rig) {
				restart := func(skew time.Duration) {
					for _, m := range r.members {
						m.stop()
					}
					r.skew.Store(skew.Milliseconds())
					for _, m := range r.members {
						m.start()
					}
				}
				restart(8 * time.Hour)
				orders := r.start(1, "orders", nil)[0]
				carts := r.start(1, "carts", nil)[0]
				r.start(1, "gateway", map[string]string{"calls": "orders,carts"})
				r.pass(15 * time.Minute)
				orders.kill()
				r.pass(2 * time.Minute)
				r.want(opsv1.KindServiceDown)

				if whileDown {
					restart(0)
				}
				r.skew.Store(0)
				r.pass(5 * time.Minute)
				if p := r.want(opsv1.KindServiceDown)[0]; p.Since.After(time.Now()) {
					t.Errorf("the outage begins in the future, at %v", p.Since)
				}
				carts.hang()
				r.pass(3 * time.Minute)
				r.want(opsv1.KindServiceDown, opsv1.KindServiceDown)
				r.start(1, "orders", nil)
				r.start(1, "carts", nil)
				r.pass(20 * time.Minute)
				r.want()
			})
		})
	}
}
