package dnsapi

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// web returns answers for the one service web.
func web(list ...*registry.Instance) *answers {
	return loaded(config(), services{key("public", registry.DefaultGroup, "web"): list})
}

func numbered(count int) (list []*registry.Instance) {
	for n := range count {
		list = append(list, instance(fmt.Sprintf("10.0.%d.%d", n/250, n%250+1), 80, 1, true))
	}
	return list
}

// askFor asks for web. A size of 0 means a query without EDNS.
func askFor(a *answers, qtype, size uint16, from client) *dns.Msg {
	query := new(dns.Msg).SetQuestion("web.svc.rollcall.", qtype)
	if size > 0 {
		query.SetEdns0(size, false)
	}
	return a.to(query, from)
}

func sorted(records []dns.RR) (texts []string) {
	for _, rr := range records {
		texts = append(texts, rr.String())
	}
	slices.Sort(texts)
	return texts
}

func TestAnswerSizes(t *testing.T) {
	for _, tt := range []struct {
		instances       int
		qtype, edns     uint16
		tcp             bool
		size            int
		truncated       bool
		records, extras int // extras include OPT
	}{
		{500, dns.TypeA, 0, false, 512, true, 29, 0},
		{500, dns.TypeA, 100, false, 512, true, 29, 1},
		{500, dns.TypeA, 8192, false, 8192, false, 500, 1},
		{500, dns.TypeA, 0, true, 65535, false, 500, 0},
		{40, dns.TypeSRV, 8192, false, 8192, false, 40, 41},
		{25, dns.TypeSRV, 1232, false, 1232, false, 25, 1}, // only the addresses do not fit
		{40, dns.TypeSRV, 1232, false, 1232, true, 28, 1},
		{1000, dns.TypeSRV, 0, true, 65535, false, 1000, 1000},
		{5000, dns.TypeSRV, 0, true, 65535, false, 1559, 0},
		{5000, dns.TypeA, 65535, false, maxUDP, true, 4091, 1},
	} {
		reply := askFor(web(numbered(tt.instances)...), tt.qtype, tt.edns, client{overTCP: tt.tcp})
		packed, err := reply.Pack()
		if err != nil || len(packed) > tt.size || reply.Truncated != tt.truncated || len(reply.Answer) != tt.records || len(reply.Extra) != tt.extras {
			t.Errorf("%+v: %d bytes, truncated %v, %d records, %d extras, %v", tt, len(packed), reply.Truncated, len(reply.Answer), len(reply.Extra), err)
		}
	}
}

func TestTruncatedAnswerIsStableForAClient(t *testing.T) {
	a := web(numbered(100)...)
	one := client{addr: netip.MustParseAddr("10.1.0.1")}
	other := client{addr: netip.MustParseAddr("10.1.0.2")}
	for _, qtype := range []uint16{dns.TypeA, dns.TypeSRV} {
		first := askFor(a, qtype, 1232, one).Answer
		again := askFor(a, qtype, 1232, one).Answer
		if !slices.Equal(sorted(first), sorted(again)) {
			t.Errorf("a client got other instances the second time:\n%v\n%v", first, again)
		}
		if fmt.Sprint(first) == fmt.Sprint(again) {
			t.Errorf("the order is the same twice: %v", first)
		}
		if slices.Equal(sorted(first), sorted(askFor(a, qtype, 1232, other).Answer)) {
			t.Errorf("two clients got the same instances: %v", first)
		}
	}
}

func TestRareFamilyIsAlwaysAnswered(t *testing.T) {
	a := web(append(numbered(200), instance("2001:db8::7", 80, 1, true))...)
	for n := range 50 {
		reply := askFor(a, dns.TypeAAAA, 0, client{addr: netip.AddrFrom4([4]byte{10, 1, 0, byte(n)})})
		if len(reply.Answer) != 1 || reply.Truncated {
			t.Fatalf("got %v, want the one IPv6 address", reply)
		}
	}
}

func TestWeightsKeepTheirRatio(t *testing.T) {
	for _, tt := range []struct {
		weights []float64
		want    []uint16
	}{
		{[]float64{0.001, 0.29, 1, 655}, []uint16{1, 29, 100, 65500}},
		{[]float64{1, 1000, 10000}, []uint16{7, 6554, 65535}},
	} {
		list := numbered(len(tt.weights))
		for n, w := range tt.weights {
			list[n].Weight = w
		}
		var got []uint16
		for _, rr := range askFor(web(list...), dns.TypeSRV, 0, client{}).Answer {
			got = append(got, rr.(*dns.SRV).Weight)
		}
		slices.Sort(got)
		if !slices.Equal(got, tt.want) {
			t.Errorf("%v: got %v, want %v", tt.weights, got, tt.want)
		}
	}
}

func TestHostNames(t *testing.T) {
	named := instance("db.example.com", 80, 1, true)
	numeric := instance("10.0.0.7", 80, 1, true)
	const alias = "[web.svc.rollcall.\t0\tIN\tCNAME\tdb.example.com.]"
	for _, tt := range []struct {
		a     *answers
		qtype uint16
		want  string
	}{
		{web(named), dns.TypeA, alias},
		{web(named), dns.TypeAAAA, alias},
		{web(named), dns.TypeCNAME, alias},
		{web(named, named), dns.TypeSRV, "[web.svc.rollcall.\t2\tIN\tSRV\t1 100 80 db.example.com.]"},
		{web(named, numeric), dns.TypeA, "[web.svc.rollcall.\t2\tIN\tA\t10.0.0.7]"},
		{web(named, numeric), dns.TypeAAAA, "[]"},
	} {
		if got := fmt.Sprint(askFor(tt.a, tt.qtype, 0, client{}).Answer); got != tt.want {
			t.Errorf("%s: got %s, want %s", dns.TypeToString[tt.qtype], got, tt.want)
		}
	}
}

func TestInstancesOnOneHost(t *testing.T) {
	a := web(instance("10.0.0.7", 81, 1, true), instance("10.0.0.7", 82, 1, true), instance("10.0.0.7", 83, 1, true))
	if reply := askFor(a, dns.TypeSRV, 0, client{}); len(reply.Answer) != 3 || len(reply.Extra) != 3 {
		t.Errorf("got %v, want three SRV records, each with an address", reply)
	}
	if reply := askFor(a, dns.TypeA, 0, client{}); len(reply.Answer) != 1 {
		t.Errorf("got %v, want one address", reply)
	}
}
