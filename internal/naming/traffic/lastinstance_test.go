package traffic

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestLastOfASubsetIsNamed(t *testing.T) {
	const revision = `{"dubbo.metadata.revision":"%d","dubbo.metadata.storage-type":"local"}`
	for _, tt := range []struct {
		service, own, others, cluster string
		want                          Subset
	}{
		{"orders", `{"protocol":"a"}`, `{"protocol":"b"}`, "DEFAULT", ""},
		{"orders", "", "", "east", SubsetCluster},
		{"providers:Orders::", `{"protocol":"tri"}`, `{"protocol":"dubbo"}`, "DEFAULT", SubsetProtocol},
		{"orders", fmt.Sprintf(revision, 1), fmt.Sprintf(revision, 2), "DEFAULT", SubsetRevision},
	} {
		r := newRig(t)
		r.RegisterIn("public/"+tt.service, registration(web, described(tt.own)))
		r.RegisterIn("public/"+tt.service, registration(key(other.IP, 80, tt.cluster), described(tt.others)))
		if step := r.order(Order{Action: Drain}, machine).Steps[0]; step.IsLast || step.LastOf != tt.want {
			t.Errorf("%+v: last %t, last of %q", tt, step.IsLast, step.LastOf)
		}
	}
}

func TestPortInSeveralNamespaces(t *testing.T) {
	onlyDev := func(k registry.ServiceKey) bool { return k.Namespace == "dev" }
	for name, tt := range map[string]struct {
		dev, prod registry.ClientID
		address   Address
		mayChange Permit
		steps     int // 0 for a refusal
	}{
		"two connections":  {"c1", "c2", Address{Port: 80}, anyService, 0},
		"HTTP clients":     {"", "", Address{Port: 80}, anyService, 0},
		"one connection":   {"c1", "c1", Address{Port: 80}, anyService, 2},
		"a machine":        {"c1", "c2", Address{}, anyService, 2},
		"a namespace":      {"c1", "c2", Address{Port: 80, Namespace: "dev"}, anyService, 1},
		"all namespaces":   {"c1", "c2", Address{Port: 80, SpansNamespaces: true}, anyService, 2},
		"the user has one": {"c1", "c2", Address{Port: 80}, onlyDev, 1},
	} {
		r := newRig(t)
		r.Open("c1")
		r.Open("c2")
		r.RegisterIn("dev/orders", naming.Registration{Service: orders, Instance: registration(web).Instance, Client: tt.dev})
		r.RegisterIn("prod/orders", naming.Registration{Service: orders, Instance: registration(web).Instance, Client: tt.prod})
		tt.address.IP = web.IP
		plan, err := r.PlanAddress(t.Context(), Order{Action: Drain}, tt.address, tt.mayChange)
		if tt.steps == 0 {
			r.Refused(name, err, command.InvalidArgument)
		} else if err != nil || len(plan.Steps) != tt.steps {
			t.Errorf("%s: got %+v, %v; want %d steps", name, plan, err, tt.steps)
		}
	}
}

func TestEachNamespaceHasItsOwnLimitOfMarks(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it is slow with the race detector")
	}
	r := newRig(t)
	for n := range registry.MaxMarks {
		r.order(Order{Action: Maintain}, Address{IP: fmt.Sprintf("10.1.%d.%d", n/250, n%250), Namespace: "public"})
	}
	plan, err := r.PlanAddress(t.Context(), Order{Action: Maintain}, Address{IP: web.IP, Namespace: "public"}, anyService)
	r.Must(err)
	r.Refused("one more", r.Carry(t.Context(), testCause, plan, confirm.Everything()), command.LimitExceeded)
	r.order(Order{Action: Maintain}, machine)
	r.order(Order{Action: Undrain}, machine)
}
