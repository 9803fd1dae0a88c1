package generations

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// The tests in this file are based on public bug reports about pushes. They compare subscribers
// over gRPC and UDP.

// state is the state of a service in a push.
type state struct {
	LastRefTime int64
	Hosts       []struct {
		IP      string
		Port    int
		Weight  float64
		Healthy bool
	}
	ReachProtectionThreshold bool
}

// hosts returns the hosts as text, in their order.
func (s *state) hosts() string {
	hosts := make([]string, 0, len(s.Hosts))
	for _, h := range s.Hosts {
		hosts = append(hosts, fmt.Sprintf("%s:%d weight %v healthy %v", h.IP, h.Port, h.Weight, h.Healthy))
	}
	return fmt.Sprint(hosts)
}

// listener collects the states that a subscriber receives.
type listener struct {
	name   string        // for error messages
	news   chan struct{} // capacity 1; signals a new state
	mu     sync.Mutex
	states []state
}

func newListener(name string) *listener { return &listener{name: name, news: make(chan struct{}, 1)} }

func (l *listener) add(s state) {
	l.mu.Lock()
	l.states = append(l.states, s)
	l.mu.Unlock()
	select {
	case l.news <- struct{}{}:
	default:
	}
}

func (l *listener) seen() []state {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.states)
}

// awaits waits until the latest state has these hosts.
func (l *listener) awaits(t *testing.T, want string) {
	t.Helper()
	patience := time.After(grpctest.Patience)
	for seen := l.seen(); len(seen) == 0 || seen[len(seen)-1].hosts() != want; seen = l.seen() {
		select {
		case <-l.news:
		case <-patience:
			t.Fatalf("%s received %+v, want %s", l.name, seen, want)
		}
	}
}

// subscribeGRPC subscribes to a service on a new connection, and acknowledges the pushes.
func subscribeGRPC(t *testing.T, address, service string) *listener {
	t.Helper()
	l := newListener("the gRPC subscriber")
	c := grpctest.Dial(t, address)
	stream := setUp(t, c)
	c.Call(t, "SubscribeServiceRequest", fmt.Sprintf(`{"namespace":"public","serviceName":%q,"groupName":"g","subscribe":true,"clusters":""}`, service))
	var reading sync.WaitGroup
	reading.Go(func() {
		for f := range stream.Frames() {
			if f.Err != nil {
				return
			}
			var push struct {
				RequestID   string
				ServiceInfo state
			}
			if err := json.Unmarshal(f.Body, &push); err != nil {
				t.Errorf("%s: %v", f.Body, err)
			}
			l.add(push.ServiceInfo)
			stream.Say(t, "NotifySubscriberResponse", fmt.Sprintf(`{"resultCode":200,"errorCode":0,"requestId":%q}`, push.RequestID))
		}
	})
	t.Cleanup(func() { c.Close(); reading.Wait() })
	return l
}

// setUp opens the stream of a connection like a client of 2.x.
func setUp(t *testing.T, c *grpctest.Client) *grpctest.Stream {
	t.Helper()
	stream := c.Open(t)
	stream.Say(t, "ConnectionSetupRequest", `{"clientVersion":"Nacos-Java-Client:v2.5.1","tenant":"","labels":{"module":"naming"},"abilityTable":{}}`)
	stream.Expect(t, "SetupAckRequest")
	return stream
}

// subscribeUDP subscribes a socket on loopback like a Java client of 1.x.
func (s *rig) subscribeUDP(t *testing.T, service string) *listener {
	t.Helper()
	l := newListener("the UDP subscriber")
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() { l.read(t, socket) })
	t.Cleanup(func() { _ = socket.Close(); reading.Wait() })
	params := query("serviceName="+service, "groupName=g", "clientIP=127.0.0.1", fmt.Sprint("udpPort=", socket.LocalAddr().(*net.UDPAddr).Port))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.url+"/v1/ns/instance/list?"+params.Encode(), http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("User-Agent", "Nacos-Java-Client:v1.4.2")
	resp, err := s.client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	return l
}

// read receives and acknowledges pushes until the socket is closed.
func (l *listener) read(t *testing.T, socket net.PacketConn) {
	buf := make([]byte, 64<<10)
	for {
		n, from, err := socket.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		packet := struct {
			Data        string
			LastRefTime int64
		}{}
		if err == nil {
			err = json.Unmarshal(plain(buf[:n]), &packet)
		}
		var s state
		if err == nil {
			err = json.Unmarshal([]byte(packet.Data), &s)
		}
		if err != nil {
			t.Error(err)
			return
		}
		l.add(s)
		_, _ = fmt.Fprintf(packetTo{socket, from}, `{"type":"push-ack","lastRefTime":"%d","data":""}`, packet.LastRefTime)
	}
}

// packetTo is an io.Writer that sends datagrams to one address.
type packetTo struct {
	socket net.PacketConn
	to     net.Addr
}

func (p packetTo) Write(b []byte) (int, error) { return p.socket.WriteTo(b, p.to) }

// plain decompresses a packet if it is compressed.
func plain(packet []byte) []byte {
	z, err := gzip.NewReader(bytes.NewReader(packet))
	if err != nil {
		return packet
	}
	b, err := io.ReadAll(z)
	if err != nil {
		return packet
	}
	return b
}

// TestEachSubscriberSeesEachState checks that all subscribers receive each change, including the
// empty list, and that lastRefTime grows with each change.
func TestEachSubscriberSeesEachState(t *testing.T) {
	t.Parallel()
	running := servertest.New(t)
	s := connect(t, running)
	var all []*listener
	for range 4 {
		all = append(all, subscribeGRPC(t, running.Addr(), "seen"), s.subscribeUDP(t, "seen"))
	}
	for n := range 12 {
		want := "[]"
		if n%4 == 3 {
			s.http(t, "DELETE", "/v1/ns/instance", query(base("seen")...))
		} else {
			s.http(t, "POST", "/v1/ns/instance", query(base("seen", fmt.Sprint("weight=", n+1))...))
			want = fmt.Sprintf("[10.0.0.1:80 weight %d healthy true]", n+1)
		}
		for _, l := range all {
			l.awaits(t, want)
		}
	}
	for _, l := range all {
		latest := state{}
		for _, one := range l.seen() {
			if one.LastRefTime < latest.LastRefTime || one.LastRefTime == latest.LastRefTime && one.hosts() != latest.hosts() {
				t.Errorf("%s received %s with lastRefTime %d after %s with %d", l.name, one.hosts(), one.LastRefTime, latest.hosts(), latest.LastRefTime)
			}
			latest = one
		}
	}
}

// TestThresholdInPushes checks that the protect threshold has the same effect on pushes and on
// queries: all instances are shown as healthy.
func TestThresholdInPushes(t *testing.T) {
	t.Parallel()
	running := servertest.New(t)
	s := connect(t, running)
	s.http(t, "POST", "/v1/ns/service", query("serviceName=sick", "groupName=g", "protectThreshold=0.6"))
	over := subscribeGRPC(t, running.Addr(), "sick")
	datagrams := s.subscribeUDP(t, "sick")
	for port, want := range []string{
		"[10.0.0.1:1 weight 1 healthy true]",
		"[10.0.0.1:1 weight 1 healthy true 10.0.0.1:2 weight 1 healthy true]", // 1 of 2 is protected
	} {
		s.http(t, "POST", "/v1/ns/instance", query("serviceName=sick", "groupName=g", "ip=10.0.0.1",
			fmt.Sprint("port=", port+1), fmt.Sprint("healthy=", port == 0)))
		over.awaits(t, want)
		datagrams.awaits(t, want)
	}
	pushed := over.seen()
	if !pushed[len(pushed)-1].ReachProtectionThreshold {
		t.Error("reachProtectionThreshold of the push is false, want true")
	}
	var polled struct{ Data state }
	answer := s.http(t, "GET", "/v2/ns/instance/list", query("serviceName=sick", "groupName=g"))
	if err := json.Unmarshal([]byte(answer), &polled); err != nil || polled.Data.hosts() != pushed[len(pushed)-1].hosts() || !polled.Data.ReachProtectionThreshold {
		t.Errorf("the answer to a query is %s (%v), the push %s", answer, err, pushed[len(pushed)-1].hosts())
	}
}

// TestConnectionOverIPv6 checks gRPC connections over IPv6: an instance needs no heartbeats, the
// subscriber receives pushes and is listed with its address, and both are removed when their
// connections end.
func TestConnectionOverIPv6(t *testing.T) {
	t.Parallel()
	if probe, err := net.Listen("tcp", "[::1]:0"); err != nil {
		t.Skipf("no IPv6 loopback: %v", err)
	} else {
		_ = probe.Close()
	}
	running := servertest.New(t, func(c *server.Config) { c.Listen = append(c.Listen, "[::1]:0") })
	s := connect(t, running)
	address := running.Addrs().HTTP[1].String()
	l := subscribeGRPC(t, address, "six")

	c := grpctest.Dial(t, address)
	setUp(t, c)
	const times = `"metadata":{"preserved.heart.beat.interval":"100","preserved.heart.beat.timeout":"1000","preserved.ip.delete.timeout":"1500"}`
	c.Call(t, "InstanceRequest", `{"namespace":"public","serviceName":"six","groupName":"g","type":"registerInstance",`+
		`"instance":{"ip":"10.0.0.1","port":80,"weight":1,"healthy":true,"enabled":true,"ephemeral":true,`+times+`}}`)
	l.awaits(t, "[10.0.0.1:80 weight 1 healthy true]")
	// an HTTP instance with the same timeouts and no heartbeats is removed meanwhile
	s.http(t, "POST", "/v1/ns/instance", query("serviceName=six", "groupName=g", "ip=2001:db8::20", "port=80",
		"metadata={"+times[len(`"metadata":{`):]))
	list := query("serviceName=six", "groupName=g")
	waittest.Until(t, "the HTTP instance is removed", func() bool {
		return len(found(t, s.http(t, "GET", "/v1/ns/instance/list", list))) <= 1
	})
	l.awaits(t, "[10.0.0.1:80 weight 1 healthy true]")

	var listed struct {
		Subscribers []struct{ AddrStr, IP string }
	}
	answer := s.http(t, "GET", "/v1/ns/service/subscribers", query("serviceName=six", "groupName=g"))
	if err := json.Unmarshal([]byte(answer), &listed); err != nil || len(listed.Subscribers) != 1 {
		t.Fatalf("subscribers: %s (%v)", answer, err)
	}
	if shown := listed.Subscribers[0]; shown.AddrStr != "::1" || shown.IP != "::1" {
		t.Errorf("the subscriber shows as %+v, want ::1", shown)
	}
	c.Close()
	l.awaits(t, "[]")
}
