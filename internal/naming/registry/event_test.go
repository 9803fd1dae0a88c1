package registry

import (
	"testing"
	"time"
)

// Pushes and the history depend on the fields that eventLine leaves out.
func TestFieldsOfEvents(t *testing.T) {
	w := newWorld(t)
	run := MemberRun{Member: "a", Epoch: 1}
	client := Owner{Kind: OwnerConnection, Client: "c", Run: run}
	heavy := instanceAt(port(1))
	heavy.Weight = 2
	for _, step := range []struct {
		command func(Meta) Command
		kind    EventKind
		changes bool // readers see a change
		owner   Owner
		detail  string
	}{
		{func(m Meta) Command { return &CreateService{Meta: m, Service: orders()} }, ServiceCreated, true, Owner{}, ""},
		{func(m Meta) Command { return &ChangeService{Meta: m, Service: orders()} }, ServiceUpdated, true, Owner{}, ""},
		{func(m Meta) Command { return &ChangeCluster{Meta: m, Service: orders(), Cluster: "c"} }, ClusterUpdated, true, Owner{}, "c"},
		{func(m Meta) Command {
			return &Register{Meta: m, Service: orders(), Owner: durableOwner, Instance: instanceAt(port(1))}
		}, InstanceRegistered, true, durableOwner, ""},
		{func(m Meta) Command {
			return &Register{Meta: m, Service: orders(), Owner: durableOwner, Instance: heavy}
		}, InstanceUpdated, true, durableOwner, ""},
		{func(m Meta) Command { return &Register{Meta: m, Service: orders(), Owner: client, Instance: heavy} }, OwnerAdded, true, client, ""},
		{func(m Meta) Command {
			return &Deregister{Meta: m, Service: orders(), Owner: durableOwner, Instance: port(1)}
		}, OwnerRemoved, false, durableOwner, ""},
		{func(m Meta) Command {
			return &SetOverride{m, orders(), []TargetOverride{{port(1), Override{Weight: new(3.0)}}}}
		}, OverrideSet, true, client, ""},
		{func(m Meta) Command { return &DropOverride{Meta: m, Service: orders(), Target: port(1)} }, OverrideDropped, true, client, ""},
		{func(m Meta) Command { return &MemberLost{Meta: m, Run: run, State: RunSilent} }, InstanceUnhealthy, true, Owner{Kind: OwnerConnection, Client: "c"}, ""},
		{func(m Meta) Command {
			return &Publish{Meta: m, Service: orders(), Client: "c", Instances: []Instance{heavy}}
		}, InstanceHealthy, true, Owner{Kind: OwnerConnection, Client: "c"}, ""},
		{func(m Meta) Command { return &MemberLost{Meta: m, Run: run, State: RunLost} }, InstanceRemoved, true, Owner{Kind: OwnerConnection, Client: "c"}, ""},
		{func(m Meta) Command { return &Deregister{Meta: m, Service: orders(), Instance: port(1)} }, InstanceRenewed, false, Owner{}, ""},
		{func(m Meta) Command { return &CreateNamespace{m, Namespace{ID: "dev"}} }, NamespaceCreated, false, Owner{}, "dev"},
		{func(m Meta) Command { return &UpdateNamespace{m, Namespace{ID: "dev"}} }, NamespaceUpdated, false, Owner{}, "dev"},
		{func(m Meta) Command { return &DeleteNamespace{m, "dev"} }, NamespaceRemoved, false, Owner{}, "dev"},
		{func(m Meta) Command { return &DeleteService{Meta: m, Service: orders()} }, ServiceRemoved, true, Owner{}, ""},
	} {
		w.advance(time.Second)
		w.rec.take()
		w.must(step.command(w.meta()))
		if len(w.rec.events) != 1 {
			t.Fatalf("%s: got %q", step.kind, w.rec.take())
		}
		var revision int64
		if step.changes {
			revision = w.now.Wall
		}
		e := w.rec.events[0]
		if e.Kind != step.kind || e.At != w.now || e.Cause != w.meta().Cause || e.Revision != revision || e.Owner != step.owner || e.Detail != step.detail {
			t.Errorf("%s: got %+v", step.kind, e)
		}
		if replayable := e.Kind == InstanceRegistered || e.Kind == InstanceUpdated || e.Kind == OwnerAdded; replayable && e.Base == nil {
			t.Errorf("%s: the event lacks the registration", step.kind)
		}
	}
}

func TestRevisionsWithinOneMillisecond(t *testing.T) {
	w := newWorld(t)
	w.register(httpOwner, port(1))
	first := w.View(orders())
	w.register(httpOwner, port(2))
	if second := w.View(orders()); second.Key != orders() || second.Revision != first.Revision+1 {
		t.Errorf("got %+v after %+v", second, first)
	}
	// The clock of one member must not raise revisions with a change that the log may never get.
	w.advance(time.Hour)
	m := w.meta()
	m.Provisional = true
	w.must(&Register{Meta: m, Service: orders(), Instance: instanceAt(port(3))})
	if got := w.View(orders()).Revision; got != first.Revision+2 {
		t.Errorf("a provisional change has raised the revision by %d", got-first.Revision-1)
	}
}
