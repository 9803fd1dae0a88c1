package naming

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// beat sends a heartbeat with a description of the instance, as clients of 1.x do.
func (r *rig) beat(k registry.InstanceKey) BeatAnswer {
	r.t.Helper()
	answer, err := r.Beat(r.t.Context(), testCause, orders, k, func() (Registration, error) {
		return registration(k, weighing(3), described(`{"from":"beat"}`)), nil
	})
	r.must(err)
	return answer
}

func (r *rig) lightBeat(k registry.InstanceKey) BeatAnswer {
	r.t.Helper()
	answer, err := r.Beat(r.t.Context(), testCause, orders, k, nil)
	r.must(err)
	return answer
}

func TestLateBeatsOfADeregisteredInstance(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	for _, tt := range []struct {
		name string
		kind func(*registry.Instance)
	}{
		{"ephemeral", func(*registry.Instance) {}},
		{"persistent", persistent},
	} {
		reg := registration(k, tt.kind)
		r.register(reg)
		r.must(r.Deregister(t.Context(), testCause, orders, k, reg.Instance.Ephemeral))
		r.advance(1999 * time.Millisecond)
		if !r.beat(k).Known || !r.lightBeat(k).Known {
			t.Errorf("%s: the answer to a late heartbeat asks the client to register again", tt.name)
		}
		if r.instance(orders, k) != nil {
			t.Errorf("%s: a late heartbeat registered the instance again", tt.name)
		}
		r.advance(time.Millisecond)
		if r.lightBeat(k).Known {
			t.Errorf("%s: a light heartbeat was accepted two seconds after the deregistration", tt.name)
		}
		r.beat(k)
		if r.instance(orders, k) == nil {
			t.Errorf("%s: a full heartbeat two seconds after the deregistration did not register the instance", tt.name)
		}
		r.must(r.Deregister(t.Context(), testCause, orders, k, true))
	}
	// The delay does not apply to a client that registers again at once.
	r.register(registration(k))
	if !r.beat(k).Known || r.instance(orders, k) == nil {
		t.Error("a heartbeat after a new registration was not accepted")
	}
}

func TestBeatRestoresWhatItDoesNotSay(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	expire := func() {
		t.Helper()
		for range 2 {
			r.advance(31 * time.Second)
			r.must(r.Expire(t.Context()))
		}
		if r.instance(orders, k) != nil {
			t.Fatal("the instance did not expire")
		}
	}
	r.register(registration(k, weighing(7), described(`{"a":"1"}`), func(i *registry.Instance) { i.Enabled, i.App = false, "shop" }))
	expire()
	r.beat(k)
	r.shows("back", k, 3, false, `{"from":"beat"}`)
	if app := r.instance(orders, k).App; app != "shop" {
		t.Errorf("app %q, want shop", app)
	}
	expire()
	r.advance(time.Minute)
	r.must(r.Expire(t.Context()))
	r.beat(k)
	r.shows("back after a minute", k, 3, true, `{"from":"beat"}`)
}

func TestOneRuleForPortsAndNamespaces(t *testing.T) {
	r := newRig(t)
	for _, port := range []int32{-1, 65536} {
		k := key("10.0.0.1", port, "DEFAULT")
		r.refused("1.x", r.Register(t.Context(), testCause, registration(k)), command.InvalidArgument)
		r.refused("2.x", r.Register(t.Context(), testCause, registration(k).Modern()), command.InvalidArgument)
	}
	k := key("10.0.0.1", 80, "DEFAULT")
	for _, id := range []string{"a/b", "a b", "ä", string(make([]byte, 65))} {
		in := func(reg Registration) Registration { reg.Service.Namespace = id; return reg }
		r.refused(id, r.Register(t.Context(), testCause, in(registration(k))), command.InvalidArgument)
		r.refused(id, r.CreateService(t.Context(), testCause, in(registration(k)).Service, registry.ServiceInfo{}, nil), command.InvalidArgument)
	}
	// Earlier versions allowed such namespaces; they stay usable.
	r.must(r.ImportNamespace(t.Context(), testCause, registry.Namespace{ID: "a/b", Name: "old"}))
	old := registration(k)
	old.Service.Namespace = "a/b"
	r.must(r.Register(t.Context(), testCause, old))
}

func TestServicesWithInstancesAreNotDeleted(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	dev := registry.ServiceKey{Namespace: "dev", Group: registry.DefaultGroup, Name: "orders"}
	r.must(r.CreateNamespace(t.Context(), testCause, registry.Namespace{ID: "dev", Name: "dev"}))
	deleteNamespace := func() error { return r.DeleteNamespace(t.Context(), testCause, "dev") }
	for _, change := range []func(*registry.Instance){func(*registry.Instance) {}, persistent} {
		reg := registration(k, change)
		reg.Service = dev
		r.register(reg)
		r.refused("a service with an instance", r.DeleteService(t.Context(), testCause, dev), command.ServiceNotEmpty)
		r.refused("its namespace", deleteNamespace(), command.NamespaceNotEmpty)
		r.must(r.Deregister(t.Context(), testCause, dev, k, reg.Instance.Ephemeral))
	}
	r.must(r.DeleteService(t.Context(), testCause, dev))
	r.must(r.CreateService(t.Context(), testCause, dev, registry.ServiceInfo{}, nil))
	r.refused("a namespace with an empty service", deleteNamespace(), command.NamespaceNotEmpty)
	r.must(r.DeleteService(t.Context(), testCause, dev))
	r.must(deleteNamespace())
}

// After a takeover by address, a client's first request is a heartbeat for the mirror's copy.
func TestBeatReplacesACopy(t *testing.T) {
	r := newRig(t)
	k := key("10.0.0.1", 80, "DEFAULT")
	copied := registration(k, described(`{"rollcall.mirrored-from":"old"}`))
	r.Open("mirror")
	r.publish(Slot{Service: orders, Client: "mirror", Instances: []registry.Instance{copied.Instance}})
	if r.lightBeat(k).Known {
		t.Error("the client was not asked to register")
	}
	copied.Agent = "Nacos-Java-Client:v1.4.8"
	r.register(copied)
	if r.instance(orders, k).IsCopy() || !r.lightBeat(k).Known {
		t.Errorf("the client's registration is %+v", r.instance(orders, k))
	}
}

func TestAnswerToABeat(t *testing.T) {
	r := newRig(t)
	usual, own := key("10.0.0.1", 80, "DEFAULT"), key("10.0.0.2", 80, "DEFAULT")
	r.register(registration(usual))
	if got := r.lightBeat(usual); got != (BeatAnswer{Known: true, Interval: 5 * time.Second, Light: true, Unnamed: true}) {
		t.Errorf("with the defaults: got %+v", got)
	}
	r.Introduce(orders, usual, "Nacos-Java-Client:v1.4.8")
	r.must(r.SetSwitch(t.Context(), testCause, "clientBeatInterval", "7000", false))
	r.must(r.SetSwitch(t.Context(), testCause, "lightBeatEnabled", "false", false))
	if got := r.lightBeat(usual); got != (BeatAnswer{Known: true, Interval: 7 * time.Second}) {
		t.Errorf("with other switches: got %+v", got)
	}
	for _, step := range []string{"the beat that registers", "a later beat"} {
		got, err := r.Beat(t.Context(), testCause, orders, own, func() (Registration, error) {
			return registration(own, described(`{"preserved.heart.beat.interval":"2000"}`)), nil
		})
		if err != nil || got.Interval != 2*time.Second {
			t.Errorf("%s: got %+v, %v", step, got, err)
		}
	}
}
