package naming

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

var (
	machine = Address{IP: "10.0.0.1"}
	web     = key("10.0.0.1", 80, "DEFAULT")
	other   = key("10.0.0.2", 80, "DEFAULT")
)

// order plans an order and carries it out.
func (r *rig) order(o Order, a Address) *Plan {
	r.t.Helper()
	plan, err := r.PlanAddress(r.t.Context(), o, a, anyService)
	r.must(err)
	r.must(r.Carry(r.t.Context(), testCause, plan, true))
	return plan
}

// serves checks the addresses that the most generous look-up of orders returns.
func (r *rig) serves(step, want string) {
	r.t.Helper()
	var got []string
	for _, i := range registry.Select(r.store.View(orders), registry.Query{WithDisabled: true}).Instances {
		got = append(got, fmt.Sprintf("%s:%d", i.IP, i.Port))
	}
	if strings.Join(got, " ") != want {
		r.t.Errorf("%s: a look-up returns %q, want %q", step, got, want)
	}
}

func (r *rig) reweigh(k registry.InstanceKey, weight float64) {
	r.t.Helper()
	_, err := r.ChangeInstances(r.t.Context(), testCause, orders, Change{Weight: &weight}, []registry.InstanceKey{k})
	r.must(err)
}

func TestDrainKeepsWeights(t *testing.T) {
	r := newRig(t)
	r.register(registration(web, weighing(3)))
	r.register(registration(other, unhealthy)) // reaches the protect threshold
	r.reweigh(web, 0.2)
	r.order(Order{Action: Drain}, machine)
	r.serves("drained", "10.0.0.2:80")
	r.shows("drained", web, 0, true, "{}")
	r.register(registration(web, weighing(3), described(`{"v":"2"}`)))
	r.serves("registered again", "10.0.0.2:80")
	r.order(Order{Action: Undrain}, machine)
	r.shows("undrained", web, 0.2, true, `{"v":"2"}`)

	r.reweigh(web, 0)
	r.serves("weight 0", "10.0.0.1:80 10.0.0.2:80")
	r.order(Order{Action: Undrain}, machine)
	r.shows("a drain of v0.4.0 is undone", web, 3, true, `{"v":"2"}`)

	r.order(Order{Action: Drain}, machine)
	r.reweigh(web, 3)
	r.overridden("a positive weight", web, false)
}

func TestDrainEndsWithTheRegistration(t *testing.T) {
	r := newRig(t)
	r.register(registration(web))
	r.order(Order{Action: Drain}, machine)
	r.must(r.Deregister(t.Context(), testCause, orders, web, true))
	r.register(registration(web))
	r.serves("after a restart", "10.0.0.1:80")

	r.order(Order{Action: Drain}, machine)
	r.advance(31 * time.Second)
	r.must(r.Expire(t.Context()))
	if plan := r.order(Order{Action: Undrain}, machine); len(plan.Steps) != 1 || r.isListed(orders, web) {
		t.Errorf("the undrain of a killed process has %d steps", len(plan.Steps))
	}
	r.register(registration(web))
	r.serves("undrained while it was gone", "10.0.0.1:80")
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
		r.register(registration(web, persistent))
		for _, o := range tt.orders {
			r.order(o, machine)
		}
		r.advance(59 * time.Second)
		r.must(r.Expire(t.Context()))
		r.serves(tt.name+", before the limit", "")
		r.advance(31 * time.Second)
		r.must(r.Expire(t.Context()))
		r.serves(tt.name, tt.want)
	}
}

func TestJumpOfTheClockEndsNoDrain(t *testing.T) {
	const jump = 8 * time.Hour
	for _, action := range []Action{Drain, Maintain} {
		for _, isCorrected := range []bool{false, true} {
			r := newRig(t)
			after := func(d time.Duration, step, want string) {
				t.Helper()
				r.advance(d)
				r.must(r.Expire(t.Context()))
				r.serves(fmt.Sprintf("%s, corrected %t: %s", action, isCorrected, step), want)
			}
			r.register(registration(web, persistent))
			r.register(registration(other, persistent))
			r.order(Order{Action: action, For: time.Hour}, machine)
			after(time.Second, "before the jump", "10.0.0.2:80")
			r.clock.now.Wall += jump.Milliseconds()
			after(time.Second, "after the jump", "10.0.0.2:80")
			r.order(Order{Action: action, For: time.Minute}, Address{IP: other.IP})
			after(time.Second, "a short order", "")
			after(time.Minute, "the short order ends alone", "10.0.0.2:80")
			if isCorrected {
				r.clock.now.Wall -= jump.Milliseconds()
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
		before.must(before.store.Durable()(&stored))

		r := newRig(t)
		r.clock.now.Wall += (tt.down + tt.skew).Milliseconds()
		install, err := NewStateMachine(r.store, r.clock).Restore(&stored)
		r.must(err)
		install()
		r.must(r.Expire(t.Context()))
		r.clock.now.Wall -= tt.skew.Milliseconds()
		var left time.Duration
		for ; len(r.Marks()) > 0 && left < 2*time.Hour; left += time.Minute {
			r.advance(time.Minute)
			r.must(r.Expire(t.Context()))
		}
		if left != tt.left {
			t.Errorf("%s: the mark ends %v after the start, want %v", tt.name, left, tt.left)
		}
	}
}

func TestMaintenance(t *testing.T) {
	r := newRig(t)
	second := key("10.0.0.1", 81, "DEFAULT")
	r.register(registration(web, weighing(3)))
	r.register(registration(other))
	r.order(Order{Action: Maintain, Reason: "new disk"}, machine)
	r.must(r.Deregister(t.Context(), testCause, orders, web, true))
	r.register(registration(web, weighing(3)))
	r.register(registration(second))
	r.reweigh(second, 2)
	r.serves("restarted and new programs", "10.0.0.2:80")

	var backup bytes.Buffer
	r.must(r.store.Durable()(&backup))
	restored := newRig(t)
	restored.register(registration(web))
	install, err := NewStateMachine(restored.store, restored.clock).Restore(&backup)
	r.must(err)
	install()
	restored.serves("after a restore", "")
	if marks := restored.Marks(); len(marks) != 1 || marks[0].Reason != "new disk" {
		t.Errorf("restored marks: %v", marks)
	}

	r.order(Order{Action: Undrain}, Address{IP: web.IP, Port: 80})
	r.order(Order{Action: Undrain}, Address{IP: web.IP, Namespace: "public"})
	r.serves("an undrain of a part", "10.0.0.2:80")
	r.order(Order{Action: Maintain}, Address{IP: web.IP, Port: 81})
	r.order(Order{Action: Undrain}, machine)
	r.serves("the mark of a process stays", "10.0.0.1:80 10.0.0.2:80")
	r.shows("after the maintenance", web, 3, true, "{}")
}

func TestActionsCoverTheWholeProcess(t *testing.T) {
	r := newRig(t)
	stock := registry.ServiceKey{Namespace: orders.Namespace, Group: orders.Group, Name: "providers:Stock::"}
	dubbo := key("10.0.0.1", 20880, "DEFAULT")
	r.Open("c1")
	r.register(Registration{Service: orders, Instance: registration(web).Instance, Client: "c1"})
	r.register(Registration{Service: stock, Instance: registration(dubbo).Instance, Client: "c1"})
	r.registerIn("public/mail", registration(key("10.0.0.1", 25, "DEFAULT")))
	plan := r.order(Order{Action: Maintain}, Address{IP: "10.0.0.1", Port: 20880})
	if got := fmt.Sprint(len(plan.Steps), plan.Mark.Ports); got != "2 [80 20880]" {
		t.Errorf("steps and ports: %s", got)
	}
	r.serves("the other port", "")
	r.order(Order{Action: Undrain}, Address{IP: "10.0.0.1", Port: 80})
	if len(r.Marks()) != 0 || r.instance(stock, dubbo).Drained {
		t.Error("an undrain of the other port has not ended the maintenance")
	}
}

func TestOrdersAreChecked(t *testing.T) {
	r := newRig(t)
	plan := func(o Order, a Address) error {
		_, err := r.PlanAddress(t.Context(), o, a, anyService)
		return err
	}
	r.refused("a limit of disable", plan(Order{Action: Disable, For: time.Hour}, machine), command.InvalidArgument)
	r.refused("a reason of a drain", plan(Order{Action: Drain, Reason: "x"}, machine), command.InvalidArgument)
	r.refused("a long reason", plan(Order{Action: Maintain, Reason: strings.Repeat("x", 501)}, machine), command.InvalidArgument)
	r.refused("an unused name", plan(Order{Action: Maintain}, Address{IP: "orders"}), command.InvalidArgument)
	r.refused("an unknown namespace", plan(Order{Action: Maintain}, Address{IP: "10.0.0.1", Namespace: "prd"}), command.NamespaceNotFound)
	_, err := r.PlanAddress(t.Context(), Order{Action: Maintain}, machine, func(k registry.ServiceKey) bool { return k.Namespace == "dev" })
	if _, ok := errors.AsType[*MarkForbiddenError](err); !ok {
		t.Errorf("a mark for all namespaces by the user of one: got %v", err)
	}
}

// interferingLog calls before ahead of its next proposal, and records the names of the commands.
type interferingLog struct {
	Log
	before func()
	names  []string
}

func (l *interferingLog) Propose(ctx context.Context, data []byte) (any, error) {
	if before := l.before; before != nil {
		l.before = nil
		before()
	}
	l.names = append(l.names, registry.CommandName(data))
	return l.Log.Propose(ctx, data)
}

func TestChangeThatOverlapsADeregistration(t *testing.T) {
	for _, isEphemeral := range []bool{false, true} {
		r := newRig(t)
		reg := registration(web, func(i *registry.Instance) { i.Ephemeral = isEphemeral })
		r.register(reg)
		r.durable = &interferingLog{Log: r.durable, before: func() { r.must(r.Deregister(t.Context(), testCause, orders, web, isEphemeral)) }}
		err := r.Patch(t.Context(), testCause, Patch{Service: orders, Instance: web, Change: Change{Weight: new(5.0)}})
		if !isEphemeral {
			r.refused("a change of a missing instance", err, command.InstanceNotFound)
		}
		r.register(reg)
		r.shows("the next registration", web, 1, true, "{}")
	}
}

func TestActionsAreOneEntryAndChangeOnlyTheirField(t *testing.T) {
	r := newRig(t)
	r.register(registration(web, described(`{"old":"1"}`)))
	r.registerIn("dev/mail", registration(key("10.0.0.1", 25, "DEFAULT")))
	log := &interferingLog{Log: r.durable, before: func() { r.order(Order{Action: Disable}, machine) }}
	r.durable = log
	r.order(Order{Action: Drain}, machine)
	label := Change{Metadata: `{"new":"2"}`, MetadataOp: MergeMetadata, RemoveKeys: []string{"old"}}
	_, err := r.ChangeInstances(t.Context(), testCause, orders, label, []registry.InstanceKey{{IP: web.IP, Port: 80}})
	r.must(err)
	r.order(Order{Action: Undrain}, machine)
	r.shows("at the end", web, 1, false, `{"new":"2"}`)
	if len(log.names) != 4 {
		t.Errorf("four actions are the entries %v", log.names)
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
			second.must(second.Subscribe(t.Context(), testCause, &registry.Subscriber{SubscriberKey: k, Service: orders, Protocol: registry.ProtocolUDP}))
			r.register(registration(web, described(tt.metadata)))
			second.Subscriber(orders, k).Acknowledge(r.store.View(orders).Revision, 0, 0)
			r.advance(time.Second)
			plan := r.order(Order{Action: Drain}, machine)
			defer time.AfterFunc(tt.acknowledges, func() { second.Subscriber(orders, k).Acknowledge(r.store.View(orders).Revision, 0, 0) }).Stop()
			began := time.Now()
			callers, err := r.AwaitCallers(t.Context(), plan)
			if got := fmt.Sprintf("waited %v, pending %d, remaining %v", time.Since(began), callers.Pending, callers.Remaining); got != tt.want || err != nil {
				t.Errorf("%+v: %s, %v", tt, got, err)
			}
			r.advance(15 * time.Second)
			again, _ := r.AwaitCallers(t.Context(), r.order(Order{Action: Drain}, machine))
			if want := callers.Remaining - 5*time.Second; again.Remaining != want {
				t.Errorf("%+v: a repeated drain leaves %v, want %v", tt, again.Remaining, want)
			}
		})
	}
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
		r.register(registration(web, described(tt.metadata)))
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
		r.advance(time.Hour)
		stock := registry.ServiceKey{Namespace: orders.Namespace, Group: orders.Group, Name: "providers:Stock::"}
		r.Open("c1")
		r.register(Registration{Service: orders, Instance: registration(web).Instance, Client: "c1"})
		r.register(Registration{Service: stock, Instance: registration(key(web.IP, 20880, "DEFAULT")).Instance, Client: "c1"})
		callers, err := r.AwaitCallers(t.Context(), r.order(Order{Action: Maintain}, process))
		if callers.Remaining != longCacheTime || err != nil {
			t.Errorf("got %v, %v; want %v", callers.Remaining, err, longCacheTime)
		}
	})
}

func TestUnpairedPortsAreNamed(t *testing.T) {
	r := newRig(t)
	for n := range int32(2) {
		r.register(registration(key("10.0.0.1", 80+n, "DEFAULT")))
		r.registerIn("public/providers:Orders::", registration(key("10.0.0.1", 20880+n, "DEFAULT"), described(`{"application":"orders"}`)))
	}
	for port, want := range map[int32]string{0: "[]", 80: "[20880 20881]", 20881: "[80 81]"} {
		plan, err := r.PlanAddress(t.Context(), Order{Action: Drain}, Address{IP: "10.0.0.1", Port: port}, anyService)
		if got := fmt.Sprint(plan.OtherPorts); got != want || err != nil {
			t.Errorf("port %d: got %s, %v; want %s", port, got, err, want)
		}
	}
}
