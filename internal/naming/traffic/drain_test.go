package traffic

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

var (
	machine = Address{IP: "10.0.0.1"}
	web     = key("10.0.0.1", 80, "DEFAULT")
	other   = key("10.0.0.2", 80, "DEFAULT")
)

// order plans an order and carries it out.
func (r *rig) order(o Order, a Address) *Plan {
	r.T.Helper()
	plan, err := r.PlanAddress(r.T.Context(), o, a, anyService)
	r.Must(err)
	r.Must(r.Carry(r.T.Context(), testCause, plan, confirm.Everything()))
	return plan
}

func TestDrainKeepsWeights(t *testing.T) {
	r := newRig(t)
	r.Register(registration(web, weighing(3)))
	r.Register(registration(other, unhealthy)) // reaches the protect threshold
	r.Reweigh(web, 0.2)
	r.order(Order{Action: Drain}, machine)
	r.Serves("drained", "10.0.0.2:80")
	r.Shows("drained", web, 0, true, "{}")
	r.Register(registration(web, weighing(3), described(`{"v":"2"}`)))
	r.Serves("registered again", "10.0.0.2:80")
	r.order(Order{Action: Undrain}, machine)
	r.Shows("undrained", web, 0.2, true, `{"v":"2"}`)

	r.Reweigh(web, 0)
	r.Serves("weight 0", "10.0.0.1:80 10.0.0.2:80")
	r.order(Order{Action: Undrain}, machine)
	r.Shows("a drain of v0.4.0 is undone", web, 3, true, `{"v":"2"}`)

	r.order(Order{Action: Drain}, machine)
	r.Reweigh(web, 3)
	r.Overridden("a positive weight", web, false)
}

func TestDrainEndsWithTheRegistration(t *testing.T) {
	r := newRig(t)
	r.Register(registration(web))
	r.order(Order{Action: Drain}, machine)
	r.Must(r.Deregister(t.Context(), testCause, orders, web, true))
	r.Register(registration(web))
	r.Serves("after a restart", "10.0.0.1:80")

	r.order(Order{Action: Drain}, machine)
	r.Advance(31 * time.Second)
	r.Must(r.Expire(t.Context()))
	if plan := r.order(Order{Action: Undrain}, machine); len(plan.Steps) != 1 || r.Instance(orders, web) != nil {
		t.Errorf("the undrain of a killed process has %d steps", len(plan.Steps))
	}
	r.Register(registration(web))
	r.Serves("undrained while it was gone", "10.0.0.1:80")
}

func TestTimeLimits(t *testing.T) {
	for _, tt := range []struct {
		name   string
		orders []Order
		want   string // after 90 s
	}{
		{"drain", []Order{{Action: Drain, For: time.Minute}}, "10.0.0.1:80"},
		{"mark", []Order{{Action: Maintain, For: time.Minute}}, "10.0.0.1:80"},
		{"extended", []Order{{Action: Drain, For: time.Minute}, {Action: Drain, For: time.Hour}}, ""},
		{"a hook does not shorten a drain", []Order{{Action: Drain}, {Action: Drain, For: time.Minute}}, ""},
		{"a hook does not end a mark", []Order{{Action: Maintain}, {Action: Drain, For: time.Minute}}, ""},
		{"a mark is replaced", []Order{{Action: Maintain}, {Action: Maintain, For: time.Minute}}, "10.0.0.1:80"},
	} {
		r := newRig(t)
		r.Register(registration(web, persistent))
		for _, o := range tt.orders {
			r.order(o, machine)
		}
		r.Advance(59 * time.Second)
		r.Must(r.Expire(t.Context()))
		r.Serves(tt.name+", before the limit", "")
		r.Advance(31 * time.Second)
		r.Must(r.Expire(t.Context()))
		r.Serves(tt.name, tt.want)
	}
}

func TestJumpOfTheClockEndsNoDrain(t *testing.T) {
	const jump = 8 * time.Hour
	for _, action := range []Action{Drain, Maintain} {
		for _, isCorrected := range []bool{false, true} {
			r := newRig(t)
			after := func(d time.Duration, step, want string) {
				t.Helper()
				r.Advance(d)
				r.Must(r.Expire(t.Context()))
				r.Serves(fmt.Sprintf("%s, corrected %t: %s", action, isCorrected, step), want)
			}
			r.Register(registration(web, persistent))
			r.Register(registration(other, persistent))
			r.order(Order{Action: action, For: time.Hour}, machine)
			after(time.Second, "before the jump", "10.0.0.2:80")
			r.Clock.Time.Wall += jump.Milliseconds()
			after(time.Second, "after the jump", "10.0.0.2:80")
			r.order(Order{Action: action, For: time.Minute}, Address{IP: other.IP})
			after(time.Second, "a short order", "")
			after(time.Minute, "the short order ends alone", "10.0.0.2:80")
			if isCorrected {
				r.Clock.Time.Wall -= jump.Milliseconds()
			}
			after(58*time.Minute, "before the limit", "10.0.0.2:80")
			after(time.Minute, "after the limit", "10.0.0.1:80 10.0.0.2:80")
		}
	}
}

func TestTimeLimitAfterARestart(t *testing.T) {
	for _, tt := range []struct {
		name       string
		down, skew time.Duration // skew is that of the clock at the start, which is then corrected
		left       time.Duration
	}{
		{"a short stop", 20 * time.Minute, 0, 40 * time.Minute},
		{"a stop past the limit", 2 * time.Hour, 0, 0},
		{"a clock that starts years behind", 20 * time.Minute, -50 * 365 * 24 * time.Hour, time.Hour},
	} {
		before := newRig(t)
		before.order(Order{Action: Maintain, For: time.Hour}, machine)
		var stored bytes.Buffer
		before.Must(before.store.Durable()(&stored))

		r := newRig(t)
		r.Clock.Time.Wall += (tt.down + tt.skew).Milliseconds()
		install, err := naming.NewStateMachine(r.Store, &r.Clock).Restore(&stored)
		r.Must(err)
		install()
		r.Must(r.Expire(t.Context()))
		r.Clock.Time.Wall -= tt.skew.Milliseconds()
		var left time.Duration
		for ; len(r.Marks()) > 0 && left < 2*time.Hour; left += time.Minute {
			r.Advance(time.Minute)
			r.Must(r.Expire(t.Context()))
		}
		if left != tt.left {
			t.Errorf("%s: the mark ends %v after the start, want %v", tt.name, left, tt.left)
		}
	}
}

func TestMaintenance(t *testing.T) {
	r := newRig(t)
	second := key("10.0.0.1", 81, "DEFAULT")
	r.Register(registration(web, weighing(3)))
	r.Register(registration(other))
	r.order(Order{Action: Maintain, Reason: "new disk"}, machine)
	r.Must(r.Deregister(t.Context(), testCause, orders, web, true))
	r.Register(registration(web, weighing(3)))
	r.Register(registration(second))
	r.Reweigh(second, 2)
	r.Serves("restarted and new programs", "10.0.0.2:80")

	var backup bytes.Buffer
	r.Must(r.Store.Durable()(&backup))
	restored := newRig(t)
	restored.Register(registration(web))
	install, err := naming.NewStateMachine(restored.store, &restored.Clock).Restore(&backup)
	r.Must(err)
	install()
	restored.Serves("after a restore", "")
	if marks := restored.Marks(); len(marks) != 1 || marks[0].Reason != "new disk" {
		t.Errorf("restored marks: %v", marks)
	}

	r.order(Order{Action: Undrain}, Address{IP: web.IP, Port: 80})
	r.order(Order{Action: Undrain}, Address{IP: web.IP, Namespace: "public"})
	r.Serves("an undrain of a part", "10.0.0.2:80")
	r.order(Order{Action: Maintain}, Address{IP: web.IP, Port: 81})
	r.order(Order{Action: Undrain}, machine)
	r.Serves("the mark of a process stays", "10.0.0.1:80 10.0.0.2:80")
	r.Shows("after the maintenance", web, 3, true, "{}")
}

func TestActionsCoverTheWholeProcess(t *testing.T) {
	r := newRig(t)
	stock := registry.ServiceKey{Namespace: orders.Namespace, Group: orders.Group, Name: "providers:Stock::"}
	dubbo := key("10.0.0.1", 20880, "DEFAULT")
	r.Open("c1")
	r.Register(naming.Registration{Service: orders, Instance: registration(web).Instance, Client: "c1"})
	r.Register(naming.Registration{Service: stock, Instance: registration(dubbo).Instance, Client: "c1"})
	r.RegisterIn("public/mail", registration(key("10.0.0.1", 25, "DEFAULT")))
	plan := r.order(Order{Action: Maintain}, Address{IP: "10.0.0.1", Port: 20880})
	if got := fmt.Sprint(len(plan.Steps), plan.Mark.Ports); got != "2 [80 20880]" {
		t.Errorf("steps and ports: %s", got)
	}
	r.Serves("the other port", "")
	r.order(Order{Action: Undrain}, Address{IP: "10.0.0.1", Port: 80})
	if len(r.Marks()) != 0 || r.Instance(stock, dubbo).Drained {
		t.Error("an undrain of the other port has not ended the maintenance")
	}
}

func TestOrdersAreChecked(t *testing.T) {
	r := newRig(t)
	plan := func(o Order, a Address) error {
		_, err := r.PlanAddress(t.Context(), o, a, anyService)
		return err
	}
	r.Refused("a limit of disable", plan(Order{Action: Disable, For: time.Hour}, machine), command.InvalidArgument)
	r.Refused("a reason of a drain", plan(Order{Action: Drain, Reason: "x"}, machine), command.InvalidArgument)
	r.Refused("a long reason", plan(Order{Action: Maintain, Reason: strings.Repeat("x", 501)}, machine), command.InvalidArgument)
	r.Refused("an unused name", plan(Order{Action: Maintain}, Address{IP: "orders"}), command.InvalidArgument)
	r.Refused("an unknown namespace", plan(Order{Action: Maintain}, Address{IP: "10.0.0.1", Namespace: "prd"}), command.NamespaceNotFound)
	_, err := r.PlanAddress(t.Context(), Order{Action: Maintain}, machine, func(k registry.ServiceKey) bool { return k.Namespace == "dev" })
	if _, ok := errors.AsType[*MarkForbiddenError](err); !ok {
		t.Errorf("a mark for all namespaces by the user of one: got %v", err)
	}
}

func TestChangeThatOverlapsADeregistration(t *testing.T) {
	for _, isEphemeral := range []bool{false, true} {
		r := newRig(t)
		reg := registration(web, func(i *registry.Instance) { i.Ephemeral = isEphemeral })
		r.Register(reg)
		r.Log.Before = func() { r.Must(r.Deregister(t.Context(), testCause, orders, web, isEphemeral)) }
		err := r.Patch(t.Context(), testCause, naming.Patch{Service: orders, Instance: web, Change: naming.Change{Weight: new(5.0)}})
		if !isEphemeral {
			r.Refused("a change of a missing instance", err, command.InstanceNotFound)
		}
		r.Register(reg)
		r.Shows("the next registration", web, 1, true, "{}")
	}
}

func TestActionsAreOneEntryAndChangeOnlyTheirField(t *testing.T) {
	r := newRig(t)
	r.Register(registration(web, described(`{"old":"1"}`)))
	r.RegisterIn("dev/mail", registration(key("10.0.0.1", 25, "DEFAULT")))
	r.Log.Before = func() { r.order(Order{Action: Disable}, machine) }
	r.order(Order{Action: Drain}, machine)
	label := naming.Change{Metadata: `{"new":"2"}`, MetadataOp: naming.MergeMetadata, RemoveKeys: []string{"old"}}
	_, err := r.ChangeInstances(t.Context(), testCause, orders, label, []registry.InstanceKey{{IP: web.IP, Port: 80}})
	r.Must(err)
	r.order(Order{Action: Undrain}, machine)
	r.Shows("at the end", web, 1, false, `{"new":"2"}`)
	if len(r.Log.Names) != 4 {
		t.Errorf("four actions are the entries %v", r.Log.Names)
	}
}

func TestAwaitCallers(t *testing.T) {
	const spring, dubbo = `{"preserved.register.source":"SPRING_CLOUD"}`, `{"dubbo.metadata.storage-type":"local"}`
	const java, golang, never = "Nacos-Java-Client:v2.5.1", "Nacos-Go-Client:v2.3.0", time.Hour
	for _, tt := range []struct {
		metadata, agent string
		acknowledges    time.Duration
		want            string
	}{
		{"", golang, 900 * time.Millisecond, "waited 1s, pending 0, remaining 40s"},
		{"", golang, never, "waited 10s, pending 1, remaining 40s"},
		{spring, golang, 100 * time.Millisecond, "waited 200ms, pending 0, remaining 40s"},
		{"", java, 100 * time.Millisecond, "waited 200ms, pending 0, remaining 40s"},
		{dubbo, java, 100 * time.Millisecond, "waited 200ms, pending 0, remaining 10s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var all memberstest.Cluster
			r, second := newRig(t), newRig(t) // the subscriber is at the second member
			r.others = all.Add("a", "a:8848")
			all.Add("b", "b:8848").Handle(callAcknowledgements, answerWith(second.countOwnCallers))
			k := registry.SubscriberKey{Addr: netip.MustParseAddrPort("10.0.0.9:9"), Agent: tt.agent}
			second.Must(second.Subscribe(t.Context(), testCause, &registry.Subscriber{SubscriberKey: k, Service: orders, Protocol: registry.ProtocolUDP}))
			r.Register(registration(web, described(tt.metadata)))
			second.Subscriber(orders, k).Acknowledge(r.Store.View(orders).Revision, 0, 0)
			r.Advance(time.Second)
			plan := r.order(Order{Action: Drain}, machine)
			defer time.AfterFunc(tt.acknowledges, func() { second.Subscriber(orders, k).Acknowledge(r.Store.View(orders).Revision, 0, 0) }).Stop()
			began := time.Now()
			callers, err := r.AwaitCallers(t.Context(), plan)
			if got := fmt.Sprintf("waited %v, pending %d, remaining %v", time.Since(began), callers.Pending, callers.Remaining); got != tt.want || err != nil {
				t.Errorf("%+v: %s, %v", tt, got, err)
			}
			r.Advance(15 * time.Second)
			again, _ := r.AwaitCallers(t.Context(), r.order(Order{Action: Drain}, machine))
			if want := callers.Remaining - 5*time.Second; again.Remaining != want {
				t.Errorf("%+v: a repeated drain leaves %v, want %v", tt, again.Remaining, want)
			}
		})
	}
}

func TestGraceOfASilentProxyIsPartOfTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.Register(registration(web))
		r.Open("c1")
		k := registry.SubscriberKey{Client: "c1", Addr: netip.MustParseAddrPort("10.0.0.9:9")}
		proxy := &registry.Subscriber{SubscriberKey: k, Service: orders, Protocol: registry.ProtocolGRPC, App: problem.RenderAppPrefix + "/f"}
		r.Must(r.Subscribe(t.Context(), testCause, proxy))
		r.Advance(time.Second)
		plan := r.order(Order{Action: Drain}, machine)
		began := time.Now()
		callers, err := r.AwaitCallers(t.Context(), plan)
		got := fmt.Sprintf("waited %v, refusals %d, remaining %v", time.Since(began), len(callers.Refusals), callers.Remaining)
		if want := "waited 16s, refusals 1, remaining 34s"; got != want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	})
}

func TestShortTimeLimitKeepsTheShortWait(t *testing.T) {
	for _, tt := range []struct {
		metadata string
		limit    time.Duration
		want     string
	}{
		{"", hookLimit, "40s false"},
		{"", hookLimit - time.Second, "10s true"},
		{`{"preserved.register.source":"SPRING_CLOUD"}`, time.Minute, "40s false"},
		{`{"dubbo.metadata.storage-type":"local"}`, time.Minute, "10s false"},
	} {
		r := newRig(t)
		r.Register(registration(web, described(tt.metadata)))
		callers, err := r.AwaitCallers(t.Context(), r.order(Order{Action: Drain, For: tt.limit}, machine))
		if got := fmt.Sprint(callers.CacheTime, callers.IsShortened); got != tt.want || err != nil {
			t.Errorf("%+v: got %s, %v", tt, got, err)
		}
	}
}

func TestRepeatedMaintenanceWaitsForANewPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		process := Address{IP: web.IP, Port: web.Port}
		r.order(Order{Action: Maintain}, process) // it is stopped, so the mark has only this port
		r.Advance(time.Hour)
		stock := registry.ServiceKey{Namespace: orders.Namespace, Group: orders.Group, Name: "providers:Stock::"}
		r.Open("c1")
		r.Register(naming.Registration{Service: orders, Instance: registration(web).Instance, Client: "c1"})
		r.Register(naming.Registration{Service: stock, Instance: registration(key(web.IP, 20880, "DEFAULT")).Instance, Client: "c1"})
		callers, err := r.AwaitCallers(t.Context(), r.order(Order{Action: Maintain}, process))
		if callers.Remaining != longCacheTime || err != nil {
			t.Errorf("got %v, %v; want %v", callers.Remaining, err, longCacheTime)
		}
	})
}

func TestUnpairedPortsAreNamed(t *testing.T) {
	r := newRig(t)
	for n := range int32(2) {
		r.Register(registration(key("10.0.0.1", 80+n, "DEFAULT")))
		r.RegisterIn("public/providers:Orders::", registration(key("10.0.0.1", 20880+n, "DEFAULT"), described(`{"application":"orders"}`)))
	}
	for port, want := range map[int32]string{0: "[]", 80: "[20880 20881]", 20881: "[80 81]"} {
		plan, err := r.PlanAddress(t.Context(), Order{Action: Drain}, Address{IP: "10.0.0.1", Port: port}, anyService)
		if got := fmt.Sprint(plan.OtherPorts); got != want || err != nil {
			t.Errorf("port %d: got %s, %v; want %s", port, got, err, want)
		}
	}
}
