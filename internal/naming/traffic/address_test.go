package traffic

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func disabled(i *registry.Instance) { i.Enabled = false }

func unhealthy(i *registry.Instance) { i.Healthy = false }

// planText returns the steps of a plan, with ! for the last available instances, and its counts.
func planText(p *Plan) string {
	var text strings.Builder
	for _, step := range p.Steps {
		fmt.Fprintf(&text, "%s/%s:%d%s ", step.Service.Namespace, step.Service.Name, step.Instance.Port, map[bool]string{true: "!"}[step.IsLast])
	}
	return fmt.Sprintf("%semptied %d unchanged %d forbidden %d", &text, countEmptied(p), len(p.Unchanged), p.Forbidden)
}

func countEmptied(p *Plan) int {
	emptied := map[registry.ServiceKey]bool{}
	for _, step := range p.Steps {
		if step.IsLast {
			emptied[step.Service] = true
		}
	}
	return len(emptied)
}

func anyService(registry.ServiceKey) bool { return true }

func TestPlanAddress(t *testing.T) {
	r := newRig(t)
	here := func(port int32, change ...func(*registry.Instance)) naming.Registration {
		return registration(key("FD00::1", port, "DEFAULT"), change...)
	}
	r.RegisterIn("public/shared", here(80))
	r.RegisterIn("public/shared", here(80, persistent)) // a second owner
	r.RegisterIn("public/shared", registration(key("10.0.0.2", 80, "DEFAULT")))
	r.RegisterIn("public/sole", here(81))
	r.RegisterIn("public/sole", here(80))
	r.RegisterIn("public/sole", registration(key("10.0.0.2", 80, "DEFAULT"), unhealthy))
	r.RegisterIn("public/consumers:Orders", here(80))
	r.RegisterIn("dev/ill", here(82, unhealthy))
	r.RegisterIn("dev/idle", here(83, weighing(0), disabled))
	onlyDev := func(k registry.ServiceKey) bool { return k.Namespace == "dev" }
	const all = "dev/ill:82 public/shared:80 public/sole:80! public/sole:81! emptied 1"
	for _, tt := range []struct {
		action    Action
		address   Address
		mayChange Permit
		want      string
	}{
		{Drain, Address{}, anyService, "dev/idle:83 " + all + " unchanged 0 forbidden 0"},
		{Disable, Address{}, anyService, all + " unchanged 1 forbidden 0"},
		{Drain, Address{Port: 80}, anyService, "public/shared:80 public/sole:80 emptied 0 unchanged 0 forbidden 0"},
		{Disable, Address{Namespace: "dev"}, anyService, "dev/ill:82 emptied 0 unchanged 1 forbidden 0"},
		{Disable, Address{}, onlyDev, "dev/ill:82 emptied 0 unchanged 1 forbidden 3"},
		{Undrain, Address{}, anyService, "emptied 0 unchanged 5 forbidden 0"}, // the client has chosen the weight 0
		{Enable, Address{}, anyService, "emptied 0 unchanged 5 forbidden 0"},
	} {
		tt.address.IP = "fd00:0::1"
		plan, err := r.PlanAddress(t.Context(), Order{Action: tt.action}, tt.address, tt.mayChange)
		r.Must(err)
		if got := planText(plan); got != tt.want {
			t.Errorf("%s %+v:\n got %s\nwant %s", tt.action, tt.address, got, tt.want)
		}
	}
}

func TestChangeAddressAndUndoIt(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	r.Register(registration(k, weighing(3)))
	for _, step := range []struct {
		action  Action
		weight  float64
		enabled bool
	}{{Drain, 0, true}, {Disable, 0, false}, {Undrain, 3, false}, {Enable, 3, true}} {
		plan, err := r.PlanAddress(t.Context(), Order{Action: step.action}, Address{IP: k.IP}, anyService)
		r.Must(err)
		isRisky := countEmptied(plan) > 0
		if isRisky {
			err := r.Carry(t.Context(), testCause, plan, nil)
			if _, ok := errors.AsType[*confirm.Objections](err); !ok {
				t.Errorf("without a confirmation: got %v, want a refusal", err)
			}
		}
		r.Must(r.Carry(t.Context(), testCause, plan, confirm.Everything()))
		r.Shows(string(step.action), k, step.weight, step.enabled, "{}")
		if !IsAddressOp(step.action.AddressOp()) || IsAddressOp(string(step.action)) {
			t.Errorf("IsAddressOp is wrong for %q", step.action.AddressOp())
		}
	}
	r.Overridden("at the end", k, false)
	if IsAddressOp("delete" + addressOp) {
		t.Error("an unknown action is valid")
	}
}
