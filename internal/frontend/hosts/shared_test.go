package hosts

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// viewOfEntries returns a view with entries of one address. Each word is a cluster and metadata, a letter each.
func viewOfEntries(t *testing.T, words []string, change ...func(*registry.Instance)) *registry.View {
	t.Helper()
	store, key := storeOfEntries(t, words, change...)
	return store.View(key)
}

func storeOfEntries(t *testing.T, words []string, change ...func(*registry.Instance)) (*registry.Store, registry.ServiceKey) {
	t.Helper()
	key := registry.ServiceKey{Namespace: "public", Group: "g", Name: "orders"}
	store := registry.NewStore(registry.DefaultConfig(), naming.Sinks{})
	store.OpenClient("provider")
	batch := []registry.Instance{{IP: "10.0.0.2", Port: 80, Cluster: "A", Weight: 1, Healthy: true, Enabled: true}}
	for _, word := range words {
		entry := batch[0]
		entry.IP = "10.0.0.1"
		entry.Cluster = word[:1]
		entry.Metadata = registry.NewMetadata(map[string]string{"v": word[1:]})
		for _, f := range change {
			f(&entry)
		}
		batch = append(batch, entry)
	}
	if _, err := store.Apply(&registry.Publish{Service: key, Client: "provider", Instances: registry.GroupEntries(batch)}); err != nil {
		t.Fatal(err)
	}
	return store, key
}

// comparedByJava returns the last entry of each address.
func comparedByJava(t *testing.T, array []byte) map[string]string {
	t.Helper()
	var entries []json.RawMessage
	if err := json.Unmarshal(array, &entries); err != nil {
		t.Fatal(err)
	}
	last := map[string]string{}
	for _, entry := range entries {
		var host struct{ IP string }
		if err := json.Unmarshal(entry, &host); err != nil {
			t.Fatal(err)
		}
		last[host.IP] = string(entry)
	}
	return last
}

func TestJavaSeesEachChangeOfASharedAddress(t *testing.T) {
	states := [][]string{{"A1"}, {"A2"}, {"B2"}, {"A1", "A2"}, {"A3", "A2"}, {"A1", "A3", "A2"}, {"A1", "B2"}, {"A2", "B2"}, {"A1", "A2", "B2"}}
	e := naming.NewEncoder(naming.DefaultEncoderBudget, func(registry.ServiceKey) bool { return true })
	for _, f := range []Filter{{MarkShared: true}, {MarkShared: true, HealthyOnly: true}, {MarkShared: true, Clusters: "B,A,C"}} {
		for n, before := range states {
			for m, after := range states {
				first := comparedByJava(t, Select(e, viewOfEntries(t, before), f).Array)
				second := comparedByJava(t, Select(e, viewOfEntries(t, after), f).Array)
				if got, want := !maps.Equal(first, second), n != m; got != want {
					t.Errorf("%+v: from %v to %v, the listener is called: %t, want %t", f, before, after, got, want)
				}
			}
		}
	}
}

// The ID of a client that names the service in its instance is computed from that name.
func TestIDFromTheClientsServiceNameIsMarked(t *testing.T) {
	e := naming.NewEncoder(naming.DefaultEncoderBudget, func(registry.ServiceKey) bool { return true })
	view := viewOfEntries(t, []string{"A1", "A2"}, func(i *registry.Instance) { i.Rare = &registry.Rare{ID: i.ID("orders")} })
	if list := Select(e, view, Filter{MarkShared: true}).Array; !bytes.Contains(list, []byte("#A#orders#")) {
		t.Errorf("Java gets %s, want a checksum in the last ID", list)
	}
}

func TestOtherListsHaveNoMark(t *testing.T) {
	e := naming.NewEncoder(naming.DefaultEncoderBudget, func(registry.ServiceKey) bool { return true })
	ownID := func(i *registry.Instance) { i.Rare = &registry.Rare{ID: "chosen"} }
	for name, view := range map[string]*registry.View{
		"one entry":  viewOfEntries(t, []string{"A1"}),
		"its own ID": viewOfEntries(t, []string{"A1", "A2"}, ownID),
	} {
		if java, other := Select(e, view, Filter{MarkShared: true}).Array, Select(e, view, Filter{}).Array; !bytes.Equal(java, other) {
			t.Errorf("%s: Java gets\n%s\nwant\n%s", name, java, other)
		}
	}
	view := viewOfEntries(t, []string{"A1", "A2"})
	Select(e, view, Filter{MarkShared: true})
	if other := Select(e, view, Filter{}).Array; bytes.Contains(other, []byte("orders#")) {
		t.Errorf("another SDK gets %s, want the plain IDs", other)
	}
}

// listWithOverride returns Java's list of entries, of which those in some clusters have an override. The weight of an entry is
// its metadata.
func listWithOverride(t *testing.T, words []string, clusters string, o registry.Override) []byte {
	t.Helper()
	store, key := storeOfEntries(t, words, func(i *registry.Instance) {
		digit, _ := i.Metadata.Get("v")
		i.Weight = float64(digit[0] - '0')
	})
	set := &registry.SetOverride{Service: key}
	for _, cluster := range clusters {
		target := registry.InstanceKey{IP: "10.0.0.1", Port: 80, Cluster: string(cluster)}
		set.Entries = append(set.Entries, registry.TargetOverride{Target: target, Override: o})
	}
	if _, err := store.Apply(set); err != nil {
		t.Fatal(err)
	}
	e := naming.NewEncoder(naming.DefaultEncoderBudget, func(registry.ServiceKey) bool { return true })
	return Select(e, store.View(key), Filter{MarkShared: true}).Array
}

func someOverrides() map[string]registry.Override {
	return map[string]registry.Override{
		"weight":       {Weight: new(7.0)},
		"new label":    {Extra: new(registry.Metadata(`{"a":"b"}`))},
		"known label":  {Extra: new(registry.Metadata(`{"v":"7"}`))},
		"hidden label": {Hidden: []string{"v"}},
		"timeout":      {Extra: new(registry.Metadata(`{"preserved.heart.beat.timeout":"20000"}`))},
	}
}

func TestOverrideOfAWholeAddressChangesNoID(t *testing.T) {
	id := regexp.MustCompile(`"instanceId":"[^"]+"`)
	for name, o := range someOverrides() {
		for _, words := range [][]string{{"A1", "A2"}, {"A1", "B1"}, {"A1", "A2", "B3"}} {
			before := id.FindAllString(string(listWithOverride(t, words, "", o)), -1)
			after := id.FindAllString(string(listWithOverride(t, words, "AB", o)), -1)
			if len(before) != len(words)+1 || !slices.Equal(before, after) {
				t.Errorf("%s for %v: the IDs %v became %v", name, words, before, after)
			}
		}
	}
}

func TestJavaSeesEachOverrideOfASharedAddress(t *testing.T) {
	for name, o := range someOverrides() {
		// With 7, the last entry has the values of some overrides already.
		for _, words := range [][]string{{"A1", "A2"}, {"A1", "A7"}, {"A1", "B1"}, {"A1", "B7"}} {
			lists := map[string][]byte{} // by their last entry
			for _, clusters := range []string{"", "A", "B", "AB"} {
				list := listWithOverride(t, words, clusters, o)
				last := comparedByJava(t, list)["10.0.0.1"]
				if other, ok := lists[last]; ok && !bytes.Equal(other, list) {
					t.Errorf("%s: Java sees no difference between\n%s\n%s", name, other, list)
				}
				lists[last] = list
			}
		}
	}
}
