package traffic

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// provider is the gRPC client of the instance other.
type provider struct {
	*rig
	connections int
}

func newProvider(t *testing.T) *provider {
	p := &provider{rig: newRig(t)}
	p.Register(registration(web))
	p.do("return")
	return p
}

func (p *provider) id() registry.ClientID { return registry.ClientID(fmt.Sprint("c", p.connections)) }

// do takes one step a second. A step is "drain", "return", "unhealthy", "expire" or the cause of a wait.
func (p *provider) do(steps string) {
	for step := range strings.FieldsSeq(steps) {
		switch step {
		case "drain":
			p.order(Order{Action: Drain, Restart: firstRestart}, machine)
		case "return":
			p.connections++
			p.Open(p.id())
			p.Publish(naming.Slot{Service: orders, Client: p.id(), Instances: []registry.Instance{registration(other).Instance}})
		case "unhealthy":
			p.Detach(testCause, p.id(), naming.Absence{Unhealthy: true})
		case "expire":
			p.Close(testCause, p.id())
		default:
			p.Detach(testCause, p.id(), naming.Absence{Why: registry.WaitCause(step)})
		}
		time.Sleep(time.Second)
	}
}

func TestGuardCountsNoAwaitedInstance(t *testing.T) {
	for steps, want := range map[string]struct{ isRefused, mayWait bool }{
		"":                   {false, false},
		"proxy":              {true, true},
		"redirect unhealthy": {true, true},
		"proxy unhealthy":    {true, false},
		"proxy return":       {false, false},
		"proxy expire":       {true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProvider(t)
			p.do(steps)
			plan, err := p.PlanAddress(t.Context(), Order{Action: Drain}, machine, anyService)
			p.Must(err)
			_, isRefused := errors.AsType[*confirm.Objections](p.Carry(t.Context(), testCause, plan, nil))
			if isRefused != want.isRefused || plan.Steps[0].IsLast != isRefused || len(plan.Awaited(nil)) > 0 != want.mayWait {
				t.Errorf("%q: refused %t, last %t, awaited %v; want %+v", steps, isRefused, plan.Steps[0].IsLast, plan.Awaited(nil), want)
			}
		})
	}
}

func TestRestartFollowsWaits(t *testing.T) {
	for steps, want := range map[string]string{
		"proxy return drain":                      "",
		"drain proxy":                             "last awaited",
		"drain proxy expire":                      "last",
		"drain proxy return":                      "back 1s",
		"drain redirect unhealthy return":         "back 1s",
		"drain proxy return proxy":                "last",
		"drain proxy return proxy return":         "last",
		"drain proxy return trusted-proxy return": "back 1s",
		"drain redirect return redirect":          "last awaited",
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newProvider(t)
			p.do(steps)
			state, err := p.RestartState(t.Context(), firstRestart, machine, anyService, 0, nil)
			p.Must(err)
			var words []string
			if len(state.LastOf) > 0 {
				words = append(words, "last")
			}
			for _, i := range state.Interrupted {
				words = append(words, map[bool]string{true: "awaited", false: "back " + i.Back.String()}[i.IsAwaited])
			}
			if got := strings.Join(words, " "); got != want {
				t.Errorf("%q: got %q, want %q", steps, got, want)
			}
		})
	}
}

func TestOnlyAnOperatorEndsAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProvider(t)
		p.order(Order{Action: Drain}, Address{IP: other.IP})
		if removed, err := p.Remove(t.Context(), testCause, orders, other); removed || err != nil {
			t.Fatalf("the removal of a connected instance returned %t, %v", removed, err)
		}
		p.do("proxy")
		p.Must(p.Deregister(t.Context(), testCause, orders, other, true))
		if p.Instance(orders, other) == nil {
			t.Fatal("a deregistration over HTTP has ended the wait")
		}
		if removed, err := p.Remove(t.Context(), testCause, orders, other); !removed || err != nil || p.Instance(orders, other) != nil {
			t.Fatalf("the removal of an awaited instance returned %t, %v", removed, err)
		}
		p.do("return")
		p.Serves("the client has returned, and is still drained", "10.0.0.1:80")
	})
}
