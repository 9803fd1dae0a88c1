package naming

import (
	"bytes"
	"log/slog"
	"math"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// slot returns the instances that connection c1 publishes for orders.
func slot(keys ...registry.InstanceKey) Slot {
	s := Slot{Service: orders, Client: "c1"}
	for _, k := range keys {
		s.Instances = append(s.Instances, registration(k).Instance)
	}
	return s
}

func (r *rig) publish(s Slot) []*registry.Instance {
	r.t.Helper()
	released, err := r.Publish(r.t.Context(), testCause, s)
	r.must(err)
	return released
}

func TestPublish(t *testing.T) {
	r := newRig(t)
	_, err := r.Publish(t.Context(), testCause, slot(key("10.0.0.1", 1, "DEFAULT")))
	r.refused("an unknown connection", err, command.ClientClosed)
	r.Open("c1")
	s := slot(key("10.0.0.1", 1, "DEFAULT"), key("10.0.0.1", 2, "a_b"))
	s.Instances[0].Weight = 1e9
	r.publish(s)
	view := r.store.View(orders)
	if len(view.Instances) != 2 || view.Info.Kind != registry.KindEphemeral || view.Instances[0].Weight != 10000 || !view.Instances[0].Ephemeral {
		t.Errorf("got %+v, %+v", view.Info, view.Instances)
	}
	if released := r.publish(slot(key("10.0.0.1", 3, "DEFAULT"))); len(released) != 2 {
		t.Errorf("released %v", released)
	}
	r.Close(command.Cause{Kind: command.CauseDisconnect}, "c1")
	if got := r.clusters(); len(got) != 0 {
		t.Errorf("after the connection was closed: %v", got)
	}
}

func TestPublishRefuses(t *testing.T) {
	r := newRig(t)
	r.Open("c1")
	for name, tt := range map[string]struct {
		change func(*Slot)
		code   command.Code
	}{
		"without address":        {func(s *Slot) { s.Instances[0].IP = "" }, command.InvalidArgument},
		"weight is not a number": {func(s *Slot) { s.Instances[0].Weight = math.NaN() }, command.InvalidWeight},
		"invalid service name":   {func(s *Slot) { s.Service.Name = "a b" }, command.RefusedName},
		"large metadata": {func(s *Slot) {
			s.Instances[0].Metadata = registry.NewMetadata(map[string]string{"a": string(make([]byte, 1<<17))})
		}, command.MetadataTooLarge},
		"only one of two is valid": {func(s *Slot) { s.Instances = append(s.Instances, registry.Instance{}) }, command.InvalidArgument},
	} {
		s := slot(key("10.0.0.1", 1, "DEFAULT"))
		tt.change(&s)
		_, err := r.Publish(t.Context(), testCause, s)
		r.refused(name, err, tt.code)
	}
	if got := r.clusters(); len(got) != 0 {
		t.Errorf("a rejected call stored instances: %v", got)
	}
	r.cfg.InstanceLimit = 1
	r.publish(slot(key("10.0.0.1", 1, "DEFAULT")))
	_, err := r.Publish(t.Context(), testCause, slot(key("10.0.0.1", 2, "DEFAULT")))
	r.refused("the limit", err, command.LimitExceeded)
	r.publish(slot(key("10.0.0.1", 1, "DEFAULT"))) // existing instances can be renewed at the limit
}

// At the subscription limit, existing subscriptions can still be renewed.
func TestSubscriptionLimit(t *testing.T) {
	r := newRig(t)
	var log bytes.Buffer
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	r.cfg.SubscriptionLimit = 1
	r.subscribe("10.0.0.1:5000", "")
	err := r.Subscribe(t.Context(), testCause, &registry.Subscriber{
		SubscriberKey: registry.SubscriberKey{Addr: netip.MustParseAddrPort("10.0.0.2:5000")},
		Service:       orders, Protocol: registry.ProtocolUDP,
	})
	r.refused("one more", err, command.LimitExceeded)
	for range 120 { // one attempt per second
		if err := r.admitSubscription(&registry.Subscriber{Service: orders}); err == nil {
			t.Fatal("a subscription above the limit was accepted")
		}
		r.clock.now.Lease += time.Second
	}
	if n := strings.Count(log.String(), "are refused"); n != 2 {
		t.Errorf("%d log messages in two minutes, want 2:\n%s", n, log.String())
	}
	r.subscribe("10.0.0.1:5000", "")
	if n := r.store.Counts().Subscribers; n != 1 {
		t.Errorf("%d subscriptions, want 1", n)
	}
}

// Leave drops the overrides of the instances; publishing other instances does not.
func TestLeave(t *testing.T) {
	r := newRig(t)
	r.Open("c1")
	one := key("10.0.0.1", 1, "DEFAULT")
	r.publish(slot(one))
	r.must(r.Patch(t.Context(), testCause, Patch{Service: orders, Instance: one, Change: Change{Weight: new(7.0)}}))
	r.publish(slot(key("10.0.0.1", 2, "DEFAULT")))
	r.publish(slot(one))
	if i := r.instance(orders, one); i.Weight != 7 {
		t.Errorf("weight %v after it was published again, want the override", i.Weight)
	}
	r.must(r.Leave(t.Context(), testCause, orders, "c1"))
	if got := r.clusters(); len(got) != 0 {
		t.Errorf("instances after Leave: %v", got)
	}
	r.publish(slot(one))
	if i := r.instance(orders, one); i.Weight != 1 {
		t.Errorf("weight %v after Leave, want 1 without the override", i.Weight)
	}
	r.must(r.Leave(t.Context(), testCause, registry.ServiceKey{Namespace: "x", Group: "g", Name: "s"}, "c1"))
}

// An override ends with the last registration of an instance, not with a copy of the mirror.
func TestLeaveOfCopy(t *testing.T) {
	for name, c := range map[string]struct {
		moved  bool // the client has registered here too
		weight float64
	}{"the client stays": {true, 7}, "the copy was alone": {false, 1}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.Open("c1")
			r.Open("mirror")
			one := key("10.0.0.1", 1, "DEFAULT")
			copied := registration(one, described(`{"rollcall.mirrored-from":"old"}`)).Instance
			r.publish(Slot{Service: orders, Client: "mirror", Instances: []registry.Instance{copied}})
			if c.moved {
				r.publish(slot(one))
			}
			r.must(r.Patch(t.Context(), testCause, Patch{Service: orders, Instance: one, Change: Change{Weight: new(7.0)}}))
			r.must(r.Leave(t.Context(), testCause, orders, "mirror"))
			r.publish(slot(one))
			if i := r.instance(orders, one); i.Weight != c.weight {
				t.Errorf("weight %v after the copy has left, want %v", i.Weight, c.weight)
			}
		})
	}
}

func TestBatchStaysWithinTheLimitOfInstances(t *testing.T) {
	r := newRig(t)
	r.cfg.InstanceLimit = 4
	publish := func(client registry.ClientID, ports ...int32) error {
		r.Open(client)
		s := Slot{Service: orders, Client: client}
		for _, port := range ports {
			s.Instances = append(s.Instances, registration(key("10.0.0.1", port, "DEFAULT")).Instance)
		}
		_, err := r.Publish(t.Context(), testCause, s)
		return err
	}
	r.refused("five on an empty server", publish("c1", 1, 2, 3, 4, 5), command.LimitExceeded)
	r.must(publish("c1", 1, 2, 3))
	r.must(publish("c1", 4, 5, 6)) // the replaced ones make room
	r.refused("two more", publish("c2", 4, 5, 6, 7, 8), command.LimitExceeded)
	r.must(publish("c2", 4, 5, 6, 7)) // a client that has reconnected adds only one
	if got := r.Counts().Ephemeral; got != 4 {
		t.Errorf("the server has %d instances", got)
	}
}
