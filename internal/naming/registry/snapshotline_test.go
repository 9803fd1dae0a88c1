package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"reflect"
	"strings"
	"testing"
)

var plainInstance = Instance{
	IP: "10.0.0.7", Cluster: "DEFAULT", App: "unknown", Metadata: `{"a":"1","b":""}`, Weight: 0.5, Port: 8080,
	Healthy: true, Enabled: true, Ephemeral: true,
}

func lineOf(t testing.TB, key ServiceKey, h *ownership) string {
	t.Helper()
	var b bytes.Buffer
	if err := writeSnapshot(&b, func(l *lineWriter) { l.registration(key, h) }); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func jsonLine(t testing.TB, e *snapshotEntry) string {
	t.Helper()
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(e); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// The fast encoder writes common instances in the same way as encoding/json, and the fast
// decoder can read them.
func TestInstanceLine(t *testing.T) {
	bare := plainInstance
	bare.App = ""
	bare.Metadata = ""
	for name, h := range map[string]*ownership{
		"plain":      {base: &plainInstance, healthy: true},
		"bare":       {base: &bare, kind: OwnerDurable},
		"connection": {base: &plainInstance, kind: OwnerConnection, client: &client{id: "1_10.0.0.1_9"}},
	} {
		want := snapshotEntry{Instance: &instanceEntry{ServiceKey: orders(), Owner: h.owner(), Healthy: h.healthy, Instance: h.base}}
		line := lineOf(t, orders(), h)
		if line != jsonLine(t, &want) {
			t.Errorf("%s: got line\n%swant\n%s", name, line, jsonLine(t, &want))
		}
		got, ok := newEntryReader().instance(line)
		if !ok || !reflect.DeepEqual(got, want.Instance) {
			t.Errorf("%s: decoded as %+v, %t, want %+v", name, got, ok, want.Instance)
		}
	}
}

func newEntryReader() *entryReader { return &entryReader{texts: interner{seed: maphash.MakeSeed()}} }

// Services with equal settings share them in memory. Similar settings are not mixed up.
func TestServiceLines(t *testing.T) {
	info := func(m Metadata) *ServiceInfo { i := blankInfo(KindAny); i.Metadata = m; return i }
	clusters := []*Cluster{NewCluster(DefaultCluster)}
	var want []*serviceEntry
	for n, e := range []*serviceEntry{
		{Info: blankInfo(KindAny), Clusters: clusters, Revision: 1},
		{Info: blankInfo(KindAny), Clusters: clusters, Revision: 2, Kept: true},
		{Info: info(`{"a":"1","revision":"7"}`), Clusters: clusters, Revision: 3},
		{Info: info(`{"a":"1","revision":"8"}`), Clusters: clusters, Revision: 4},
		{Info: info(`{"a":"1","revision":"8"}`), Clusters: clusters, Revision: 5},
		{Info: info(`{"a":"1","revision":"8"}`), Revision: 6},
	} {
		e.ServiceKey = named(fmt.Sprint("s", n))
		want = append(want, e)
	}
	want[5].Name = `escaped "`
	read := newEntryReader()
	var got []*serviceEntry
	for _, e := range want {
		line, err := read.entry(jsonLine(t, &snapshotEntry{Service: e}))
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, line.Service)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("decoded as %s, want %s", marshal(t, got), marshal(t, want))
	}
	for n, shared := range []bool{false, true, false, false, true, false} {
		if n > 0 && (got[n].Info == got[n-1].Info) != shared {
			t.Errorf("service %d shares its settings with the previous one: %t, want %t", n, !shared, shared)
		}
	}
}

// If the fast decoder and encoding/json both accept a line, their results are equal.
func FuzzSnapshotLine(f *testing.F) {
	line := lineOf(f, orders(), &ownership{base: &plainInstance})
	service := jsonLine(f, &snapshotEntry{Service: &serviceEntry{ServiceKey: orders(), Info: blankInfo(KindAny), Revision: 9}})
	for _, seed := range []string{
		line, strings.TrimSpace(line), strings.Replace(line, "10.0.0.7", `\u0041`, 1), strings.Replace(line, "0.5", "5e-1", 1),
		strings.Replace(line, "8080", "4294967296", 1), strings.Replace(line, `"b":""`, `"a":"2"`, 1),
		strings.Replace(line, `,"app"`, ` , "app"`, 1), strings.Replace(line, "true", "null", 1), line + line, "{}\n",
		service, strings.Replace(service, "}}\n", `,"kept":true}}`+"\n", 1), strings.Replace(service, "9", "9,\"kept\":1", 1),
		strings.Replace(service, `,"info"`, `},"service":null,"x":{"info"`, 1),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, line string) {
		read := newEntryReader()
		for range 2 { // the second time, the service equals the previous one
			got, err := read.entry(line)
			var want snapshotEntry
			if err != nil || json.Unmarshal([]byte(line), &want) != nil {
				return
			}
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%q\ngot  %s\nwant %s", line, marshal(t, got), marshal(t, want))
			}
		}
	})
}
