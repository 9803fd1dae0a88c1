package mirror

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/clienttest"
)

// TestMoveWithLateLists moves a client to the new registry. Pushes take time, and a duplicate
// looks like its original, so the mirror may see the original leave the old registry and return.
// After every such sequence, the old registry must have a copy and the new one none.
func TestMoveWithLateLists(t *testing.T) {
	t.Parallel()
	const steps = 5
	for sequence := range 1 << steps { // bit n: the old registry lists the original in step n
		for _, pause := range []time.Duration{0, time.Second, settleTime} {
			for _, hides := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					old, fresh := clienttest.New(), clienttest.New()
					m := New(Side{Name: "old", Client: old.Client(t)}, Side{Name: "new", Client: fresh.Client(t)},
						Config{BothWays: true, MoveTime: time.Second, Grace: 4 * time.Second}, slog.New(slog.DiscardHandler))
					defer m.queue.close()
					m.sides[0].connected, m.sides[1].connected = time.Now().Add(-time.Hour), time.Now().Add(-time.Hour)
					m.sides[1].hidesCopies.Store(hides)
					p := &pair{service: rollcall.Service{Name: "orders"}}

					reconcileListed(t, m, p, [2]bool{true, false})
					for n := range steps {
						reconcileListed(t, m, p, [2]bool{sequence>>n&1 == 1, true})
						time.Sleep(pause)
					}
					for range 3 {
						reconcileListed(t, m, p, [2]bool{false, true})
						time.Sleep(settleTime)
					}

					inOld, inNew := old.Instances(p.service), fresh.Instances(p.service)
					if len(inOld) != 1 || inOld[0].Metadata[rollcall.MirroredFrom] != "new" || len(inNew) != 0 {
						t.Errorf("sequence %05b, pause %v, hides %t: the mirror has %v in the old registry and %v in the new one",
							sequence, pause, hides, inOld, inNew)
					}
				})
			}
		}
	}
}

// reconcileListed reconciles a service with one instance, which the given sides list.
func reconcileListed(t *testing.T, m *Mirror, p *pair, listed [2]bool) {
	t.Helper()
	instance := rollcall.NewInstance("127.0.0.1", 1)
	var originals [2]map[address]*rollcall.Instance
	for side := range listed {
		if listed[side] {
			originals[side] = map[address]*rollcall.Instance{addressOf(&instance): &instance}
		}
	}
	m.reconcile(t.Context(), p, originals)
	synctest.Wait()
}
