package traffic

import (
	"errors"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
)

func network(text string) Address { return Address{Network: netip.MustParsePrefix(text)} }

func TestEachOverlappingMarkEndsByItself(t *testing.T) {
	r := newRig(t)
	r.order(Order{Action: Maintain, For: time.Hour}, network("10.0.0.0/8"))
	r.order(Order{Action: Maintain}, network("10.0.0.0/24"))
	r.order(Order{Action: Maintain}, machine)
	r.Register(registration(web, persistent))
	r.Register(registration(other, persistent))
	r.Register(registration(key("10.0.1.1", 80, "DEFAULT"), persistent))
	r.order(Order{Action: Undrain}, Address{IP: other.IP})
	r.Reweigh(other, 2)
	r.Serves("after an undrain and a new weight", "")

	r.Must(r.EndOverdueDrains(t.Context()))
	r.Advance(time.Hour + time.Second)
	r.Must(r.EndOverdueDrains(t.Context()))
	r.Serves("after the time limit", "10.0.1.1:80")
	if plan := r.order(Order{Action: Undrain}, network("10.0.0.0/24")); len(plan.Steps) != 1 || len(plan.Unchanged) != 1 {
		t.Errorf("%d instances change and %d do not, want one of each", len(plan.Steps), len(plan.Unchanged))
	}
	r.Serves("with the mark of the machine", "10.0.0.2:80 10.0.1.1:80")
}

func TestPlanOfANetworkCountsProcesses(t *testing.T) {
	r := newRig(t)
	dubbo := described(`{"application":"shop","dubbo":"2.0.2","side":"provider"}`)
	for _, ip := range []string{"10.0.0.1", "10.0.0.2", "10.0.1.1"} {
		r.RegisterIn("public/providers:shop.Cart::", registration(key(ip, 20880, "DEFAULT"), dubbo))
		r.RegisterIn("public/providers:shop.Stock::", registration(key(ip, 20880, "DEFAULT"), dubbo))
	}
	r.Register(registration(web))
	r.Register(registration(key("10.0.1.1", 80, "DEFAULT"), unhealthy))
	r.RegisterIn("public/mail", registration(key("10.0.1.2", 80, "DEFAULT")))
	plan, err := r.PlanAddress(t.Context(), Order{Action: Maintain}, network("10.0.0.0/24"), anyService)
	r.Must(err)
	shop := application.Key(orders)
	shop.Name = "shop"
	if want := []Impact{{application.Key(orders), 1, 0}, {shop, 2, 1}}; !slices.Equal(plan.Impacts, want) {
		t.Errorf("got %+v, want %+v", plan.Impacts, want)
	}
	err = r.Carry(t.Context(), testCause, plan, nil)
	if _, isRefused := errors.AsType[*confirm.Objections](err); !isRefused || len(r.Store.Marks()) > 0 {
		t.Errorf("emptying a service without consent: got %v and the marks %v", err, r.Store.Marks())
	}
}

func TestNetworkTakesOnlyMaintenance(t *testing.T) {
	r := newRig(t)
	for _, order := range []Order{{Action: Drain}, {Action: Disable}, {Action: Enable}, {Action: Undrain, Restart: firstRestart}} {
		_, err := r.PlanAddress(t.Context(), order, network("10.0.0.0/24"), anyService)
		r.Refused(string(order.Action), err, command.InvalidArgument)
	}
}
