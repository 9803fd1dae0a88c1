package registry

import (
	"bytes"
	"reflect"
	"testing"
	"time"
)

// committedOf returns a committed state that has the content of a store.
func committedOf(s *Store) *Committed {
	c := NewCommitted()
	c.store = s
	return c
}

// reloaded returns the state that a snapshot of c has, and that snapshot.
func reloaded(t *testing.T, c *Committed) (*Committed, *Snapshot) {
	snap := read(t, written(t, func(b *bytes.Buffer) error { return c.Snapshot()(b) }))
	return LoadCommitted(snap), snap
}

func TestSnapshotOfAClusterHasWhatMembersMustAgreeOn(t *testing.T) {
	w := newWorld(t)
	run := MemberRun{Member: "a", Epoch: 1}
	w.register(Owner{Kind: OwnerConnection, Client: "2_away", Run: run}, port(1))
	w.register(Owner{Kind: OwnerConnection, Client: "1_older", Run: MemberRun{Member: "b", Epoch: 1}}, port(1))
	w.must(&MemberLost{Meta: w.meta(), Run: run, State: RunDetached})
	w.must(&Register{Meta: w.meta(), Service: named("emptied"), Instance: instanceAt(port(1)), Kind: KindEphemeral})
	w.must(&Deregister{Meta: w.meta(), Service: named("emptied"), Instance: port(1)})
	loaded, snap := reloaded(t, committedOf(w.Store))
	owners := loaded.Registrations(InstanceRef{orders(), port(1).identity()})
	if !loaded.IsDetached("2_away") || loaded.IsDetached("1_older") || len(owners) != 2 || owners[0].Owner.Client != "1_older" {
		t.Errorf("the owners are %+v, want the older connection and the detached one", owners)
	}

	other := newWorld(t)
	other.now.Wall -= time.Hour.Milliseconds()
	other.Reconcile(snap, other.meta())
	got, want := other.View(named("emptied")), w.View(named("emptied"))
	if got == nil || got.Info.Kind != KindEphemeral || got.Revision < want.Revision || got.Cluster(DefaultCluster) == nil {
		t.Errorf("the empty service is %+v, want %+v", got, want)
	}
}

func TestTombstonesGoByTime(t *testing.T) {
	const begin = 1_000_000
	w := newWorld(t)
	c := NewCommitted()
	apply := func(cmd Command, after time.Duration) {
		t.Helper()
		if _, err := c.Apply(cmd, begin+after.Milliseconds()); err != nil {
			t.Fatal(err)
		}
	}
	apply(&Register{Meta: w.meta(), Service: orders(), Instance: instanceAt(port(1))}, 0)
	apply(&Deregister{Meta: w.meta(), Service: orders(), Instance: port(2)}, 24*time.Hour)
	apply(&ExpireLease{Meta: w.meta(), Service: orders(), Instance: port(1), Changed: TickOf(begin), Remove: true}, 24*time.Hour)
	for _, step := range []struct {
		after time.Duration
		want  int
	}{{TombstoneTTL - time.Second, 2}, {TombstoneTTL + sweepInterval, 1}, {longTombstoneTTL - time.Second, 1}, {longTombstoneTTL + sweepInterval, 0}} {
		apply(&DetachClient{Meta: w.meta()}, 24*time.Hour+step.after)
		loaded, _ := reloaded(t, c)
		if len(c.tombstones) != step.want || !reflect.DeepEqual(loaded.tombstones, c.tombstones) {
			t.Errorf("after %v the tombstones are %v, and %v in a snapshot; want %d", step.after, c.tombstones, loaded.tombstones, step.want)
		}
	}
}

func TestStoresShareAnInstance(t *testing.T) {
	w := newWorld(t)
	c := NewCommitted()
	cmd := &Register{Meta: w.meta(), Service: orders(), Instance: instanceAt(port(1))}
	if _, err := c.Apply(cmd, 1); err != nil {
		t.Fatal(err)
	}
	w.must(cmd)
	if w.find(port(1)) != c.ownership(cmd.RegistrationKey()).base {
		t.Error("the listed store has a copy of the committed instance")
	}
}

func TestDeregistrationThatEndsTheOverrideHasItsOwnName(t *testing.T) {
	for _, kind := range []OwnerKind{OwnerHTTP, OwnerDurable} {
		for name, ends := range map[string]bool{"deregister": false, FinalDeregisterName: true} {
			want := &Deregister{Service: orders(), Owner: Owner{Kind: kind}, Instance: port(1), EndsOverride: ends}
			data, err := EncodeReplicated(want)
			if err != nil {
				t.Fatal(err)
			}
			got, err := DecodeCommand(data)
			if err != nil || !reflect.DeepEqual(got, want) || CommandName(data) != name {
				t.Errorf("%+v is decoded as %+v, %v with the name %q, want %q", want, got, err, CommandName(data), name)
			}
		}
	}
}
