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

// An outage is resolved while the clock is an hour ahead. That does not cover a mark from after the correction.
func TestCorrectedClockMutesNoMark(t *testing.T) {
	simulate(t, 1, func(r *rig) {
		s := &scenario{rig: r, file: t.Name()}
		play := func(steps ...string) {
			s.lines = steps
			s.run(0, len(steps))
		}
		r.members[0].stop()
		r.skew.Store(time.Hour.Milliseconds())
		r.members[0].start()
		play("start 1 orders", "start 1 gateway calls=orders", "wait 5m", "kill orders", "wait 1m")
		r.want(opsv1.KindServiceDown)
		play("resolve orders", "wait 10s")
		r.skew.Store(0)
		play("wait 10s", "shows: nothing", "mark orders", "wait 150s")
		r.want(opsv1.KindServiceDown)
	})
}
