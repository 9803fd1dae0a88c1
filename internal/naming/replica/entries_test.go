package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

var sharedPort = key("10.0.0.1", 20880, "DEFAULT")

// entry returns a registration of sharedPort for a protocol.
func entry(protocol string, change ...func(*registry.Instance)) registry.Instance {
	return registration(sharedPort, append(change, described(`{"protocol":"`+protocol+`"}`))...).Instance
}

// publishEntries opens a connection if necessary, and registers a batch.
func publishEntries(t *testing.T, c *rig, client registry.ClientID, batch ...registry.Instance) {
	t.Helper()
	if !c.Store.HasClient(client) {
		c.Open(client)
	}
	if _, err := c.Core.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: client, Instances: batch}); err != nil {
		t.Fatal(err)
	}
}

// expectProtocols checks the protocols in a look-up, in their order.
func expectProtocols(t *testing.T, c *rig, want string) {
	t.Helper()
	_, selection, _ := c.Lookup(orders, registry.Query{})
	var got []string
	for _, i := range selection.Instances {
		protocol, _ := i.Metadata.Get("protocol")
		got = append(got, protocol)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("callers get %q, want %q", got, want)
	}
}

// Each step is "CLIENT VERB PROTOCOL...: LIST". In a cluster, the clients whose names end in 2 use the second member.
func TestEntries(t *testing.T) {
	for name, steps := range map[string][]string{
		"batch":             {"a has x y x: y x", "a has x y: y x", "a has z x: x z", "a has x: x", "a leaves:"},
		"two clients":       {"a has x: x", "b2 has y: x y", "a has z: y z", "b2 closes: z"},
		"reconnection":      {"a has x y: x y", "a2 has x y: x y", "a detaches: x y", "a2 has x: x"},
		"one client":        {"a has x y: x y", "a detaches: x y", "a2 has z: z"},
		"detached neighbor": {"a has x: x", "b has y: x y", "a detaches: x y", "b detaches: x y", "b2 has y: x y", "b2 has z: x z", "b2 leaves:"},
		"part of a batch":   {"a has x y: x y", "b has z: x y z", "a detaches: x y z", "a2 has x: z x", "a2 has w: z w"},
		"named orphan":      {"a has x: x", "b has y: x y", "a detaches: x y", "b detaches: x y", "b2 leaves y: x", "a2 leaves unknown:"},
		"HTTP":              {"a has x: x", "http beats h: h", "b has y: x y", "http beats h: x y", "a detaches: x y", "b closes: h"},
		"copies":            {"m copies x y: x y", "a has z: z", "m copies x w: z", "a leaves: x w"},
	} {
		run := func(t *testing.T, settle func(), cores ...*rig) {
			for _, step := range steps {
				t.Log(step)
				request, want, _ := strings.Cut(step, ":")
				words := strings.Fields(request)
				c := cores[0]
				if strings.HasSuffix(words[0], "2") {
					c = cores[len(cores)-1]
				}
				entryStep(t, c, registry.ClientID(words[0]), words[1], words[2:])
				settle()
				for _, c := range cores {
					expectProtocols(t, c, strings.TrimSpace(want))
				}
			}
		}
		t.Run(name, func(t *testing.T) { run(t, func() {}, newRig(t)) })
		t.Run(name+" in a cluster", func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, m, other *testMember, _ registry.InstanceKey) {
				run(t, m.cluster.settle, m.rig(t), other.rig(t))
			})
		})
	}
}

func entryStep(t *testing.T, c *rig, client registry.ClientID, verb string, protocols []string) {
	var batch []registry.Instance
	for _, protocol := range protocols {
		i := entry(protocol)
		if verb == "copies" {
			i.Metadata = i.Metadata.With(`{"rollcall.mirrored-from":"old"}`)
		}
		batch = append(batch, i)
	}
	var err error
	switch verb {
	case "has", "copies":
		publishEntries(t, c, client, batch...)
	case "beats":
		err = c.Core.Register(t.Context(), testCause, naming.Registration{Service: orders, Instance: batch[0]})
	case "leaves":
		c.Open(client)
		err = c.Leave(t.Context(), testCause, orders, client, batch...)
	case "detaches":
		c.Detach(testCause, client, naming.Absence{Wait: time.Minute})
	case "closes":
		c.Close(testCause, client)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestOverrideOfEntries(t *testing.T) {
	const untouched = `1 {"protocol":"x"}, 2 {"protocol":"y"}`
	const tagged = `1 {"protocol":"x","zone":"a"}, 2 {"protocol":"y","zone":"a"}`
	for _, tt := range []struct {
		change naming.Change
		want   string
	}{
		{naming.Change{Weight: new(1.0)}, `1 {"protocol":"x"}, 1 {"protocol":"y"}`},
		{naming.Change{Enabled: new(true)}, untouched},
		{naming.Change{Enabled: new(false)}, ""},
		{naming.Change{Drain: &registry.Drain{}}, ""},
		{naming.Change{MetadataOp: naming.ReplaceMetadata, Metadata: `{"protocol":"y"}`}, untouched},
		{naming.Change{MetadataOp: naming.OverlayMetadata, Metadata: `{"protocol":"x"}`}, untouched},
		{naming.Change{MetadataOp: naming.MergeMetadata, Metadata: `{"protocol":"y"}`}, untouched},
		{naming.Change{MetadataOp: naming.ReplaceMetadata, Metadata: `{"protocol":"y","zone":"a"}`}, tagged},
		{naming.Change{MetadataOp: naming.MergeMetadata, Metadata: `{"zone":"a"}`}, tagged},
		{naming.Change{MetadataOp: naming.RemoveMetadata, Metadata: `{"protocol":""}`}, "1 {}, 2 {}"},
	} {
		r := newRig(t)
		publishEntries(t, r, "a", entry("x"), entry("y", func(i *registry.Instance) { i.Weight = 2 }))
		r.Must(r.Patch(t.Context(), testCause, naming.Patch{Service: orders, Instance: sharedPort, Change: tt.change}))
		var entries []string
		for _, i := range registry.Select(r.Service(orders), registry.Query{}).Instances {
			entries = append(entries, fmt.Sprint(i.Weight, " ", i.Metadata.JSON()))
		}
		_, overridden := r.Override(orders, sharedPort)
		if got := strings.Join(entries, ", "); got != tt.want || overridden == (tt.want == untouched) {
			t.Errorf("%+v: callers get %s (override: %v), want %s", tt.change, got, overridden, tt.want)
		}
	}
}

func TestSingleKeyIsSetInAllEntries(t *testing.T) {
	x := registration(sharedPort, described(`{"protocol":"x","side":"provider","zone":"b"}`))
	y := registration(sharedPort, described(`{"protocol":"y","side":"provider","zone":"a"}`))
	for _, op := range []naming.MetadataOp{naming.OverlayMetadata, naming.MergeMetadata} {
		r := newRig(t)
		publishEntries(t, r, "a", x.Instance, y.Instance)
		// The first change is an edited entry that lacks a key.
		for _, sent := range []registry.Metadata{`{"protocol":"y","side":"provider"}`, `{"zone":"a"}`} {
			r.Must(r.Patch(t.Context(), testCause, naming.Patch{Service: orders, Instance: sharedPort, Change: naming.Change{MetadataOp: op, Metadata: sent}}))
			expectProtocols(t, r, "x y")
		}
		for e := range r.Instance(orders, sharedPort).Entries() {
			if zone, _ := e.Metadata.Get("zone"); zone != "a" {
				t.Errorf("operation %d: got %s, want the zone a", op, e.Metadata)
			}
		}
	}
}

func TestInstanceIsAvailableIfAnyEntryIs(t *testing.T) {
	r := newRig(t)
	publishEntries(t, r, "a", entry("y"), entry("x", func(i *registry.Instance) { i.Enabled, i.Healthy = false, false }))
	expectProtocols(t, r, "y")
	if i := r.Instance(orders, sharedPort); !i.IsAvailable() || r.Counts().Ephemeral != 1 || len(r.Store.OutOfTraffic()) > 0 {
		t.Errorf("got %+v and the counts %+v, want one available instance", i, r.Counts())
	}
}

// The frameworks of a stopping process deregister one after the other. The second must get no calls in between.
func TestDrainEndsWithLastEntry(t *testing.T) {
	r := newRig(t)
	publishEntries(t, r, "a", entry("x"))
	publishEntries(t, r, "b", entry("y"))
	r.Must(r.Patch(t.Context(), testCause, naming.Patch{Service: orders, Instance: sharedPort, Change: naming.Change{Drain: &registry.Drain{}}}))
	r.Must(r.Leave(t.Context(), testCause, orders, "a"))
	expectProtocols(t, r, "")
	r.Must(r.Leave(t.Context(), testCause, orders, "b"))
	publishEntries(t, r, "next", entry("x"))
	expectProtocols(t, r, "x")
}

func TestTooManyEntries(t *testing.T) {
	r := newRig(t)
	r.Open("a")
	var batch []registry.Instance
	for n := range 2000 {
		batch = append(batch, entry(fmt.Sprint(n)))
	}
	_, err := r.Core.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: "a", Instances: batch})
	r.Refused("2,000 entries", err, command.LimitExceeded)
}

// A client reconnects before the leader has noticed that its member is gone.
func TestEarlyReconnectionLeavesNoOutdatedEntry(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, lost, other *testMember, _ registry.InstanceKey) {
		publishEntries(t, lost.rig(t), "before", entry("old"))
		other.catchUp()
		lost.cluster.members = lost.cluster.members[1:] // it has stopped
		publishEntries(t, other.rig(t), "after", entry("new"))
		expectProtocols(t, other.rig(t), "new")
	})
}

func TestProvisionalOrphanOfNeighborStays(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, _ *testMember, _ registry.InstanceKey) {
		m.link(false)
		publishEntries(t, m.rig(t), "a", entry("x"))
		publishEntries(t, m.rig(t), "b", entry("y"))
		m.Detach(testCause, "a", naming.Absence{Wait: time.Minute})
		publishEntries(t, m.rig(t), "b", entry("z"))
		expectProtocols(t, m.rig(t), "x z")
	})
}
