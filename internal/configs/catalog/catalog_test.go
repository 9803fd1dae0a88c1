package catalog

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func write(t testing.TB, c *Catalog, at int64, change Change) Outcome {
	t.Helper()
	applied := c.Apply(encode(t, &Write{At: at, Changes: []Change{change}}))
	if applied.Err != nil {
		t.Fatal(applied.Err)
	}
	return applied.Outcomes[0]
}

func publish(t testing.TB, c *Catalog, key Key, content string, at int64) *Version {
	t.Helper()
	return write(t, c, at, Change{Key: key, Content: content}).Version
}

func named(dataID string) Key { return Key{Group: "G", DataID: dataID} }

// The bytes in the log and in snapshots are a data format.
func TestStoredForms(t *testing.T) {
	const command = `{"op":"config/write","body":{"at":5,"author":{"user":"ann","source":"git"},"message":"why","limits":{"versions":100},` +
		`"changes":[{"key":{"namespace":"","group":"G","dataId":"a"},"patch":{"type":"yaml"},"gray":{"percent":5},"ifVersion":0}]},"sizes":[1]}` + "\na"
	const state = `{"catalog":{"format":1,"lastId":2,"keys":1}}
{"config":{"namespace":"public","group":"G","dataId":"a","id":1,"created":5,"source":"git","last":1,"versions":1}}
{"version":{"id":2,"configId":1,"number":1,"at":5,"op":"created","gray":{"percent":5},"type":"yaml","author":{"user":"ann","source":"git"},"message":"why","content":"a"}}
`
	c := New()
	if c.Snapshot(Whole) != nil {
		t.Error("an empty catalog writes a snapshot")
	}
	if applied := c.Apply([]byte(command)); applied.Err != nil || applied.Outcomes[0].Version.MD5.String() != "0cc175b9c0f1b6a831c399e269772661" {
		t.Fatalf("got %+v", applied)
	}
	if got := snapshot(t, c); got != state {
		t.Errorf("snapshot:\n%s", got)
	}
	for _, later := range []string{strings.Replace(command, "write", "later", 1), strings.Replace(command, `"key"`, `"action":"later","key"`, 1)} {
		if !c.Apply([]byte(later)).Unreadable {
			t.Errorf("%s was read", later)
		}
	}
	for cut := range len(state) - 1 {
		if _, err := c.Restore(strings.NewReader(state[:cut])); err == nil {
			t.Fatalf("the first %d bytes of a snapshot were restored", cut)
		}
	}
}

func TestAttributesAndIDs(t *testing.T) {
	c := New()
	k := named("a")
	first := write(t, c, 1, Change{Key: k, Content: "1", DataKey: "key", IfMD5: "0", Patch: Patch{Type: new("yaml"), Tags: new("x"), App: new("shop")}}).Version
	second := write(t, c, 2, Change{Key: k, Content: "2", Patch: Patch{Tags: new("")}}).Version
	if second.Attributes() != (Attributes{Type: "yaml", App: "shop"}) || second.DataKey != "" || second.ConfigID != first.ConfigID {
		t.Errorf("after an update: %+v, %+v", second, second.Attributes())
	}
	if back := write(t, c, 3, Change{Key: k, Action: Rollback}).Version; back.Content != "1" || back.DataKey != "key" {
		t.Errorf("after a rollback: %+v", back)
	}
	deletion := write(t, c, 4, Change{Key: k, Action: Delete}).Version
	again := publish(t, c, k, "3", 5)
	if again.Number != 5 || again.ConfigID == first.ConfigID || again.Attributes() != (Attributes{Type: "text"}) || c.ByID(first.ConfigID).ID != again.ConfigID {
		t.Errorf("after a deletion: %+v", again)
	}
	if config := c.Get(k); config.Before(deletion).Number != 3 || config.Before(again) != nil {
		t.Errorf("wrong predecessors in %+v", config)
	}
}

func TestChoose(t *testing.T) {
	c := New()
	k := named("a")
	publish(t, c, k, "normal", 1)
	for _, rule := range []Rule{{Percent: 100}, {Label: "zone=a"}, {Tag: "t"}, {Addresses: "10.0.0.2, 0:0:0:0:0:0:0:1,"}} {
		write(t, c, 1, Change{Key: k, Content: rule.Name(), Gray: &rule})
	}
	zone := map[string]string{"app_zone": "a"}
	for _, test := range []struct {
		client Client
		want   string
	}{
		{Client{}, "normal"},
		{Client{Address: "10.0.0.20", Tag: "other"}, "normal"},
		{Client{Address: "10.0.0.2", Tag: "t", TagRequired: true}, "beta"},
		{Client{Address: "::1"}, "beta"},
		{Client{Tag: "t", GRPC: true, Labels: zone}, "tag_t"},
		{Client{Tag: "other", TagRequired: true, GRPC: true}, ""},
		{Client{GRPC: true, Labels: zone}, "label_zone=a"},
		{Client{GRPC: true}, "percent"},
	} {
		if got := c.Get(k).Choose(&test.client); (got == nil) != (test.want == "") || got != nil && got.Content != test.want {
			t.Errorf("%+v gets %+v, want %q", test.client, got, test.want)
		}
	}
}

func TestPercentilesAreEven(t *testing.T) {
	var tenths [10]int
	for i := range 5000 {
		tenths[Rule{}.Rank(named("a"), fmt.Sprintf("10.0.%d.%d", i/250, i%250))/(MaxCutoff/10)]++
	}
	if slices.Min(tenths[:]) < 430 || slices.Max(tenths[:]) > 570 {
		t.Errorf("5000 addresses fall into tenths as %v", tenths)
	}
}

func TestPrune(t *testing.T) {
	c := New()
	for i := range int64(30) {
		publish(t, c, named("quiet"), fmt.Sprint(i), i)
		publish(t, c, named("recent"), fmt.Sprint(i), 85+i)
		publish(t, c, named("large"), fmt.Sprint(i, strings.Repeat("x", 10_000)), 200)
	}
	for name, at := range map[string]int64{"gone": 99, "deleted": 100} {
		publish(t, c, named(name), "1", 1)
		write(t, c, at, Change{Key: named(name), Action: Delete})
	}
	check := func(p Prune, want string) {
		t.Helper()
		c.Apply(encode(t, &p))
		var got []string
		for _, config := range c.List("", "") {
			got = append(got, fmt.Sprint(config.Key.DataID, " from ", config.Versions[0].Number))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("after %+v: %v, want %s", p, got, want)
		}
	}
	check(Prune{Before: 100}, "deleted from 1, large from 1, quiet from 20, recent from 16")
	check(Prune{Bytes: 60_000, Legacy: true}, "deleted from 1, large from 26, quiet from 20, recent from 16")
	check(Prune{Bytes: 40_000}, "deleted from 1, large from 27, quiet from 27, recent from 27")
	check(Prune{Versions: 1}, "deleted from 2, large from 29, quiet from 29, recent from 29")
}

func TestIncompleteUploadHasNoEffect(t *testing.T) {
	c := New()
	data := encode(t, &Write{Changes: []Change{{Key: named("a"), Content: "1"}}})
	first := &Part{Upload: "u", MaxStaged: 1000, Data: data[:10]}
	second := &Part{Upload: "u", Index: 1, MaxStaged: 1000, Data: data[10:]}
	for name, commands := range map[string][]Command{
		"a part is missing": {first},
		"discarded":         {first, &Discard{Upload: "u"}, second},
		"no room":           {first, &Part{Upload: "u", Index: 1, MaxStaged: 20, Data: data[10:]}},
	} {
		for _, cmd := range commands {
			c.Apply(encode(t, cmd))
		}
		if applied := c.Apply(encode(t, &Commit{Upload: "u", Parts: 2})); applied.Err == nil || applied.Unreadable || c.Get(named("a")) != nil || len(c.Uploads()) > 0 {
			t.Errorf("%s: %+v", name, applied)
		}
	}
}

func TestEncodedIsSharedAndReleased(t *testing.T) {
	v := publish(t, New(), named("a"), "1", 1)
	calls := 0
	encode := func() []byte { calls++; return make([]byte, 100) }
	kept := v.Encoded("x", encode)
	runtime.GC()
	if again := v.Encoded("x", encode); &again[0] != &kept[0] || len(again) != 100 {
		t.Error("bytes that are in use were encoded again")
	}
	runtime.GC()
	runtime.GC()
	v.Encoded("x", encode)
	if calls != 2 {
		t.Errorf("%d calls; unused bytes should have been released", calls)
	}
}

func TestMemoryOfAConfiguration(t *testing.T) {
	heap := func() uint64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	const count, size = 10_000, 1024
	c := New()
	before := heap()
	for i := range count {
		publish(t, c, Key{"prod", "DEFAULT_GROUP", fmt.Sprint("application-", i, ".yaml")}, strings.Repeat("x", size), 1)
	}
	overhead := (heap()-before)/count - size
	t.Logf("%d bytes besides the content", overhead)
	if overhead > 660 {
		t.Error("want at most 660")
	}
	runtime.KeepAlive(c)
}

// A list by data ID has what a scan of all keys finds, with groups of any size.
func TestListByDataID(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	c := New()
	w := &Write{}
	for range 2 * maxUnsorted {
		key := Key{fmt.Sprint("n", r.IntN(3)), fmt.Sprint(r.IntN(1 + r.IntN(200))), fmt.Sprint(r.IntN(1 + r.IntN(300)))}
		w.Changes = append(w.Changes, Change{Key: key, Content: "x"})
	}
	c.Apply(encode(t, w))
	if len(c.added) > 0 {
		t.Errorf("%d keys are left for the first list to sort", len(c.added))
	}
	all := c.List("", "")
	for _, namespace := range []string{"", "n", "n0", "n2", "z"} {
		for _, dataID := range []string{"!", "0", "17", "250", "99", "z"} {
			want := slices.DeleteFunc(slices.Clone(all), func(c *Config) bool {
				return c.Key.DataID != dataID || namespace != "" && c.Key.Namespace != namespace
			})
			if got := c.List(namespace, dataID); !slices.Equal(got, want) {
				t.Errorf("%q, %q: got %d configurations, want %d", namespace, dataID, len(got), len(want))
			}
		}
	}
}

func BenchmarkRestore(b *testing.B) {
	c := New()
	w := &Write{At: 1.7e12, Author: Author{User: "deploy", From: netip.MustParseAddr("10.0.0.1"), API: "grpc"}}
	for i := range 20_000 {
		w.Changes = append(w.Changes, Change{Key: named(fmt.Sprint("application-", i)), Content: strings.Repeat("shop.orders.pool.timeout=30s\n", 7)})
	}
	c.Apply(encode(b, w))
	text := snapshot(b, c)
	for b.Loop() {
		if _, err := New().Restore(strings.NewReader(text)); err != nil {
			b.Fatal(err)
		}
	}
}

func TestPromoteTakesTheAttributesThatTheReleaseChanged(t *testing.T) {
	c := New()
	k := named("a")
	rule := &Rule{Percent: 10}
	write(t, c, 1, Change{Key: k, Content: "1", Patch: Patch{Type: new("yaml"), Description: new("old"), Tags: new("x"), App: new("shop")}})
	write(t, c, 2, Change{Key: k, Content: "2", Gray: rule, Patch: Patch{Type: new("json"), Tags: new("")}})
	write(t, c, 3, Change{Key: k, Content: "1", Patch: Patch{Description: new("new")}})
	write(t, c, 4, Change{Key: k, Content: "2", Gray: &Rule{Percent: 50}})
	got := write(t, c, 5, Change{Key: k, Action: Promote}).Version.Attributes()
	if want := (Attributes{Type: "json", Description: "new", App: "shop"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
