package modern

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestEphemeral(t *testing.T) {
	persistent := []*registry.Instance{{}}
	ephemeral := []*registry.Instance{{Ephemeral: true}}
	for _, tt := range []struct {
		kind registry.Kind
		list []*registry.Instance
		want bool
	}{
		{registry.KindEphemeral, persistent, true},
		{registry.KindPersistent, ephemeral, false},
		{registry.KindAny, nil, true},
		{registry.KindAny, persistent, false},
		{registry.KindAny, ephemeral, true},
	} {
		view := &registry.View{Info: &registry.ServiceInfo{Kind: tt.kind}, Instances: tt.list}
		if got := Ephemeral(view); got != tt.want {
			t.Errorf("%v with %d: got %v", tt.kind, len(tt.list), got)
		}
	}
}

func TestUsedClusters(t *testing.T) {
	view := &registry.View{Clusters: []*registry.Cluster{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Instances: []*registry.Instance{
		{IP: "1", Cluster: "c"}, {IP: "2", Cluster: "a"}, {IP: "3", Cluster: "c"},
	}}
	var got []string
	for _, c := range UsedClusters(view) {
		text := c.Name + ":"
		for _, i := range c.Instances {
			text += i.IP
		}
		got = append(got, text)
	}
	if all := strings.Join(got, " "); all != "a:2 c:13" {
		t.Errorf("got %s", all)
	}
}

func TestNamespaceTexts(t *testing.T) {
	for _, tt := range []struct {
		id, name string
		want     string // a part of the refusal; empty if there is none
	}{
		{"a_B-9", "Team Ä", ""},
		{strings.Repeat("a", 64), "n", ""},
		{strings.Repeat("a", 65), "n", "mismatch the pattern"},
		{strings.Repeat("a", 129), "n", "too long namespaceId, over 128"},
		{"a.b", "n", "namespaceId [a.b] mismatch the pattern"},
		{"dev", "", "namespaceName [] contains illegal char"},
		{"dev", "a#b", "namespaceName [a#b] contains illegal char"},
		{"dev", strings.Repeat("ä", 129), "namespaceName"},
	} {
		n := registry.Namespace{ID: tt.id, Name: tt.name}
		got := ""
		if fault, ok := errors.AsType[*Fault](refuseNamespace(n, naming.CheckNewNamespace(n))); ok {
			got = fmt.Sprint(fault.Data)
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%q, %q: got %q, want %q", tt.id, tt.name, got, tt.want)
		}
	}
}

func TestAppendText(t *testing.T) {
	b := AppendText([]byte("{"), "a", `"`)
	b = append(AppendText(AppendText(b, "b", "<ü>"), "c", "\xff"), '}')
	if want := `{"a":"\"","b":"<ü>","c":"` + "\ufffd" + `"}`; string(b) != want {
		t.Errorf("got %s, want %s", b, want)
	}
}

// TestMemberPorts checks that the port for Raft is never negative, as it would be for a server
// at port 80.
func TestMemberPorts(t *testing.T) {
	for port, want := range map[int]string{8848: `"raftPort":"7848"`, 80: `"raftPort":"0"`} {
		if got, _ := json.Marshal(DescribeMember(naming.Member{Host: "10.0.0.1", Port: port}, "2.5.1")); !strings.Contains(string(got), want) {
			t.Errorf("port %d: got %s, want %s", port, got, want)
		}
	}
}

func TestAddressIs(t *testing.T) {
	six := "FE80:0::1"
	port := int32(80)
	for _, tt := range []struct {
		name string
		a    Address
		want bool
	}{
		{"any address", Address{}, true},
		{"another spelling", Address{&six, &port}, true},
		{"by port", Address{nil, &port}, true},
		{"another port", Address{&six, new(int32(81))}, false},
		{"another address", Address{new("fe80::2"), nil}, false},
	} {
		if got := tt.a.Is("fe80::1", 80); got != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}

func TestSubscriberAddresses(t *testing.T) {
	addr := netip.MustParseAddrPort("[fe80::1]:54321")
	packets := &registry.Subscriber{SubscriberKey: registry.SubscriberKey{Addr: addr}}
	stream := &registry.Subscriber{SubscriberKey: registry.SubscriberKey{Addr: addr, Client: "c"}}
	if ip, port := SubscriberAddress(packets); ip != "fe80::1" || port != 54321 {
		t.Errorf("got %s, %d", ip, port)
	}
	if ip, port := SubscriberAddress(stream); ip != "fe80::1" || port != 0 {
		t.Errorf("got %s, %d", ip, port)
	}
}

func TestFinite(t *testing.T) {
	for _, f := range []float64{math.NaN(), math.Inf(1), math.Inf(-1)} {
		if got := finite(f); got != 0 {
			t.Errorf("got %v for %v, want 0", got, f)
		}
	}
}
