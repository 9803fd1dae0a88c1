package traffic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const firstRestart, secondRestart = "the-first-restart", "the-second-restart"

func (r *rig) keepAlive(id string, isLast bool) {
	r.KeepRestartAlive(testCause, KeepAlive{ID: id, IsLast: isLast}, anyService)
}

func TestLockOutlastsTheDrain(t *testing.T) {
	process := Address{IP: web.IP, Port: web.Port}
	for _, hasServerRestarted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.Register(registration(web))
			r.order(Order{Action: Drain, Restart: firstRestart}, process)
			r.Must(r.Deregister(t.Context(), testCause, orders, web, true))
			if hasServerRestarted {
				r = newRig(t)
				r.KeepRestartAlive(testCause, KeepAlive{ID: firstRestart, Address: process}, anyService)
			}
			second := Order{Action: Drain, Restart: secondRestart}
			for _, step := range []string{"while the process is down", "after its start"} {
				time.AfterFunc(time.Second, func() { r.keepAlive(firstRestart, false) })
				_, err := r.PlanAddress(t.Context(), second, machine, anyService)
				r.Refused(step, err, command.RestartInProgress)
				r.Register(registration(web))
			}
			r.Serves("during the first restart", "10.0.0.1:80")
			r.order(second, machine) // the keep-alives have stopped
		})
	}
}

func TestKeepAliveLocksNoProcessOfOthers(t *testing.T) {
	r := newRig(t)
	r.Register(registration(web))
	r.KeepRestartAlive(testCause, KeepAlive{ID: firstRestart, Address: machine}, func(registry.ServiceKey) bool { return false })
	if len(r.restarts.byID) > 0 {
		t.Errorf("got the restarts %v, want none", r.restarts.byID)
	}
}

func TestRestartNeedsASteadyInstance(t *testing.T) {
	leave := func(r *rig) { r.Must(r.Deregister(t.Context(), testCause, orders, other, true)) }
	register := func(k registry.InstanceKey) func(*rig) { return func(r *rig) { r.Register(registration(k)) } }
	order := func(action Action, ip string) func(*rig) {
		return func(r *rig) { r.order(Order{Action: action}, Address{IP: ip}) }
	}
	weigh := func(weight float64) func(*rig) {
		return func(r *rig) { r.Register(registration(other, func(i *registry.Instance) { i.Weight = weight })) }
	}
	type steps []func(*rig)
	for name, tt := range map[string]struct {
		steps  steps
		isLast bool
	}{
		"the other stays":                {nil, false},
		"it leaves":                      {steps{leave}, true},
		"it returns":                     {steps{leave, register(other)}, true},
		"a new one replaces it":          {steps{register(key("10.0.0.3", 80, "DEFAULT")), leave}, true},
		"it is disabled for a while":     {steps{order(Disable, other.IP), order(Enable, other.IP)}, true},
		"it registers once more":         {steps{register(other)}, false},
		"it keeps starting":              {steps{register(other), register(other)}, true},
		"it warms up":                    {steps{weigh(2), weigh(3), weigh(4)}, false},
		"it crashes in each warm-up":     {steps{weigh(2), weigh(1), weigh(2), weigh(1)}, true},
		"all repeat their registrations": {steps{register(other), register(web), register(other)}, false},
		"the process is in maintenance":  {steps{order(Maintain, web.IP), leave}, false},
		"an operator has drained it":     {steps{order(Drain, web.IP), leave}, false},
	} {
		r := newRig(t)
		r.Register(registration(web))
		r.Register(registration(other))
		r.order(Order{Action: Drain, Restart: firstRestart}, machine)
		for _, step := range tt.steps {
			step(r)
		}
		state, err := r.RestartState(t.Context(), firstRestart, machine, anyService, 0, nil)
		if isLast := len(state.LastOf) > 0; isLast != tt.isLast || err != nil {
			t.Errorf("%s: got %v, %v; want the last instance: %t", name, state.LastOf, err, tt.isLast)
		}
	}
}

func TestRunningRestartKeepsItsDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.Register(registration(web))
		r.Register(registration(key(web.IP, 81, "DEFAULT")))
		r.order(Order{Action: Drain, Restart: firstRestart}, Address{IP: web.IP, Port: 80})
		second := Order{Action: Drain, Restart: secondRestart}
		time.AfterFunc(keepAliveTimeout-time.Millisecond, func() { r.keepAlive(firstRestart, false) })
		_, err := r.PlanAddress(t.Context(), second, machine, anyService)
		r.Refused("a restart of the whole machine", err, command.RestartInProgress)

		r.order(second, Address{IP: web.IP, Port: 81})
		r.order(Order{Action: Undrain, Restart: secondRestart}, machine)
		r.Serves("after the restart of another process", "10.0.0.1:81")
	})
}

func TestAbandonedRestartIsTakenOver(t *testing.T) {
	for hasExited, wait := range map[bool]time.Duration{true: 0, false: keepAliveTimeout} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			absent := key(web.IP, 81, "DEFAULT")
			r.Register(registration(web))
			r.Open("c1")
			r.Publish(naming.Slot{Service: orders, Client: "c1", Instances: []registry.Instance{registration(absent).Instance}})
			r.order(Order{Action: Drain, Restart: firstRestart}, machine)
			r.Close(testCause, "c1")
			r.keepAlive(firstRestart, hasExited)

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
			r.Serves("the first restart has resumed", "")
			r.order(Order{Action: Undrain, Restart: secondRestart}, machine)
			r.Serves("the second restart has ended", "10.0.0.1:80")
			r.Overridden("the absent instance", absent, false)
			r.keepAlive(secondRestart, true)
			time.Sleep(restartMemory + time.Second)
			r.Register(registration(other))
			if r.restarts.isInUse.Load() {
				t.Errorf("old restarts are kept: %v", r.restarts.byID)
			}
		})
	}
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
		r.Register(registration(web, persistent))
		for _, o := range tt.orders {
			r.order(o, machine)
		}
		r.Advance(time.Minute)
		r.Must(r.Expire(t.Context()))
		r.Serves(name+", after a minute", tt.afterAMinute)
		r.order(Order{Action: Undrain, Restart: firstRestart}, machine)
		r.Serves(name+", after the restart", tt.afterRestart)
	}
}
