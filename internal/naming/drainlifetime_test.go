package naming

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// rig returns a rig over a member, whose durable changes go through the log of its cluster.
func (m *testMember) rig(t *testing.T) *rig {
	m.durable = clusterLog{m}
	return &rig{Core: m.Core, t: t, store: m.store}
}

func TestSmallerBatchEndsTheDrain(t *testing.T) {
	restart := func(r *rig, metadata, want string) {
		second := key(web.IP, 81, "DEFAULT")
		both := []registry.Instance{registration(web, described(metadata)).Instance, registration(second, described(metadata)).Instance}
		r.Open("c1")
		r.publish(Slot{Service: orders, Client: "c1", Instances: both})
		r.reweigh(web, 5)
		r.order(Order{Action: Drain}, machine)
		r.publish(Slot{Service: orders, Client: "c1", Instances: both[1:]})
		r.serves("the port that stays", "")
		r.publish(Slot{Service: orders, Client: "c1"})
		r.publish(Slot{Service: orders, Client: "c1", Instances: both})
		r.serves("after the restart", want)
		r.overridden("the weight", web, true)
	}
	for _, g := range []registry.Generation{registry.Generation1, registry.Generation2} {
		for metadata, want := range map[string]string{"": "10.0.0.1:80 10.0.0.1:81", `{"rollcall.mirrored-from":"old"}`: ""} {
			withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
				for _, r := range []*rig{newRig(t), m.rig(t)} {
					r.must(r.SetGeneration(t.Context(), testCause, g))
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
			r.order(Order{Action: Drain}, machine)
			client.stop(t, cutOff)
			client.start(t, linked)
			r.serves("during the partition", "")
			linked.cluster.settle()
			r.serves("after the partition", "10.0.0.1:1")
		})
	}
}

func TestRestoreLeavesTheDrainsOfRunningProcessesAlone(t *testing.T) {
	for name, capture := range map[string]func(*registry.Store) func(io.Writer) error{
		"a backup": (*registry.Store).Backup, "a backup of v0.5.0": (*registry.Store).Durable,
	} {
		r := newRig(t)
		r.register(registration(web))
		r.register(registration(key(web.IP, 81, "DEFAULT"), persistent))
		r.register(registration(other))
		r.reweigh(web, 5)
		r.order(Order{Action: Drain}, machine)
		var backup, adapted bytes.Buffer
		r.must(capture(r.store)(&backup))
		if drains := strings.Count(backup.String(), `"drain"`); name == "a backup" && drains != 1 {
			t.Errorf("the backup has %d drains, want that of the persistent instance", drains)
		}
		r.order(Order{Action: Undrain}, machine)
		r.order(Order{Action: Drain}, Address{IP: other.IP})

		state := NewStateMachine(r.store, r.clock)
		r.must(state.AdaptBackup(&backup)(&adapted))
		install, err := state.Restore(&adapted)
		r.must(err)
		install()
		r.serves(name, "10.0.0.1:80")
		r.shows(name, web, 5, true, "{}")
	}
}

func TestWeightOfADrainIsNotWrittenBack(t *testing.T) {
	for _, action := range []Action{Drain, Maintain} {
		r := newRig(t)
		r.register(registration(web, persistent, weighing(3)))
		r.order(Order{Action: action, For: time.Minute}, machine)
		r.reweigh(web, 0)
		r.advance(time.Minute)
		r.must(r.Expire(t.Context()))
		r.shows(string(action), web, 3, true, "{}")
	}
}

func TestRestartEndsOnlyItsOwnDrain(t *testing.T) {
	restart := Order{Action: Drain, Restart: firstRestart}
	for name, tt := range map[string]struct {
		orders []Order
		want   string
	}{
		"alone":                {[]Order{restart}, "10.0.0.1:80"},
		"a repeated request":   {[]Order{restart, restart}, "10.0.0.1:80"},
		"after an operator's":  {[]Order{{Action: Drain, For: time.Hour}, restart}, ""},
		"before an operator's": {[]Order{restart, {Action: Drain}}, ""},
		"during maintenance":   {[]Order{{Action: Maintain}, restart}, ""},
	} {
		r := newRig(t)
		r.register(registration(web))
		r.reweigh(web, 0)
		for _, o := range append(tt.orders, Order{Action: Undrain, Restart: firstRestart}) {
			r.order(o, Address{IP: web.IP, Port: web.Port})
		}
		r.serves(name, tt.want)
		r.shows(name, web, 0, true, "{}")
	}
}

func TestRestartEndsTheDrainOfAPortThatIsGone(t *testing.T) {
	r := newRig(t)
	process := Address{IP: web.IP, Port: web.Port}
	second := key(web.IP, 81, "DEFAULT")
	for _, end := range []Order{{Action: Undrain, Restart: firstRestart}, {Action: Undrain}} {
		r.Open("c1")
		r.publish(Slot{Service: orders, Client: "c1", Instances: []registry.Instance{registration(web).Instance, registration(second).Instance}})
		r.order(Order{Action: Drain, Restart: firstRestart}, process)
		r.Close(testCause, "c1")
		r.order(end, process)
		r.overridden(fmt.Sprintf("the other port after %+v", end), second, false)
	}
}

func TestSignsOfLife(t *testing.T) {
	var all memberstest.Cluster
	r, second := newRig(t), newRig(t)
	r.others = all.Add("a", "a:8848")
	all.Add("b", "b:8848").Handle(callHeartbeats, answerWith(second.ownHeartbeats))
	isUp, isProbed := false, true
	probe := func(context.Context, registry.ServiceKey, *registry.Instance) (bool, bool) { return isUp, isProbed }
	expect := func(step, want string) {
		t.Helper()
		state, err := r.RestartState(t.Context(), firstRestart, machine, anyService, 2*time.Second, probe)
		r.must(err)
		beating, stored := state.Instances[0], state.Instances[1]
		if got := fmt.Sprint(beating.Responded, stored.Responded, stored.Unprobed); got != want {
			t.Errorf("%s: heartbeat, probe and unprobed are %s, want %s", step, got, want)
		}
	}
	r.advance(time.Second)
	r.register(registration(web))
	r.register(registration(key(web.IP, 81, "DEFAULT"), persistent))
	r.advance(3 * time.Second)
	expect("before the start", "false false false")

	var saved bytes.Buffer
	r.must(r.store.Ephemeral()(&saved))
	snap, err := ReadSnapshot(&saved)
	r.must(err)
	second.advance(time.Second)
	second.store.Merge(snap, second.meta(testCause))
	isProbed = false
	expect("a member has loaded the instance", "false false true")

	second.advance(time.Second)
	_, err = second.Beat(t.Context(), testCause, orders, web, nil)
	r.must(err)
	isUp, isProbed = true, true
	expect("after the start", "true true false")
}
