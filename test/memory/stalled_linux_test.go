//go:build integration && !race

package memory

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/transport/grpcconn/grpcconntest"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
)

const (
	setup = `{"clientVersion":"Nacos-Java-Client:v2.2.3","labels":{"source":"sdk","module":"naming"}}`
	// lasting is the metadata of an instance that stays for an hour without heartbeats.
	lasting = `"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"`
)

// crowd makes the clients that stall. Each has a cluster of its own in the service "large", so that
// they share no list.
type crowd struct {
	*server
	sc   scale
	size int
}

// TestStalledClients lets many clients stop reading or sending. The server must stay below its memory
// limit, and must go on serving other clients of the same address.
func TestStalledClients(t *testing.T) {
	sc := chooseScale()
	size := 300
	if !*full {
		size = 120
		sc.env = []string{"GOMEMLIMIT=150MiB"}
	}
	sc.instances = min(sc.instances, 150) // SDKs take lists of up to 10 MiB
	c := crowd{server: startWithLogin(t, sc), sc: sc, size: size}
	for n := range size {
		c.register(t, "large", fmt.Sprint("z", n), n+1, "")
	}
	for _, tt := range []struct {
		name  string
		stall func(*testing.T)
		// memory is the kind that the clients use up; empty if they need not.
		memory string
	}{
		{"subscribers", c.subscribers, ""},
		{"gRPC look-ups", c.grpcLookups, "answers"},
		{"HTTP look-ups", c.httpLookups, ""},
		{"UDP subscribers", c.udpSubscribers, ""},
		{"forms of strangers", c.uploads(nacos, "Content-Length: 60000000\r\n\r\n", sc.content), "bodies"},
		{"chunked forms of strangers", c.uploads(nacos, "Transfer-Encoding: chunked\r\n\r\n3000000\r\n", sc.content), "bodies"},
		{"forms of a user", c.uploads(nacos+"?accessToken="+c.token, "Content-Length: 60000000\r\n\r\n", sc.content), "bodies"},
		{"large gRPC messages", c.messages(1, sc.content/2), "messages"},
		{"small gRPC messages", c.messages(100, 60_000), "buffers"},
		{"tiny gRPC messages", c.messages(100, 15_000), "buffers"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Cleanup(func() { c.awaitRelease(t) }) // runs after the connections are closed
			c.TakePeakMemory()
			tt.stall(t)
			c.register(t, "billing", "DEFAULT", 1, strings.Repeat("x", len(tt.name)))
			publish := put("/config?dataId=other", tt.name+fill("x", 200_000))
			c.await(t, publish, "") // it may have to wait until the others count as stalled
			if tt.memory != "" {
				c.await(t, get("", operator+"/problems?kind=overloaded"), "127.0.0.1")
			}
			peak := c.TakePeakMemory()
			t.Logf("peak %d MiB", peak/mib)
			if peak > sc.peak {
				t.Errorf("the server took %d MiB, want at most %d", peak/mib, sc.peak/mib)
			}
		})
	}
}

func startWithLogin(t *testing.T, sc scale) *server {
	const password = "correct-horse-battery-1"
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	s := start(t, sc, "--auth=on", "--admin-password-file="+file)
	_, text := s.send(t, call{method: "POST", target: "/nacos/v1/auth/login", contentType: typeForm, body: "username=nacos&password=" + password})
	var login struct{ AccessToken string }
	if err := json.Unmarshal([]byte(text), &login); err != nil {
		t.Fatalf("login: %s", text)
	}
	s.token = login.AccessToken
	return s
}

// await repeats a call until it succeeds with an answer that contains a text.
func (s *server) await(t *testing.T, c call, want string) {
	t.Helper()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for limit := time.After(time.Minute); ; {
		status, text := s.send(t, c)
		if status == 200 && strings.Contains(text, want) {
			return
		}
		select {
		case <-again.C:
		case <-limit:
			t.Fatalf("%s: got %d %s, want 200 with %q", c.target, status, text, want)
		}
	}
}

func (s *server) register(t *testing.T, service, cluster string, port int, value string) {
	t.Helper()
	metadata := url.QueryEscape(`{` + lasting + `,"k":"` + value + `"}`)
	form := fmt.Sprintf("serviceName=%s&ip=127.0.0.1&port=%d&clusterName=%s&metadata=%s", service, port, cluster, metadata)
	s.await(t, call{method: "POST", target: "/nacos/v1/ns/instance", contentType: typeForm, body: form}, "ok")
}

// enlarge changes the service "large" so that all of its lists are large.
func (c crowd) enlarge(t *testing.T) {
	for n := range c.sc.instances {
		c.register(t, "large", "DEFAULT", 1000+n, fill("v", 60_000)+t.Name())
	}
}

// request returns a gRPC request about the list of the nth client.
func (c crowd) request(n int) string {
	const format = `{"namespace":"public","serviceName":"large","groupName":"DEFAULT_GROUP","cluster":"DEFAULT,z%d","clusters":"DEFAULT,z%[1]d","subscribe":true,"headers":{"accessToken":%q}}`
	return fmt.Sprintf(format, n, c.token)
}

// dialGRPC returns a registered client. It opens no window, so the server can send it only 64 KiB.
func (c crowd) dialGRPC(t *testing.T) *grpcconntest.Raw {
	r := grpcconntest.DialRaw(t, c.address)
	r.Open(1, grpcconntest.Request(grpcconntest.StreamPath))
	_ = r.WriteData(1, false, grpcconntest.Message(grpcv2.ConnectionSetup, setup))
	return r
}

// subscribers also checks that subscribers who read get the newest list meanwhile.
func (c crowd) subscribers(t *testing.T) {
	for n := range c.size {
		r := c.dialGRPC(t)
		r.Open(3, grpcconntest.Request(grpcconntest.UnaryPath))
		_ = r.WriteData(3, true, grpcconntest.Message(grpcv2.SubscribeService, c.request(n)))
		if answer := r.Wait(3); !strings.Contains(string(answer.Data), `"resultCode":200`) {
			t.Fatalf("subscribe: %s %s", answer, answer.Data)
		}
	}
	// The readers share the address of the others, and need more memory together than there is.
	var streams []*grpctest.Stream
	var reader *grpctest.Client
	for n := range readers {
		reader = grpctest.Dial(t, c.address)
		stream := reader.Open(t)
		stream.Say(t, grpcv2.ConnectionSetup, `{"clientVersion":"Nacos-Java-Client:v3.0.3","labels":{"source":"sdk","module":"naming"},"abilityTable":{"fuzzyWatch":true}}`)
		stream.Expect(t, grpcv2.SetupAck)
		reader.Call(t, grpcv2.SubscribeService, c.request(n))
		streams = append(streams, stream)
	}

	// One batch, so that no subscriber stalls on an earlier and shorter list.
	instances := numbered(c.sc.instances, `{"ip":"127.0.0.2","port":1%03d,"ephemeral":true,"metadata":{"k":"`+fill("v", 60_000)+`"}}`, ",")
	const batch = `{"type":"batchRegisterInstance","namespace":"public","serviceName":"large","groupName":"DEFAULT_GROUP","headers":{"accessToken":%q},"instances":[%s]}`
	answer := reader.Call(t, grpcv2.BatchInstance, fmt.Sprintf(batch, c.token, instances))
	if answer.Members(t)["resultCode"] != 200.0 {
		t.Fatalf("register: %s", answer.Body)
	}
	begun := time.Now()
	var all sync.WaitGroup
	for _, stream := range streams {
		all.Go(func() { awaitPush(t, stream, len(instances)) })
	}
	all.Wait()
	t.Logf("%d readers had their pushes after %v", readers, time.Since(begun))
	c.await(t, get("", operator+"/problems?kind=overloaded"), `127.0.0.1 as user \"nacos\"`)
}

func (c crowd) grpcLookups(t *testing.T) {
	c.enlarge(t)
	for n := range c.size {
		r := c.dialGRPC(t)
		r.Open(3, grpcconntest.Request(grpcconntest.UnaryPath))
		_ = r.WriteData(3, true, grpcconntest.Message(grpcv2.ServiceQuery, c.request(n)))
		r.Fence()
	}
}

func (c crowd) dial(t *testing.T) net.Conn {
	nc, err := net.Dial("tcp", c.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	return nc
}

// httpLookups asks for more than the buffers of a socket take.
func (c crowd) httpLookups(t *testing.T) {
	c.enlarge(t)
	for n := range c.size {
		nc := c.dial(t)
		request := fmt.Sprintf("GET /nacos/v1/ns/instance/list?serviceName=large&clusters=DEFAULT,z%d&accessToken=%s HTTP/1.1\r\nHost: h\r\n\r\n", n, c.token)
		_, _ = io.WriteString(nc, strings.Repeat(request, 4))
		_, _ = nc.Read(make([]byte, 1)) // the answer has begun
	}
}

// udpSubscribers acknowledge nothing.
func (c crowd) udpSubscribers(t *testing.T) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = socket.Close() })
	c.enlarge(t)
	subscribe := func(clusters string) {
		const lookup = "/nacos/v1/ns/instance/list?serviceName=large&clusters=%s&udpPort=%d&clientIP=127.0.0.1"
		nc := c.dial(t)
		_, _ = fmt.Fprintf(nc, "GET "+lookup+"&accessToken=%s HTTP/1.0\r\nUser-Agent: Nacos-Java-Client:v1.4.1\r\n\r\n", clusters, socket.LocalAddr().(*net.UDPAddr).Port, c.token)
		_, _ = io.Copy(io.Discard, nc)
	}
	for n := range c.size {
		subscribe(fmt.Sprint("DEFAULT,z", n))
	}
	// The last subscriber has a short list, which fits into a packet. It is sent when all lists are built. That
	// can take longer than a subscription lasts, so this subscriber polls like a real one.
	subscribe("z0")
	c.register(t, "large", "DEFAULT", 999, "")
	for limit := time.Now().Add(5 * time.Minute); ; {
		_ = socket.SetReadDeadline(time.Now().Add(3 * time.Second))
		_, err := socket.Read(make([]byte, 1))
		if err == nil {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("no push: %v", err)
		}
		subscribe("z0")
	}
}

// uploads returns clients that send size bytes of a body. rest is the end of the head.
func (c crowd) uploads(target, rest string, size int) func(*testing.T) {
	return func(t *testing.T) {
		request := []byte("POST " + target + " HTTP/1.1\r\nHost: h\r\n" + rest + fill("x", size))
		var all sync.WaitGroup
		for range c.size {
			nc := c.dial(t)
			all.Go(func() { _, _ = nc.Write(request) }) // it fails if the server refuses
		}
		all.Wait()
	}
}

// messages returns strangers who send a message of size bytes on each stream, except for its last byte.
func (c crowd) messages(streams uint32, size int) func(*testing.T) {
	return func(t *testing.T) {
		message := grpcconntest.Message(grpcv2.ConfigPublish, fill("x", size))
		for range c.size {
			r := grpcconntest.DialRaw(t, c.address)
			for n := range streams {
				r.Open(2*n+1, grpcconntest.Request(grpcconntest.UnaryPath))
				for frame := range slices.Chunk(message[:len(message)-1], 16<<10) {
					_ = r.WriteData(2*n+1, false, frame)
				}
			}
			r.Fence()
		}
	}
}

// readers is the number of subscribers that go on reading.
const readers = 30

// awaitPush answers the requests of the server until one has at least size bytes.
func awaitPush(t *testing.T, stream *grpctest.Stream, size int) {
	for limit := time.After(grpctest.Patience); ; {
		select {
		case f := <-stream.Frames():
			if f.Err != nil {
				t.Errorf("a subscriber that reads lost its stream: %v", f.Err)
				return
			}
			if len(f.Body) >= size {
				return
			}
			stream.Say(t, "Response", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, f.Members(t)["requestId"]))
		case <-limit:
			t.Error("a subscriber that reads got no push")
			return
		}
	}
}
