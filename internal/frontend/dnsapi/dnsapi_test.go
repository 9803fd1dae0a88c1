package dnsapi

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"go.uber.org/goleak"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// services is a registry in memory.
type services map[registry.ServiceKey][]*registry.Instance

func (s services) Lookup(key registry.ServiceKey, q registry.Query) (*registry.View, registry.Selection, error) {
	list, ok := s[key]
	if !ok {
		return nil, registry.Selection{}, nil
	}
	if key.Name == "disabled" {
		return &registry.View{}, registry.Selection{}, errors.New("the service is disabled")
	}
	view := &registry.View{Instances: list, Info: &registry.ServiceInfo{}}
	return view, registry.Select(view, q), nil
}

func (s services) Services(namespace string) (keys []registry.ServiceKey) {
	for key := range s {
		if key.Namespace == namespace {
			keys = append(keys, key)
		}
	}
	return keys
}

func instance(ip string, port int32, weight float64, healthy bool) *registry.Instance {
	return &registry.Instance{IP: ip, Port: port, Weight: weight, Healthy: healthy, Enabled: true, Cluster: "DEFAULT", Ephemeral: true}
}

func key(namespace, group, name string) registry.ServiceKey {
	return registry.ServiceKey{Namespace: namespace, Group: group, Name: name}
}

func sample() services {
	return services{
		key("public", "DEFAULT_GROUP", "orders"): {
			instance("10.0.0.7", 8080, 1, true), instance("10.0.0.8", 8081, 0.5, true), instance("2001:db8::7", 8080, 1, true),
			instance("10.0.0.9", 8080, 1, false), instance("10.0.0.10", 8080, 0, true),
		},
		key("public", "DEFAULT_GROUP", "com.example.Api"): {instance("10.0.0.7", 1, 1, true)},
		key("public", "billing", "stock"):                 {instance("db.example.com", 5432, 1, true)},
		key("dev", "g", "orders"):                         {instance("10.1.0.7", 8080, 1, true)},
		key("secret", "DEFAULT_GROUP", "orders"):          {instance("10.9.0.7", 8080, 1, true)},
		key("public", "DEFAULT_GROUP", "empty"):           {},
		key("public", "DEFAULT_GROUP", "disabled"):        {instance("10.0.0.7", 1, 1, true)},
	}
}

func config() Config {
	cfg := DefaultConfig()
	cfg.Listen = "127.0.0.1:0"
	cfg.Namespaces = []string{"public", "dev"}
	return cfg
}

func loaded(cfg Config, r Registry) *answers {
	a := newAnswers(cfg, r)
	a.index.load(r)
	return a
}

func ask(a *answers, name string, qtype uint16) *dns.Msg {
	query := new(dns.Msg)
	query.SetQuestion(dns.Fqdn(name), qtype)
	query.SetEdns0(4096, false)
	return a.to(query, client{})
}

func TestAnswers(t *testing.T) {
	a := loaded(config(), sample())
	tests := []struct {
		name  string
		qtype uint16
		code  int
		want  []string // substrings of the records; as many as there are
	}{
		{"orders.svc.rollcall", dns.TypeA, dns.RcodeSuccess, []string{"A\t10.0.0.7", "A\t10.0.0.8"}},
		{"OrDeRs.SVC.Rollcall", dns.TypeA, dns.RcodeSuccess, []string{"A\t10.0.0.7", "A\t10.0.0.8"}},
		{"orders.svc.rollcall", dns.TypeAAAA, dns.RcodeSuccess, []string{"AAAA\t2001:db8::7"}},
		{"orders.svc.rollcall", dns.TypeSRV, dns.RcodeSuccess, []string{
			"SRV\t1 100 8080 0a000007.addr.rollcall.", "SRV\t1 50 8081 0a000008.addr.rollcall.",
			"SRV\t1 100 8080 20010db8000000000000000000000007.addr.rollcall.",
		}},
		{"orders.svc.rollcall", dns.TypeTXT, dns.RcodeSuccess, nil},
		{"com.example.Api.svc.rollcall", dns.TypeA, dns.RcodeSuccess, []string{"10.0.0.7"}},
		{"stock.billing.group.svc.rollcall", dns.TypeSRV, dns.RcodeSuccess, []string{"SRV\t1 100 5432 db.example.com."}},
		{"stock.billing.group.svc.rollcall", dns.TypeA, dns.RcodeSuccess, []string{"CNAME\tdb.example.com."}},
		{"orders.g.group.dev.namespace.svc.rollcall", dns.TypeA, dns.RcodeSuccess, []string{"10.1.0.7"}},
		{"0a000007.addr.rollcall", dns.TypeA, dns.RcodeSuccess, []string{"10.0.0.7"}},
		{"0a000007.addr.rollcall", dns.TypeAAAA, dns.RcodeSuccess, nil},
		{"empty.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"rollcall", dns.TypeSOA, dns.RcodeSuccess, []string{"SOA"}},
		{"rollcall", dns.TypeNS, dns.RcodeSuccess, []string{"NS\tns.rollcall."}},
		{"ns.rollcall", dns.TypeTXT, dns.RcodeSuccess, nil},
		{"rollcall", dns.TypeAXFR, dns.RcodeRefused, nil},
		{"rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		// A parent of other names exists, but has no records.
		{"svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"addr.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"group.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"billing.group.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"group.dev.namespace.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"api.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"example.Api.svc.rollcall", dns.TypeA, dns.RcodeSuccess, nil},
		{"missing.svc.rollcall", dns.TypeA, dns.RcodeNameError, nil},
		{"disabled.svc.rollcall", dns.TypeA, dns.RcodeNameError, nil},
		{"orders.secret.namespace.svc.rollcall", dns.TypeA, dns.RcodeNameError, nil},
		{"zz.addr.rollcall", dns.TypeA, dns.RcodeNameError, nil},
		{"example.svc.rollcall", dns.TypeA, dns.RcodeNameError, nil},
		{"example.com", dns.TypeA, dns.RcodeRefused, nil},
		{"orders.svc.notrollcall", dns.TypeA, dns.RcodeRefused, nil},
	}
	for _, tt := range tests {
		reply := ask(a, tt.name, tt.qtype)
		var records []string
		for _, rr := range reply.Answer {
			records = append(records, rr.String())
		}
		all := strings.Join(records, "\n")
		if reply.Rcode != tt.code || len(records) != len(tt.want) {
			t.Errorf("%s %s: %s, %d records, want %s and %d:\n%s", tt.name, dns.TypeToString[tt.qtype],
				dns.RcodeToString[reply.Rcode], len(records), dns.RcodeToString[tt.code], len(tt.want), all)
		}
		for _, want := range tt.want {
			if !strings.Contains(all, want) {
				t.Errorf("%s %s: no %q in:\n%s", tt.name, dns.TypeToString[tt.qtype], want, all)
			}
		}
		if len(records) == 0 && tt.code != dns.RcodeRefused && len(reply.Ns) != 1 {
			t.Errorf("%s: %d SOA records, want 1, so that resolvers remember the absence", tt.name, len(reply.Ns))
		}
	}
}

// TestInvalidHostName checks that one instance whose address is not a valid domain name does not
// prevent the answer for the others.
func TestInvalidHostName(t *testing.T) {
	for _, name := range []string{"a..b", ".", strings.Repeat("x", 64) + ".example.com", `a\`} {
		a := loaded(config(), services{
			key("public", "DEFAULT_GROUP", "orders"): {instance(name, 80, 1, true), instance("10.0.0.7", 80, 1, true)},
		})
		reply := ask(a, "orders.svc.rollcall", dns.TypeSRV)
		if _, err := reply.Pack(); err != nil || len(reply.Answer) != 1 {
			t.Errorf("%q: %d records, %v, want only that of the valid instance", name, len(reply.Answer), err)
		}
	}
}

func TestEDNS(t *testing.T) {
	a := loaded(config(), sample())
	query := new(dns.Msg).SetQuestion("orders.svc.rollcall.", dns.TypeA).SetEdns0(4096, true)
	if reply := a.to(query, client{}); !reply.IsEdns0().Do() || len(reply.Answer) != 2 {
		t.Errorf("got %v, want an answer with the DO bit", reply)
	}
	query.IsEdns0().SetVersion(1)
	packed, err := a.to(query, client{}).Pack()
	var reply dns.Msg
	if err := errors.Join(err, reply.Unpack(packed)); err != nil || reply.Rcode != dns.RcodeBadVers || reply.IsEdns0().Version() != 0 || len(reply.Answer) > 0 {
		t.Errorf("got %v, %v, want BADVERS with version 0", &reply, err)
	}
}

func TestOddQueries(t *testing.T) {
	a := loaded(config(), sample())
	for name, tt := range map[string]struct {
		query dns.Msg
		code  int
	}{
		"no question":     {dns.Msg{}, dns.RcodeFormatError},
		"two questions":   {dns.Msg{Question: make([]dns.Question, 2)}, dns.RcodeFormatError},
		"class CH":        {dns.Msg{Question: []dns.Question{{Name: "rollcall.", Qtype: dns.TypeSOA, Qclass: dns.ClassCHAOS}}}, dns.RcodeRefused},
		"two OPT records": {*new(dns.Msg).SetQuestion("rollcall.", dns.TypeSOA).SetEdns0(512, false).SetEdns0(512, false), dns.RcodeFormatError},
		"an update":       {dns.Msg{MsgHdr: dns.MsgHdr{Opcode: dns.OpcodeUpdate}}, dns.RcodeNotImplemented},
	} {
		if reply := a.to(&tt.query, client{}); reply.Rcode != tt.code {
			t.Errorf("%s: %s, want %s", name, dns.RcodeToString[reply.Rcode], dns.RcodeToString[tt.code])
		}
	}
}

// running starts a server that stops with the test.
func running(t *testing.T, r Registry) *Server {
	t.Helper()
	s := New(config(), r, slog.New(slog.DiscardHandler))
	if err := s.Listen(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return s
}

// answered asks a server for the instances of orders until it answers, since UDP packets can
// be lost.
func answered(t *testing.T, s *Server, network string) {
	t.Helper()
	client := dns.Client{Net: network, Timeout: time.Second}
	query := new(dns.Msg)
	query.SetQuestion("orders.svc.rollcall.", dns.TypeSRV)
	query.SetEdns0(maxQuery, false)
	// A query may be as large as answers announce.
	query.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_PADDING{Padding: make([]byte, maxQuery-query.Len()-4)}}
	var reply *dns.Msg
	waittest.Until(t, "an answer over "+network, func() bool {
		var err error
		reply, _, err = client.ExchangeContext(t.Context(), query, s.Addr().String())
		return err == nil
	})
	if len(reply.Answer) != 3 || len(reply.Extra) != 4 { // addresses and EDNS
		t.Errorf("%s: %v", network, reply)
	}
}

// TestServer asks a real server over UDP and TCP.
func TestServer(t *testing.T) {
	s := running(t, sample())
	for _, network := range []string{"udp", "tcp"} {
		answered(t, s, network)
	}
}

// TestMalformedQueries sends damaged queries and large packets. The server must still answer
// valid queries.
func TestMalformedQueries(t *testing.T) {
	s := running(t, sample())
	query := new(dns.Msg)
	query.SetQuestion("orders.svc.rollcall.", dns.TypeSRV)
	query.SetEdns0(maxQuery, false)
	good, err := query.Pack()
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for _, network := range []string{"udp", "tcp"} {
		for n := range 200 {
			packet := slices.Clone(good)
			for range 1 + n%8 {
				packet[random.IntN(len(packet))] = byte(random.Uint32())
			}
			switch n % 10 {
			case 0:
				packet = packet[:random.IntN(len(packet))]
			case 1:
				packet = append(packet, make([]byte, 8000)...)
			}
			if network == "tcp" { // the length comes first, and is sometimes wrong
				packet = append([]byte{0, byte(len(packet) + n%3)}, packet...)
			}
			conn, err := net.Dial(network, s.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Write(packet); err != nil {
				t.Fatal(err)
			}
			conn.Close()
		}
		answered(t, s, network)
	}
}

// slow is a registry whose answers wait until it is released.
type slow struct {
	services
	asked   chan struct{}
	release chan struct{}
}

func (s slow) Lookup(key registry.ServiceKey, q registry.Query) (*registry.View, registry.Selection, error) {
	select {
	case s.asked <- struct{}{}:
	default:
	}
	<-s.release
	return s.services.Lookup(key, q)
}

// TestManyQueries sends more queries than are answered at once. The rest is dropped, and the
// server answers again afterwards.
func TestManyQueries(t *testing.T) {
	r := slow{sample(), make(chan struct{}, maxQueries), make(chan struct{})}
	s := running(t, r)
	query := new(dns.Msg)
	query.SetQuestion("orders.svc.rollcall.", dns.TypeA)
	packet, err := query.Pack()
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("udp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for sent := 0; len(r.asked) < maxQueries && sent < 10_000_000; sent++ {
		if _, err := conn.Write(packet); err != nil {
			t.Fatal(err)
		}
	}
	for range 1000 { // dropped, or the server would hold a goroutine for each
		if _, err := conn.Write(packet); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(s.busy); n != maxQueries {
		t.Errorf("%d queries are under way, want %d", n, maxQueries)
	}
	close(r.release)
	answered(t, s, "udp")
}

// BenchmarkQueries asks a server over UDP, as resolvers do.
func BenchmarkQueries(b *testing.B) {
	s := New(config(), sample(), slog.New(slog.DiscardHandler))
	if err := s.Listen(b.Context()); err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithCancel(b.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			b.Error(err)
		}
	}()
	b.ReportAllocs()
	b.SetParallelism(8)
	b.RunParallel(func(pb *testing.PB) {
		client := dns.Client{Timeout: time.Second}
		conn, err := client.Dial(s.Addr().String())
		if err != nil {
			b.Error(err)
			return
		}
		defer conn.Close()
		query := new(dns.Msg)
		query.SetQuestion("orders.svc.rollcall.", dns.TypeSRV)
		for pb.Next() {
			if _, _, err := client.ExchangeWithConn(query, conn); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

func TestConfig(t *testing.T) {
	bad := Config{Listen: "8600", Domain: "..", TTL: -1, Namespaces: []string{""}}
	err := bad.Validate()
	for _, want := range []string{"dns.listen", "dns.domain", "dns.ttl", "dns.namespaces"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want it to name %s", err, want)
		}
	}
	for _, list := range []string{"public prod", "public;prod", "public；prod"} {
		bad = DefaultConfig()
		bad.Namespaces = []string{list}
		if err := bad.Validate(); err == nil || !strings.Contains(err.Error(), "commas") {
			t.Errorf("%q: got %v, want advice", list, err)
		}
	}
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
}

func FuzzAnswer(f *testing.F) {
	a := loaded(config(), sample())
	query := new(dns.Msg)
	query.SetQuestion("orders.svc.rollcall.", dns.TypeSRV)
	packed, err := query.Pack()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(packed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var query dns.Msg
		if query.Unpack(data) != nil {
			return
		}
		if _, err := a.to(&query, client{}).Pack(); err != nil && len(query.Question) == 1 {
			t.Errorf("the answer to %v cannot be sent: %v", &query, err)
		}
	})
}
