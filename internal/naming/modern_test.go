package naming

import (
	"math"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestModernRegistrationsAreChecked(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	for _, tt := range []struct {
		what string
		reg  Registration
		code command.Code
	}{
		{"timeouts", registration(k, described(`{"preserved.heart.beat.interval":"9000","preserved.ip.delete.timeout":"3000"}`)), command.InvalidBeatTimes},
		{"cluster", registration(key("10.0.0.1", 80, "a_b")), command.InvalidClusterName},
		{"weight", registration(k, func(i *registry.Instance) { i.Weight = 10001 }), command.InvalidWeight},
		{"weight is not a number", registration(k, func(i *registry.Instance) { i.Weight = math.NaN() }), command.InvalidWeight},
	} {
		r.refused(tt.what, r.Register(t.Context(), testCause, tt.reg.Modern()), tt.code)
		r.refused(tt.what+" in an overlay", r.Overlay(t.Context(), testCause, tt.reg.Modern(), Change{}), tt.code)
	}
	odd := registration(k)
	odd.Service.Name = "@x"
	r.refused("service name", r.Register(t.Context(), testCause, odd.Modern()), command.RefusedName)
	if view := r.store.View(orders); view != nil {
		t.Error("a rejected registration created its service")
	}
	small := registration(k, func(i *registry.Instance) { i.Weight = 0.001 })
	small.Service.Name = "a/b c?" // 1.x would reject the name
	r.refused("blank in the name", r.Register(t.Context(), testCause, small.Modern()), command.RefusedName)
	small.Service.Name = "a/b?"
	r.register(small.Modern())
	if got := r.instance(small.Service, k).Weight; got != 0.001 {
		t.Errorf("weight %v, want 0.001 as registered", got)
	}
}

func TestModernRegistrationsHaveAKind(t *testing.T) {
	r := newRig(t)
	first, second := key("10.0.0.1", 80, "DEFAULT"), key("10.0.0.2", 80, "DEFAULT")
	r.register(registration(first).Modern())
	r.refused("persistent into ephemeral", r.Register(t.Context(), testCause, registration(second, persistent).Modern()), command.KindMismatch)
	r.register(registration(second, persistent)) // 1.x does not check the kind
	r.register(registration(first, func(i *registry.Instance) { i.Healthy = false }).Modern())
	if r.instance(orders, first).Healthy {
		t.Error("the second registration did not change the health")
	}
}

func TestModernAddressesAreInOneCluster(t *testing.T) {
	for _, kind := range []func(*registry.Instance){func(*registry.Instance) {}, persistent} {
		r := newRig(t)
		r.register(registration(key("fe80::1", 80, "c1"), kind).Modern())
		r.register(registration(key("FE80:0::1", 80, "c2"), kind).Modern())
		if got := r.clusters(); !slices.Equal(got, []string{"c2"}) {
			t.Errorf("in clusters %v, want only the later one", got)
		}
		r.register(registration(key("fe80::1", 80, "c3"), kind)) // 1.x keeps both
		if got := r.clusters(); !slices.Equal(got, []string{"c2", "c3"}) {
			t.Errorf("in clusters %v, want both", got)
		}
		ephemeral := r.store.View(orders).Instances[0].Ephemeral
		r.must(r.DeregisterAddress(t.Context(), testCause, orders, key("fe80::1", 80, "DEFAULT"), !ephemeral))
		if got := r.clusters(); len(got) != 2 {
			t.Errorf("deregistering the other kind left %v", got)
		}
		r.must(r.DeregisterAddress(t.Context(), testCause, orders, key("[fe80::1]", 80, "DEFAULT"), ephemeral))
		if got := r.clusters(); len(got) != 0 {
			t.Errorf("in clusters %v after deregistering the address", got)
		}
	}
	r := newRig(t)
	r.must(r.DeregisterAddress(t.Context(), testCause, orders, key("10.0.0.1", 80, "DEFAULT"), true)) // unknown address
}

func TestConnectionsAreLeftAlone(t *testing.T) {
	r := newRig(t)
	r.store.OpenClient("c1")
	held := registration(key("10.0.0.1", 80, "c1"))
	held.Client = "c1"
	r.register(held.Modern())
	r.register(registration(key("10.0.0.1", 80, "c2")).Modern())
	r.must(r.DeregisterAddress(t.Context(), testCause, orders, key("10.0.0.1", 80, "DEFAULT"), true))
	if got := r.clusters(); !slices.Equal(got, []string{"c1"}) {
		t.Errorf("in clusters %v, want that of the connection", got)
	}
	held.Instance.Cluster = "c3"
	r.register(held.Modern())
	if got := r.clusters(); !slices.Equal(got, []string{"c1", "c3"}) {
		t.Errorf("in clusters %v: want both, because instances of connections are not replaced", got)
	}
}

func TestLocate(t *testing.T) {
	r := newRig(t)
	there := key("10.0.0.1", 80, "c1")
	r.register(registration(there))
	for _, tt := range []struct{ asked, want registry.InstanceKey }{
		{there, there},
		{key("10.0.0.1", 80, "DEFAULT"), there},
		{key("10.0.0.1", 81, "DEFAULT"), key("10.0.0.1", 81, "DEFAULT")},
	} {
		if got := r.Locate(orders, tt.asked); got != tt.want {
			t.Errorf("%v: got %v, want %v", tt.asked, got, tt.want)
		}
	}
}

func TestSetPersistentHealth(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	set := func() error { return r.SetPersistentHealth(t.Context(), testCause, orders, k, false) }
	noProbe := registry.ClusterChange{Checker: &registry.HealthCheck{Type: registry.CheckNone}}
	r.refused("no service", set(), command.HealthChecked)
	r.register(registration(k, persistent))
	r.refused("a probe", set(), command.HealthChecked)
	r.must(r.SetCluster(t.Context(), testCause, orders, "DEFAULT", noProbe))
	r.must(set())
	if r.instance(orders, k).Healthy {
		t.Error("health was not set")
	}
	r.must(r.SetPersistentHealth(t.Context(), testCause, orders, key("10.0.0.9", 80, "DEFAULT"), false))

	r = newRig(t)
	r.register(registration(k, persistent).Modern())
	r.must(r.SetCluster(t.Context(), testCause, orders, "DEFAULT", noProbe))
	r.must(set())
	if r.instance(orders, k).Healthy {
		t.Error("health was not set in a persistent service")
	}
}
