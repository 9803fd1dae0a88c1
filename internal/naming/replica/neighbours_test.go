package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// batchOf returns entries with equal metadata. Each digit is a port.
func batchOf(ports string) (batch []registry.Instance) {
	for _, digit := range ports {
		batch = append(batch, entry("x", func(i *registry.Instance) { i.Port = digit - '0' }))
	}
	return batch
}

func TestReturningClientSparesTheBatchOfItsNeighbour(t *testing.T) {
	for name, tt := range map[string]struct {
		former, requests []string // the batches of the detached connections, and those of one new connection
		want             string
	}{
		"the smaller one returns":        {[]string{"234", "2"}, []string{"2"}, "234"},
		"the smaller one is older":       {[]string{"2", "234"}, []string{"2"}, "234"},
		"both have other ports":          {[]string{"234", "25"}, []string{"25"}, "2345"},
		"either may have returned":       {[]string{"24", "25"}, []string{"2"}, "245"},
		"a returned client adds a port":  {[]string{"234", "5"}, []string{"5", "52"}, "2345"},
		"the larger one leaves one out":  {[]string{"234", "2"}, []string{"24"}, "24"},
		"the smaller one leaves one out": {[]string{"1234", "256"}, []string{"25"}, "12345"},
		"a client has moved twice":       {[]string{"234", "234"}, []string{"24"}, "24"},
	} {
		run := func(t *testing.T, r *rig, settle func()) {
			for n, ports := range tt.former {
				publishEntries(t, r, registry.ClientID(fmt.Sprint(n+1, "_a")), batchOf(ports)...)
			}
			drained := key("10.0.0.1", 4, "DEFAULT")
			r.Must(r.Patch(t.Context(), testCause, naming.Patch{Service: orders, Instance: drained, Change: naming.Change{Drain: &registry.Drain{}}}))
			settle()
			for n := len(tt.former); n > 0; n-- { // an older connection is no successor, so all keep their ports
				r.Detach(testCause, registry.ClientID(fmt.Sprint(n, "_a")), naming.Absence{Wait: time.Minute})
			}
			settle()
			for _, ports := range tt.requests {
				publishEntries(t, r, "9_a", batchOf(ports)...)
			}
			settle()
			got := ""
			for _, i := range r.Service(orders).Instances {
				got += fmt.Sprint(i.Port)
			}
			if _, isDrained := r.Override(orders, drained); got != tt.want || !isDrained {
				t.Errorf("got the ports %s (drain: %t), want %s and the drain", got, isDrained, tt.want)
			}
		}
		t.Run(name, func(t *testing.T) { run(t, newRig(t), func() {}) })
		t.Run(name+" in a cluster", func(t *testing.T) {
			withCluster(t, 1, func(t *testing.T, c *testCluster) {
				run(t, c.members[0].rig(t), func() {
					c.settle()
					time.Sleep(10 * time.Second)
				})
			})
		})
	}
}

func TestDeregistrationSparesANeighbourWhoseMemberFailsSoonAfter(t *testing.T) {
	for name, deregister := range map[string]func(*testing.T, *testMember){
		"deregistration": func(t *testing.T, m *testMember) { m.mustLeave(t, "2_b", entry("y")) },
		"smaller batch":  func(t *testing.T, m *testMember) { publishEntries(t, m.rig(t), "2_b") },
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, failing, other *testMember, _ registry.InstanceKey) {
				failing.connectWith(t, "1_a", entry("x"))
				other.connectWith(t, "2_b", entry("y"))
				time.Sleep(10 * time.Second)
				deregister(t, other)
				time.Sleep(6 * time.Second)
				lost := &registry.MemberLost{Meta: other.meta(testCause), Run: failing.run, State: registry.RunDetached}
				lost.Date.Idle = 5000
				other.decide(lost)
				expectProtocols(t, other.rig(t), "x")
			})
		})
	}
}
