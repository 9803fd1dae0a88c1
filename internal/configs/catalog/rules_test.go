package catalog

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestPromotionDoesNotUndoALaterChange(t *testing.T) {
	gray := func(content string, percent int) Change {
		return Change{Content: content, Gray: &Rule{Percent: percent}}
	}
	old := Change{Content: "old"}
	fix := Change{Content: "fix"}
	for _, tt := range []struct {
		name      string
		before    []Change
		overwrite int64
		legacy    bool
		refused   bool
	}{
		{name: "undisturbed", before: []Change{old, gray("new", 10), gray("new", 50)}},
		{name: "no normal version", before: []Change{gray("new", 10)}},
		{name: "a fix", before: []Change{old, gray("new", 10), fix}, refused: true},
		{name: "a step after the fix", before: []Change{old, gray("new", 10), fix, gray("new", 50)}, refused: true},
		{name: "created after the release", before: []Change{gray("new", 10), fix}, refused: true},
		{name: "confirmed", before: []Change{old, gray("new", 10), fix}, overwrite: 3},
		{name: "another fix after the confirmed one", before: []Change{old, gray("new", 10), fix, {Content: "fix 2"}}, overwrite: 3, refused: true},
		{name: "only an attribute", before: []Change{old, gray("new", 10), {Content: "old", Patch: Patch{App: new("shop")}}}},
		{name: "the fix was taken back", before: []Change{old, gray("new", 10), fix, old}},
		{name: "the same content", before: []Change{old, gray("new", 10), {Content: "new"}}},
		{name: "a new release", before: []Change{old, gray("new", 10), fix, {Action: Delete, GrayName: "percent"}, gray("new", 10)}},
		{name: "an old log", before: []Change{old, gray("new", 10), fix}, legacy: true},
	} {
		c := New()
		for _, change := range tt.before {
			change.Key = named("a")
			write(t, c, 1, change)
		}
		promotion := &Write{Legacy: tt.legacy, Changes: []Change{{Action: Promote, Key: named("a"), Overwrite: tt.overwrite}}}
		if err := c.Apply(encode(t, promotion)).Err; (err != nil) != tt.refused {
			t.Errorf("%s: got %v, want a refusal: %t", tt.name, err, tt.refused)
		}
	}
}

func TestDataKeyBelongsToTheContent(t *testing.T) {
	c := New()
	for i, step := range []struct {
		change Change
		op     Op
		key    string
	}{
		{Change{Content: "A", DataKey: "K1"}, Created, "K1"},
		{Change{Content: "A"}, Unchanged, "K1"},
		{Change{Content: "A", Patch: Patch{Description: new("orders")}}, Updated, "K1"},
		{Change{Content: "A", Gray: &Rule{Tag: "t"}}, Created, "K1"},
		{Change{Content: "A", DataKey: "K2"}, Updated, "K2"},
		{Change{Action: Rollback}, Updated, "K1"},
		{Change{Content: "B"}, Updated, ""},
	} {
		step.change.Key = named("cipher-db")
		if got := write(t, c, 1, step.change); got.Op != step.op || got.Version.DataKey != step.key {
			t.Errorf("step %d: %s with key %q, want %s with %q", i, got.Op, got.Version.DataKey, step.op, step.key)
		}
	}
	if got := c.Usage().Unencrypted; got != 1 {
		t.Errorf("%d configurations lack a data key, want 1", got)
	}
}

func TestOwnership(t *testing.T) {
	c := New()
	for i, step := range []struct {
		write   Write
		owner   string
		version int64
	}{
		{Write{}, "", 1},
		{Write{Author: Author{Source: "a"}}, "", 1},
		{Write{Author: Author{Source: "a"}, Adopt: true}, "a", 2},
		{Write{Author: Author{Source: "a"}, Adopt: true}, "a", 2},
		{Write{}, "a", 2},
		{Write{Author: Author{Source: "b"}, Legacy: true}, "a", 2},
		{Write{Author: Author{Source: "b"}}, "b", 3},
	} {
		step.write.Changes = []Change{{Key: named("db"), Content: "same"}}
		for _, event := range c.Apply(encode(t, &step.write)).Events {
			if event.Delivered && i > 0 {
				t.Errorf("step %d: listeners are notified", i)
			}
		}
		c = restored(t, snapshot(t, c))
		if got := c.Get(named("db")); got.Source != step.owner || got.Current.Number != step.version {
			t.Errorf("step %d: owner %q at version %d, want %q at %d", i, got.Source, got.Current.Number, step.owner, step.version)
		}
	}
}

func TestOriginalDoesNotReplaceWhatTheServerSaw(t *testing.T) {
	seen := netip.MustParseAddr("10.0.0.1")
	stated := netip.MustParseAddr("10.9.9.9")
	c := New()
	apply := func(change Change, at int64) Applied {
		change.Original = &Original{At: at, From: stated}
		return c.Apply(encode(t, &Write{At: 1000, Author: Author{From: seen}, Changes: []Change{change}}))
	}
	applied := apply(Change{Key: named("a"), Content: "1"}, 5)
	v := applied.Outcomes[0].Version
	if v.At != 5 || v.StoredAt() != 1000 || v.Author().From != seen || v.Author().StatedFrom != stated || applied.Events[0].Author.From != seen {
		t.Errorf("got %+v by %+v", v, v.Author())
	}
	if v := apply(Change{Key: named("future"), Content: "1"}, 9000).Outcomes[0].Version; v.At != 1000 {
		t.Errorf("a version that was stored at 1000 has the time %d", v.At)
	}
	apply(Change{Key: named("a"), Action: Delete}, 1)
	c = restored(t, snapshot(t, c))
	c.Apply(encode(t, &Prune{Before: 900}))
	if got := write(t, c, 1001, Change{Key: named("a"), Action: Rollback}); got.Version.Content != "1" {
		t.Errorf("the rollback of a backdated deletion gave %+v", got)
	}
}

func TestFullHistoryKeepsRollbacks(t *testing.T) {
	c := New()
	large := strings.Repeat("x", 20_000)
	publish(t, c, named("quiet"), "1", 1)
	publish(t, c, named("quiet"), "2", 1)
	publish(t, c, named("routes"), "1"+large, 1)
	publish(t, c, named("routes"), "2"+large, 1)
	publish(t, c, named("gone"), large, 1)
	write(t, c, 1, Change{Key: named("gone"), Action: Delete})
	for round := range 10 {
		for i := range 20 {
			publish(t, c, named(fmt.Sprint("busy", i)), fmt.Sprint(round), 2)
			publish(t, c, Key{Group: "mapping", DataID: fmt.Sprint("com.example.Api", i)}, fmt.Sprint(round), 2)
		}
	}
	kept := func(key Key) int { return c.Get(key).oldCount() }
	mapping := Key{Group: "mapping", DataID: "com.example.Api0"}

	c.Apply(encode(t, &Prune{At: 7, Bytes: 110_000}))
	if kept(named("busy0")) != 9 || kept(mapping) > 3 {
		t.Errorf("a team keeps %d old versions and Dubbo %d; Dubbo's should go first", kept(named("busy0")), kept(mapping))
	}
	c.Apply(encode(t, &Prune{At: 7, Bytes: 60_000}))
	for _, name := range []string{"quiet", "routes", "gone", "busy0"} {
		if c.Get(named(name)).previous() == nil {
			t.Errorf("%s has lost its rollback", name)
		}
	}
	if lost := c.LostRollbacks(); lost.Count != 0 {
		t.Errorf("losses are reported: %+v", lost)
	}

	c.Apply(encode(t, &Prune{At: 7, Bytes: 40_000}))
	want := LostRollbacks{Count: 2, Last: named("routes").Canonical(), At: 7}
	if lost := restored(t, snapshot(t, c)).LostRollbacks(); lost != want || c.Get(named("gone")).previous() == nil {
		t.Errorf("got the losses %+v, want %+v", lost, want)
	}
}

func TestBackupOfAnEmptyCatalogEmptiesAnother(t *testing.T) {
	c := New()
	publish(t, c, named("a"), "1", 1)
	install, err := c.Restore(strings.NewReader(EmptyBackup))
	if err != nil {
		t.Fatal(err)
	}
	install()
	if c.Get(named("a")) != nil || snapshot(t, c) == "" || c.Snapshot(Digest) != nil {
		t.Errorf("after the restore, the snapshot is %q", snapshot(t, c))
	}
}

func TestShareOfSelectsAnExactNumber(t *testing.T) {
	for _, tt := range []struct{ clients, percent, want int }{{10, 10, 1}, {10, 50, 5}, {4, 10, 1}, {5, 50, 2}, {1, 1, 1}, {4, 100, 4}, {300, 10, 30}} {
		var addresses []string
		for i := range tt.clients {
			addresses = append(addresses, fmt.Sprintf("10.20.%d.%d", i/200, i%200))
		}
		for i := range 200 {
			key := named(fmt.Sprint(i)).Canonical()
			rule := Rule{Percent: tt.percent}.ShareOf(key, append(addresses, addresses[0]))
			selected := 0
			for _, address := range addresses {
				client := &Client{Address: address, GRPC: true}
				if rule.matches(key, client) {
					selected++
				}
			}
			if selected != tt.want {
				t.Fatalf("%s: %d%% of %d clients are %d, want %d", key, tt.percent, tt.clients, selected, tt.want)
			}
		}
	}
}
