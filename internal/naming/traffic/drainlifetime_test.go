package traffic

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestRestoreLeavesTheDrainsOfRunningProcessesAlone(t *testing.T) {
	for name, capture := range map[string]func(*registry.Store) func(io.Writer) error{
		"a backup": (*registry.Store).Backup, "a backup of v0.5.0": (*registry.Store).Durable,
	} {
		r := newRig(t)
		r.Register(registration(web))
		r.Register(registration(key(web.IP, 81, "DEFAULT"), persistent))
		r.Register(registration(other))
		r.Reweigh(web, 5)
		r.order(Order{Action: Drain}, machine)
		var backup, adapted bytes.Buffer
		r.Must(capture(r.Store)(&backup))
		if drains := strings.Count(backup.String(), `"drain"`); name == "a backup" && drains != 1 {
			t.Errorf("the backup has %d drains, want that of the persistent instance", drains)
		}
		r.order(Order{Action: Undrain}, machine)
		r.order(Order{Action: Drain}, Address{IP: other.IP})

		state := naming.NewStateMachine(r.Store, &r.Clock)
		r.Must(state.AdaptBackup(&backup)(&adapted))
		install, err := state.Restore(&adapted)
		r.Must(err)
		install()
		r.Serves(name, "10.0.0.1:80")
		r.Shows(name, web, 5, true, "{}")
	}
}

func TestWeightOfADrainIsNotWrittenBack(t *testing.T) {
	for _, action := range []Action{Drain, Maintain} {
		r := newRig(t)
		r.Register(registration(web, persistent, weighing(3)))
		r.order(Order{Action: action, For: time.Minute}, machine)
		r.Reweigh(web, 0)
		r.Advance(time.Minute)
		r.Must(r.Expire(t.Context()))
		r.Shows(string(action), web, 3, true, "{}")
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
		r.Register(registration(web))
		r.Reweigh(web, 0)
		for _, o := range append(tt.orders, Order{Action: Undrain, Restart: firstRestart}) {
			r.order(o, Address{IP: web.IP, Port: web.Port})
		}
		r.Serves(name, tt.want)
		r.Shows(name, web, 0, true, "{}")
	}
}

func TestRestartEndsTheDrainOfAPortThatIsGone(t *testing.T) {
	r := newRig(t)
	process := Address{IP: web.IP, Port: web.Port}
	second := key(web.IP, 81, "DEFAULT")
	for _, end := range []Order{{Action: Undrain, Restart: firstRestart}, {Action: Undrain}} {
		r.Open("c1")
		r.Publish(naming.Slot{Service: orders, Client: "c1", Instances: []registry.Instance{registration(web).Instance, registration(second).Instance}})
		r.order(Order{Action: Drain, Restart: firstRestart}, process)
		r.Close(testCause, "c1")
		r.order(end, process)
		r.Overridden(fmt.Sprintf("the other port after %+v", end), second, false)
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
		r.Must(err)
		beating, stored := state.Instances[0], state.Instances[1]
		if got := fmt.Sprint(beating.Responded, stored.Responded, stored.Unprobed); got != want {
			t.Errorf("%s: heartbeat, probe and unprobed are %s, want %s", step, got, want)
		}
	}
	r.Advance(time.Second)
	r.Register(registration(web))
	r.Register(registration(key(web.IP, 81, "DEFAULT"), persistent))
	r.Advance(3 * time.Second)
	expect("before the start", "false false false")

	var saved bytes.Buffer
	r.Must(r.Store.Ephemeral()(&saved))
	snap, err := naming.ReadSnapshot(&saved)
	r.Must(err)
	second.Advance(time.Second)
	second.store.Merge(snap, registry.Meta{At: second.Now(), Cause: testCause})
	isProbed = false
	expect("a member has loaded the instance", "false false true")

	second.Advance(time.Second)
	_, err = second.Beat(t.Context(), testCause, orders, web, nil)
	r.Must(err)
	isUp, isProbed = true, true
	expect("after the start", "true true false")
}
