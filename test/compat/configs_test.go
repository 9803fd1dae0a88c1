//go:build unix

package compat

import (
	"crypto/md5"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

var burstRounds = flag.Int("burst-rounds", 20, "how often the scenario config-burst publishes its configurations")

const (
	configGroup = "g7"
	// listenWait is how long a new listener may take to begin. SDKs with long polling add it when
	// their running poll has ended.
	listenWait = 45 * time.Second
	// noticeWait is how long a change may take to reach a listener whose SDK loses notices.
	noticeWait = 20 * time.Second
	// idleFor is how long the requests of an idle listener are counted, and idleRequests how many
	// it may make: Python listens every 5 s.
	idleFor      = 12 * time.Second
	idleRequests = 4
)

func hasConfigCommands(d *driver) bool { return d.configures && d.name != "rust-0.8" }

const noConfigCommands = "lacks commands for configurations in its driver"

// listensAgain reports whether the listeners of a driver resume as soon as it has reconnected.
func listensAgain(d *driver) bool { return hasConfigCommands(d) && !d.listensLate }

const noNewListen = "listens again only minutes after a reconnection, or " + noConfigCommands

// configOp sends a command about a configuration.
func (c *client) configOp(op, dataID, content, casMD5 string) line {
	c.t.Helper()
	return c.send(order{Op: "config_" + op, Instance: Instance{Group: configGroup}, DataID: dataID, Content: content, CasMD5: casMD5})
}

// config sends a command that must succeed, and returns the text of its answer.
func (c *client) config(op, dataID, content string) string {
	c.t.Helper()
	l := c.configOp(op, dataID, content, "")
	if l.Error != "" {
		c.t.Fatalf("%s: %s %s: %s", c.name, op, dataID, l.Error)
	}
	return l.Text
}

// received returns the contents that the listener of a configuration has got.
func (c *client) received(dataID string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.contents[dataID])
}

// awaitContent waits until the last call of a listener has a content; empty means a removal.
func (c *client) awaitContent(dataID, want string, within time.Duration) {
	c.t.Helper()
	if !holds(within, func() bool { got := c.received(dataID); return len(got) > 0 && got[len(got)-1] == want }) {
		c.t.Fatalf("%s: the listener of %s got %.100q, want %.100q within %s", c.name, dataID, c.received(dataID), want, within)
	}
}

// publisher changes the configurations of a namespace over gRPC.
type publisher struct {
	s         *server
	conn      *grpctest.Client
	used      time.Time
	namespace string
}

func (s *server) publisher(namespace string) *publisher {
	return &publisher{s: s, namespace: namespace}
}

// connect opens a new connection if the last one may have been evicted for its silence.
func (p *publisher) connect() {
	t := p.s.t
	t.Helper()
	if time.Since(p.used) > 10*time.Second {
		p.conn = grpctest.Dial(t, p.s.addr)
		stream := p.conn.Open(t)
		stream.Say(t, grpcv2.ConnectionSetup, `{"labels":{"module":"config"},"abilityTable":{}}`)
		stream.Expect(t, grpcv2.SetupAck)
	}
	p.used = time.Now()
}

// publish publishes a content. additions are names and values of the additionMap.
func (p *publisher) publish(dataID, content string, additions ...string) {
	t := p.s.t
	t.Helper()
	p.connect()
	more := map[string]string{}
	for pair := range slices.Chunk(additions, 2) {
		more[pair[0]] = pair[1]
	}
	body, err := json.Marshal(map[string]any{
		"headers": map[string]string{"accessToken": p.s.token},
		"tenant":  p.namespace, "group": configGroup, "dataId": dataID, "content": content, "additionMap": more,
	})
	if err != nil {
		t.Fatal(err)
	}
	if answer := p.conn.Call(t, grpcv2.ConfigPublish, string(body)); answer.Members(t)["success"] != true {
		t.Fatalf("publish %s: %s", dataID, answer.Body)
	}
}

// configRequests returns how many requests about configurations the server has answered.
func (s *server) configRequests() (n int) {
	for route, count := range s.requests() {
		if strings.HasPrefix(route, "grpc/Config") || strings.Contains(route, "/cs/") {
			n += count
		}
	}
	return n
}

// expectIdle checks that the clients of a server make few requests about configurations.
func (s *server) expectIdle() {
	s.t.Helper()
	// A listener confirms new content with another request.
	holds(2*time.Second, func() bool { return false })
	before := s.configRequests()
	holds(idleFor, func() bool { return false })
	n := s.configRequests() - before
	s.t.Logf("%d requests in %s", n, idleFor)
	if n > idleRequests {
		s.t.Errorf("%d requests in %s, want at most %d: %v", n, idleFor, idleRequests, s.requests())
	}
}

// configCalls makes every call outside the default namespace, as a user if the SDK can log in.
func configCalls(t *testing.T, b *bench) {
	_, c := b.serveClient(t, b.driver.place(""))
	b.everyCall(t, c)
}

// serveClient starts a server, and a client in the namespace of p. If the SDK can log in, the server requires that.
func (b *bench) serveClient(t *testing.T, p place) (*server, *client) {
	t.Helper()
	if !b.driver.logsIn {
		s := serve(t, b.bin)
		return s, b.client(t, s, p.namespace)
	}
	s := serveWithLogin(t, b, p, longSession)
	return s, startClient(t, b.driver.name, b.command, s.addr, p.namespace, "SDK_USERNAME=sdk", "SDK_PASSWORD="+userPassword)
}

// configSigned makes every call with an access key.
func configSigned(t *testing.T, b *bench) {
	p := b.driver.place("")
	s := serveWithLogin(t, b, p, longSession)
	var key opsv1.AccessKey
	if err := json.Unmarshal([]byte(s.call("POST", "/rollcall/v1/access-keys", url.Values{"user": {"sdk"}})), &key); err != nil {
		t.Fatal(err)
	}
	b.everyCall(t, startClient(t, b.driver.name, b.command, s.addr, p.namespace, "SDK_ACCESS_KEY="+key.ID, "SDK_SECRET_KEY="+key.Secret))
}

func (b *bench) everyCall(t *testing.T, c *client) {
	const dataID = "com.example.OrderService:1.0.0::provider:shop"
	const first = "\r\nname: 订单 😀\r\nurl: a?b=c&d=%zz+<e>\n\n"
	if got := c.configOp("get", dataID, "", ""); got.Text != "" {
		t.Errorf("a missing configuration: got %+v", got)
	}
	c.config("listen", dataID, "")
	c.config("publish", dataID, first)
	c.awaitContent(dataID, first, listenWait+requestWait)
	if got := c.config("get", dataID, ""); got != first {
		t.Errorf("got %q, want %q", got, first)
	}
	// The md5 of "a" begins with 0.
	if b.driver.grpc {
		if got := c.configOp("publish", dataID, "lost", strings.Repeat("1", 32)); got.Error == "" {
			t.Error("a publish with a wrong md5 succeeded")
		}
		if got := c.configOp("publish", dataID, "a", fmt.Sprintf("%x", md5.Sum([]byte(first)))); got.Error != "" {
			t.Errorf("a publish with the right md5: %s", got.Error)
		}
	} else {
		c.config("publish", dataID, "a")
	}
	c.awaitContent(dataID, "a", requestWait)
	c.config("remove", dataID, "")
	want := []string{first, "a", "", "b"}
	if b.driver.missesRemovals {
		want = []string{first, "a", "b"}
	} else {
		c.awaitContent(dataID, "", requestWait)
	}
	if got := c.configOp("get", dataID, "", ""); got.Text != "" {
		t.Errorf("a removed configuration: got %+v", got)
	}
	c.config("publish", dataID, "b")
	c.awaitContent(dataID, "b", requestWait)
	got := c.received(dataID)
	if got[0] == "" { // some SDKs report that it is missing at first
		got = got[1:]
	}
	if !slices.Equal(got, want) {
		t.Errorf("the listener got %q, want %q", got, want)
	}
}

// configForbidden checks that a user with permissions only for naming gets no content, and that
// its SDK does not loop.
func configForbidden(t *testing.T, b *bench) {
	p := place{namespace: "other", group: configGroup, service: "orders"}
	s := serveWithLogin(t, b, b.driver.place(""), longSession)
	s.call("POST", "/rollcall/v1/permissions", url.Values{"role": {"sdks"}, "resource": {"other:*:naming/*"}, "action": {"rw"}})
	admin := s.publisher(p.namespace)
	admin.publish("secret", "1")
	c, _ := b.registerAsUser(t, s, p)
	acceptsMissing := b.driver.grpc && !b.driver.missesRemovals
	for _, dataID := range []string{"missing", "secret"} {
		if got := c.configOp("get", dataID, "", ""); got.Text != "" || dataID == "missing" && got.Error != "" && acceptsMissing {
			t.Errorf("get %s: got %+v", dataID, got)
		}
		// The old Python SDK reads a configuration first, and reports the refusal.
		if got := c.configOp("listen", dataID, "", ""); got.Error != "" && (dataID == "missing" || b.driver.grpc) {
			t.Errorf("listen to %s: %s", dataID, got.Error)
		}
	}
	admin.publish("secret", "2")
	s.expectIdle()
	if got := strings.Join(c.received("secret"), ""); got != "" {
		t.Errorf("the listener got %q", got)
	}
}

// configBurst publishes 30 configurations in a row, many times. Some SDKs lose notices that arrive
// while they handle another one. Every listener must end with the last content.
func configBurst(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	namespace := b.driver.place("").namespace
	c := b.client(t, s, namespace)
	p := s.publisher(namespace)
	var dataIDs []string
	for n := range 30 {
		dataIDs = append(dataIDs, fmt.Sprintf("app-%d.yaml", n))
		c.config("listen", dataIDs[n], "")
	}
	var times []time.Duration
	for round := range *burstRounds + 1 {
		content := fmt.Sprint("round: ", round)
		begun := time.Now()
		within := noticeWait
		if round == 0 {
			within = listenWait
		}
		for _, dataID := range dataIDs {
			p.publish(dataID, content)
		}
		for _, dataID := range dataIDs {
			c.awaitContent(dataID, content, within)
		}
		times = append(times, time.Since(begun).Round(time.Millisecond))
	}
	times = slices.Sorted(slices.Values(times[1:]))
	t.Logf("all 30 listeners have the content after %s (median), %s at most", times[len(times)/2], times[len(times)-1])
}

// configIdle checks that listeners do not loop, for each spelling of the namespace and each kind
// of version.
func configIdle(t *testing.T, b *bench) {
	for _, namespace := range []string{"", "public", "team-a"} {
		t.Run("namespace="+namespace, func(t *testing.T) {
			t.Parallel()
			s := serve(t, b.bin)
			c := startClient(t, b.driver.name, b.command, s.addr, namespace, "SDK_LABEL=Vipserver-Tag=blue")
			p := s.publisher(namespace)
			want := map[string]string{"normal": "a", "removed": "a", "beta": "gray", "other-beta": "a", "tag": "a", "label": "a", "percent": "a"}
			if b.driver.labels {
				want["tag"], want["label"] = "gray", "gray"
			}
			if b.driver.grpc {
				want["percent"] = "gray"
			}
			for dataID := range want {
				p.publish(dataID, "old")
				c.config("listen", dataID, "")
			}
			p.publish("beta", "gray", "betaIps", ownAddresses(t))
			p.publish("other-beta", "gray", "betaIps", "127.18.0.9")
			p.publish("tag", "gray", "tag", "blue")
			for kind, rule := range map[string]string{"label": "Vipserver-Tag=blue", "percent": "100"} {
				s.send("PUT", "/rollcall/v1/config/gray", url.Values{"namespace": {namespace}, "group": {configGroup}, "dataId": {kind}, kind: {rule}}, "gray")
			}
			c.config("listen", "missing", "")
			for dataID := range want {
				p.publish(dataID, "a")
			}
			for dataID, content := range want {
				c.awaitContent(dataID, content, listenWait)
			}
			if !b.driver.missesRemovals && !b.driver.loopsOnRemoval {
				c.config("remove", "removed", "")
			}
			s.expectIdle()
			p.publish("normal", "b")
			c.awaitContent("normal", "b", noticeWait)
		})
	}
}

// ownAddresses returns the addresses that an SDK on this machine may report, separated by commas.
func ownAddresses(t *testing.T) string {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, a := range addrs {
		ip, _, _ := strings.Cut(a.String(), "/")
		list = append(list, ip)
	}
	return strings.Join(list, ",")
}

// configMembers kills the members of a cluster in turn, and publishes through another one during
// each outage. The listener must get every content in order, and no removal.
func configMembers(t *testing.T, b *bench) {
	cluster, addrs := known(3).serveMembers(t, b)
	namespace := b.driver.place("").namespace
	c := b.clientAt(t, addrs, namespace)
	c.config("listen", "app.yaml", "")
	want := []string{"first"}
	cluster[0].publisher(namespace).publish("app.yaml", "first")
	c.awaitContent("app.yaml", "first", listenWait)
	for n, s := range cluster {
		s.kill()
		other := cluster[(n+1)%len(cluster)]
		eventually(t, pollWait, "a leader", func() bool {
			var all opsv1.Members
			other.ask("/rollcall/v1/members", nil, &all)
			return slices.ContainsFunc(all.Members, func(m opsv1.Member) bool { return m.Role == "leader" && m.Server != s.addr })
		})
		begun := time.Now()
		content := fmt.Sprint("without member ", n)
		other.publisher(namespace).publish("app.yaml", content)
		c.awaitContent("app.yaml", content, listenWait+b.driver.redo)
		t.Logf("%s: after %s", content, time.Since(begun).Round(time.Millisecond))
		want = append(want, content)
		s.start()
	}
	got := c.received("app.yaml")
	if got[0] == "" {
		got = got[1:]
	}
	if !slices.Equal(got, want) {
		t.Errorf("the listener got %q, want %q", got, want)
	}
}

// configFuzzy watches a pattern. The driver reports the kind of each change as content.
func configFuzzy(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	c := b.client(t, s, "team-a")
	p := s.publisher("team-a")
	for n := range 45 {
		p.publish(fmt.Sprint("rule-", n), "a")
	}
	c.config("watch", "rule-*", "")
	for n := range 45 {
		c.awaitContent(fmt.Sprint("rule-", n), "ADD_CONFIG", noticeWait)
	}
	p.publish("other", "a")
	p.publish("rule-new", "a")
	c.awaitContent("rule-new", "ADD_CONFIG", noticeWait)
	c.config("remove", "rule-1", "")
	c.awaitContent("rule-1", "DELETE_CONFIG", noticeWait)
	if got := c.received("other"); len(got) > 0 {
		t.Errorf("got %q for a configuration that does not match", got)
	}
}
