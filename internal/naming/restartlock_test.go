package naming

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const firstRestart, secondRestart = "the-first-restart", "the-second-restart"

func TestRunningRestartKeepsItsDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.register(registration(web))
		r.register(registration(key(web.IP, 81, "DEFAULT")))
		r.order(Order{Action: Drain, Restart: firstRestart}, Address{IP: web.IP, Port: 80})
		second := Order{Action: Drain, Restart: secondRestart}
		time.AfterFunc(keepAliveTimeout-time.Millisecond, func() { r.KeepRestartAlive(firstRestart, false) })
		_, err := r.PlanAddress(t.Context(), second, machine, anyService)
		r.refused("a restart of the whole machine", err, command.RestartInProgress)

		r.order(second, Address{IP: web.IP, Port: 81})
		r.order(Order{Action: Undrain, Restart: secondRestart}, machine)
		r.serves("after the restart of another process", "10.0.0.1:81")
	})
}

func TestAbandonedRestartIsTakenOver(t *testing.T) {
	for hasExited, wait := range map[bool]time.Duration{true: 0, false: keepAliveTimeout} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			absent := key(web.IP, 81, "DEFAULT")
			r.register(registration(web))
			r.Open("c1")
			r.publish(Slot{Service: orders, Client: "c1", Instances: []registry.Instance{registration(absent).Instance}})
			r.order(Order{Action: Drain, Restart: firstRestart}, machine)
			r.Close(testCause, "c1")
			r.KeepRestartAlive(firstRestart, hasExited)

			began := time.Now()
			r.order(Order{Action: Drain, Restart: secondRestart}, machine)
			if got := time.Since(began); got != wait {
				t.Errorf("the takeover took %v, want %v", got, wait)
			}
			state, err := r.RestartState(t.Context(), firstRestart, machine, anyService, 0, nil)
			if err != nil || state.Drained || !state.HasOtherRestart {
				t.Errorf("the first restart sees %+v, %v", state, err)
			}
			r.order(Order{Action: Undrain, Restart: firstRestart}, machine)
			r.serves("the first restart has resumed", "")
			r.order(Order{Action: Undrain, Restart: secondRestart}, machine)
			r.serves("the second restart has ended", "10.0.0.1:80")
			r.overridden("the absent instance", absent, false)
			r.KeepRestartAlive(secondRestart, true)
			if len(r.keepAlives.byID) > 0 {
				t.Errorf("keep-alives without a drain are kept: %v", r.keepAlives.byID)
			}
		})
	}
}

func TestLogRefusesOneOfTwoSimultaneousRestarts(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		for _, r := range []*rig{newRig(t), m.rig(t)} {
			r.register(registration(web))
			plan, err := r.PlanAddress(t.Context(), Order{Action: Drain, Restart: secondRestart}, machine, anyService)
			r.must(err)
			r.order(Order{Action: Drain, Restart: firstRestart}, machine)
			r.refused("the later entry", r.Carry(t.Context(), testCause, plan, true), command.RestartInProgress)
			r.order(Order{Action: Drain, For: time.Hour}, machine)
		}
		m.cluster.settle()
		m.cluster.expectSnapshotsOfTheLog()
	})
}

func TestPlainDrainAndRestartKeepTheirOwnLimits(t *testing.T) {
	restart := func(limit time.Duration) Order { return Order{Action: Drain, Restart: firstRestart, For: limit} }
	hook := Order{Action: Drain, For: time.Minute}
	const served = "10.0.0.1:80"
	for name, tt := range map[string]struct {
		orders                     []Order
		afterAMinute, afterRestart string
	}{
		"a hook during a restart": {[]Order{restart(0), hook}, "", served},
		"a hook before a restart": {[]Order{hook, restart(time.Hour)}, "", served},
		"the restart expires":     {[]Order{restart(time.Minute), {Action: Drain}, hook}, "", ""},
		"both expire":             {[]Order{restart(time.Minute), hook}, served, served},
	} {
		r := newRig(t)
		r.register(registration(web, persistent))
		for _, o := range tt.orders {
			r.order(o, machine)
		}
		r.advance(time.Minute)
		r.must(r.Expire(t.Context()))
		r.serves(name+", after a minute", tt.afterAMinute)
		r.order(Order{Action: Undrain, Restart: firstRestart}, machine)
		r.serves(name+", after the restart", tt.afterRestart)
	}
}
