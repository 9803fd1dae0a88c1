package render

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func TestNextNames(t *testing.T) {
	var last names
	now := time.Unix(1e9, 0)
	for i, step := range []struct {
		after             time.Duration
		live, want, twins string
		isFrozen          bool
	}{
		{0, "", "", "", false},
		{0, "B a b", "B a", "b", false},
		{0, "A B a", "B a", "A", false}, // the one that has the route keeps it
		{0, "A B", "B a", "A", false},
		{retirement - time.Second, "B a", "B a", "", false},
		{time.Hour, "B", "B a", "", false}, // its time begins anew
		{retirement - time.Second, "B", "B a", "", false},
		{time.Second, "A B", "A B", "", false},
		{0, "", "A B", "", false},
		{retirement, "", "A B", "", true},
		{time.Hour, "", "A B", "", true},
		{0, "c", "c", "", false},
	} {
		now = now.Add(step.after)
		next, twins, isFrozen := nextNames(last, strings.Fields(step.live), now)
		if got := strings.Join(slices.Sorted(maps.Keys(next)), " "); got != step.want || strings.Join(twins, " ") != step.twins || isFrozen != step.isFrozen {
			t.Fatalf("step %d: got %q, %q, %t, want %+v", i, got, twins, isFrozen, step)
		}
		last = next
	}
}

func sampleMemory() []byte {
	in := rollcall.NewInstance("2001:db8::1", 80)
	in.Metadata = map[string]string{"path": "/a", "odd": "a b", "password": "hunter2"}
	list, _ := selectInstances(snapshotOf(in), false, nil)
	m := memory{lists: map[rollcall.Service]lists{{Name: "a\nb"}: {"call": list}}, names: map[string]names{"call": {"a": time.Unix(1e9, 0).UTC(), "b": {}}}}
	return m.encode("sum", map[string]bool{"path": true, "odd": true})
}

func TestMemoryOutlastsARestart(t *testing.T) {
	data := sampleMemory()
	for line := range strings.Lines(string(data)) {
		if !strings.HasPrefix(line, "# ") || strings.Contains(line, "hunter2") {
			t.Errorf("%q is no comment, or has metadata that the template does not use", line)
		}
	}
	m, sum, err := decodeMemory(data)
	if err != nil || sum != "sum" || !reflect.DeepEqual(m.names["call"], names{"a": time.Unix(1e9, 0).UTC(), "b": {}}) {
		t.Fatalf("got %+v, %q, %v", m, sum, err)
	}
	in := m.lists[rollcall.Service{Name: "a\nb"}]["call"][0]
	if in.Address != "[2001:db8::1]:80" || in.Weight != 100 || in.Meta("path", "/") != "/a" {
		t.Errorf("got %+v", in)
	}
}

func FuzzDecodeMemory(f *testing.F) {
	f.Add(sampleMemory())
	f.Add([]byte(`# {"call":"c","names":{"a; b":"0001-01-01T00:00:00Z"},"instances":[{"ip":"a;b"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, _, _ := decodeMemory(data)
		var texts []string
		for _, list := range m.names {
			texts = slices.AppendSeq(texts, maps.Keys(list))
		}
		for _, calls := range m.lists {
			for _, in := range slices.Concat(slices.Collect(maps.Values(calls))...) {
				texts = append(texts, in.Address)
			}
		}
		if strings.ContainsAny(strings.Join(texts, ""), " ;{}#\n") {
			t.Errorf("got %q", texts)
		}
	})
}
