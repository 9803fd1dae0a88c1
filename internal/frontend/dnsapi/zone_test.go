package dnsapi

import (
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Resolvers that forward the domain to Rollcall check these records.
func TestRecordsOfTheZone(t *testing.T) {
	cfg := config()
	cfg.TTL = 7 * time.Second
	a := loaded(cfg, sample())
	a.self = netip.MustParseAddr("10.0.0.53")
	const server = "ns.rollcall.\t7\tIN\tA\t10.0.0.53"
	for _, tt := range []struct {
		name          string
		qtype         uint16
		answer, extra string
	}{
		{"rollcall", dns.TypeNS, "rollcall.\t7\tIN\tNS\tns.rollcall.", server},
		{"ns.rollcall", dns.TypeA, server, ""},
		{"0a000007.addr.rollcall", dns.TypeA, "0a000007.addr.rollcall.\t7\tIN\tA\t10.0.0.7", ""},
	} {
		reply := ask(a, tt.name, tt.qtype)
		hasExtra := tt.extra == "" || slices.ContainsFunc(reply.Extra, func(rr dns.RR) bool { return rr.String() == tt.extra })
		if !reply.Authoritative || len(reply.Answer) != 1 || reply.Answer[0].String() != tt.answer || !hasExtra || len(reply.Ns) != 0 {
			t.Errorf("%s: got\n%s", tt.name, reply)
		}
	}
	for _, name := range []string{"missing.svc.rollcall", "0a000007.other.rollcall", "other.rollcall"} {
		reply := ask(a, name, dns.TypeA)
		soa := reply.Ns[0].(*dns.SOA) // it says how long resolvers may remember that the name is missing
		if reply.Rcode != dns.RcodeNameError || soa.Hdr.Name != "rollcall." || soa.Ns != "ns.rollcall." || soa.Minttl != 7 {
			t.Errorf("%s: got\n%s", name, reply)
		}
	}
	if got := ask(a, "rollcall", dns.TypeIXFR).Rcode; got != dns.RcodeRefused {
		t.Errorf("a zone transfer is answered with %s", dns.RcodeToString[got])
	}
}

func TestQueryForAnyType(t *testing.T) {
	a := loaded(config(), sample())
	for name, want := range map[string]string{"rollcall": "NS SOA", "com.example.Api.svc.rollcall": "A SRV"} {
		var types []string
		for _, rr := range ask(a, name, dns.TypeANY).Answer {
			types = append(types, dns.TypeToString[rr.Header().Rrtype])
		}
		slices.Sort(types)
		if got := strings.Join(types, " "); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestNamesFollowEvents(t *testing.T) {
	all := sample()
	s := New(config(), all, slog.New(slog.DiscardHandler))
	orders := key("public", "DEFAULT_GROUP", "orders")
	for _, step := range []struct {
		kind  registry.EventKind
		rcode int
	}{
		{registry.ServiceCreated, dns.RcodeSuccess},
		{registry.InstanceRemoved, dns.RcodeSuccess},
		{registry.ServiceRemoved, dns.RcodeNameError},
	} {
		s.Emit(&registry.Event{Kind: step.kind, Service: orders})
		if got := ask(s.answers, "orders.svc.rollcall", dns.TypeA).Rcode; got != step.rcode {
			t.Errorf("after the event %q: got %s", step.kind, dns.RcodeToString[got])
		}
	}
}

// As for clients of 1.x, a service without a healthy instance is answered with all of them.
func TestProtectionApplies(t *testing.T) {
	reply := askFor(web(instance("10.0.0.7", 80, 1, false)), dns.TypeA, 512, client{})
	if len(reply.Answer) != 1 {
		t.Errorf("got\n%s", reply)
	}
}

func TestBoundsOfSettings(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Config)
		valid  bool
	}{
		"no caching":          {func(c *Config) { c.TTL = 0 }, true},
		"a day":               {func(c *Config) { c.TTL = 24 * time.Hour }, true},
		"more than a day":     {func(c *Config) { c.TTL = 24*time.Hour + 1 }, false},
		"the root":            {func(c *Config) { c.Domain = "." }, false},
		"no namespace":        {func(c *Config) { c.Namespaces = nil }, false},
		"no namespace or DNS": {func(c *Config) { c.Namespaces, c.Listen = nil, "" }, true},
	} {
		c := config()
		tt.change(&c)
		if err := c.Validate(); (err == nil) != tt.valid {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
