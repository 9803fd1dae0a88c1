package replica

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
)

const firstRestart, secondRestart = "the-first-restart", "the-second-restart"

var machine = traffic.Address{IP: web.IP}

func anyService(registry.ServiceKey) bool { return true }

// order plans an order and carries it out.
func (r *rig) order(o traffic.Order, a traffic.Address) *traffic.Plan {
	r.T.Helper()
	plan, err := r.PlanAddress(r.T.Context(), o, a, anyService)
	r.Must(err)
	r.Must(r.Carry(r.T.Context(), testCause, plan, confirm.Everything()))
	return plan
}

func TestSmallerBatchEndsTheDrain(t *testing.T) {
	restart := func(r *rig, metadata, want string) {
		second := key(web.IP, 81, "DEFAULT")
		both := []registry.Instance{registration(web, described(metadata)).Instance, registration(second, described(metadata)).Instance}
		r.Open("c1")
		r.Publish(naming.Slot{Service: orders, Client: "c1", Instances: both})
		r.Reweigh(web, 5)
		r.order(traffic.Order{Action: traffic.Drain}, machine)
		r.Publish(naming.Slot{Service: orders, Client: "c1", Instances: both[1:]})
		r.Serves("the port that stays", "")
		r.Publish(naming.Slot{Service: orders, Client: "c1"})
		r.Publish(naming.Slot{Service: orders, Client: "c1", Instances: both})
		r.Serves("after the restart", want)
		r.Overridden("the weight", web, true)
	}
	for _, g := range []registry.Generation{registry.Generation1, registry.Generation2} {
		for metadata, want := range map[string]string{"": "10.0.0.1:80 10.0.0.1:81", `{"rollcall.mirrored-from":"old"}`: ""} {
			withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
				for _, r := range []*rig{newRig(t), m.rig(t)} {
					r.Must(r.SetGeneration(t.Context(), testCause, g))
					restart(r, metadata, want)
				}
				m.cluster.settle()
				m.cluster.expectSnapshotsOfTheLog()
			})
		}
	}
}

func TestDelayedDeregistrationEndsTheDrain(t *testing.T) {
	for _, overGRPC := range []bool{false, true} {
		withTwoMembers(t, func(t *testing.T, cutOff, linked *testMember, k registry.InstanceKey) {
			client := &testClient{overGRPC: overGRPC, k: k}
			client.start(t, cutOff)
			cutOff.linked = false
			linked.catchUp()
			r := linked.rig(t)
			r.order(traffic.Order{Action: traffic.Drain}, machine)
			client.stop(t, cutOff)
			client.start(t, linked)
			r.Serves("during the partition", "")
			linked.cluster.settle()
			r.Serves("after the partition", "10.0.0.1:1")
		})
	}
}

func TestOneOfTwoOverlappingActionsIsRefused(t *testing.T) {
	for _, action := range []traffic.Action{traffic.Drain, traffic.Maintain, traffic.Disable} {
		withTwoMembers(t, func(t *testing.T, a, b *testMember, _ registry.InstanceKey) {
			standalone := newRig(t)
			for _, servers := range [][2]*rig{{standalone, standalone}, {a.rig(t), b.rig(t)}} {
				first, second := servers[0], servers[1]
				first.Register(registration(web))
				second.Register(registration(other))
				late, err := second.PlanAddress(t.Context(), traffic.Order{Action: action}, traffic.Address{IP: other.IP}, anyService)
				second.Must(err)
				first.order(traffic.Order{Action: action}, machine) // the second member has not applied that yet
				err = second.Carry(t.Context(), testCause, late, nil)
				if refusal, ok := errors.AsType[*confirm.Objections](err); !ok || !strings.HasSuffix(refusal.List[0].Subject, "/"+orders.Name) {
					t.Errorf("%s, clustered %t: got %v, want a refusal", action, second.IsClustered(), err)
				}
				a.cluster.settle()
				first.Shows(string(action), other, 1, true, "{}")
				second.Shows(string(action), other, 1, true, "{}")
			}
			a.cluster.expectSnapshotsOfTheLog()
		})
	}
}

func TestLogRefusesOneOfTwoSimultaneousRestarts(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		for _, r := range []*rig{newRig(t), m.rig(t)} {
			r.Register(registration(web))
			plan, err := r.PlanAddress(t.Context(), traffic.Order{Action: traffic.Drain, Restart: secondRestart}, machine, anyService)
			r.Must(err)
			r.order(traffic.Order{Action: traffic.Drain, Restart: firstRestart}, machine)
			r.Refused("the later entry", r.Carry(t.Context(), testCause, plan, confirm.Everything()), command.RestartInProgress)
			r.order(traffic.Order{Action: traffic.Drain, For: time.Hour}, machine)
		}
		m.cluster.settle()
		m.cluster.expectSnapshotsOfTheLog()
	})
}
