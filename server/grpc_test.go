package server_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

const namingSetup = `{"clientVersion":"Nacos-Java-Client:v2.5.1","labels":{"source":"sdk","module":"naming"},"abilityTable":{}}`

// joinNaming connects and registers a client.
func joinNaming(t testing.TB, address string) (*grpctest.Client, *grpctest.Stream) {
	t.Helper()
	c := grpctest.Dial(t, address)
	s := c.Open(t)
	s.Say(t, grpcv2.ConnectionSetup, namingSetup)
	s.Expect(t, grpcv2.SetupAck)
	return c, s
}

// askOfOrders makes a call for the service orders that must succeed.
func askOfOrders(t testing.TB, c *grpctest.Client, kind, members string) map[string]any {
	t.Helper()
	answer := c.Call(t, kind, `{"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP"`+members+`}`)
	m := answer.Members(t)
	if m["success"] != true {
		t.Fatalf("%s: %s", kind, answer.Body)
	}
	return m
}

func changeOrders(t testing.TB, c *grpctest.Client, op string, port int) {
	t.Helper()
	askOfOrders(t, c, grpcv2.InstanceType, fmt.Sprintf(`,"type":%q,"instance":{"ip":"10.0.0.1","port":%d}`, op, port))
}

// portsOfOrders returns the ports of the instances of orders, read over HTTP.
func portsOfOrders(t testing.TB, server *servertest.Server) string {
	t.Helper()
	answer, err := http.Get(server.URL() + "/nacos/v1/ns/instance/list?serviceName=orders")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var list struct {
		Hosts []struct{ Port int }
	}
	if err := json.NewDecoder(answer.Body).Decode(&list); err != nil {
		t.Fatal(err)
	}
	var words []string
	for _, h := range list.Hosts {
		words = append(words, fmt.Sprint(h.Port))
	}
	return strings.Join(words, " ")
}

// awaitPortsOfOrders waits until portsOfOrders returns want.
func awaitPortsOfOrders(t testing.TB, server *servertest.Server, want string) {
	t.Helper()
	if !waittest.Becomes(func() bool { return portsOfOrders(t, server) == want }) {
		t.Fatalf("the ports are %q, want %q", portsOfOrders(t, server), want)
	}
}

// On one port, gRPC subscribers see the instances of HTTP clients, and HTTP clients those of
// gRPC clients.
func TestGenerationsSeeEachOther(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	c, s := joinNaming(t, server.Addr())
	askOfOrders(t, c, grpcv2.SubscribeService, `,"subscribe":true,"clusters":""`)
	answer, err := http.Post(server.URL()+"/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.2&port=80", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	body, _ := io.ReadAll(answer.Body)
	_ = answer.Body.Close()
	if string(body) != "ok" {
		t.Fatalf("got %q", body)
	}
	for { // the first push of the subscription may come before
		push := s.Expect(t, grpcv2.NotifySubscriber)
		s.Say(t, "NotifySubscriberResponse", fmt.Sprintf(`{"resultCode":200,"requestId":%q}`, push.Members(t)["requestId"]))
		if strings.Contains(string(push.Body), `"port":80,`) {
			break
		}
	}
	changeOrders(t, c, grpcv2.Register, 81)
	if got := portsOfOrders(t, server); got != "81 80" && got != "80 81" {
		t.Errorf("listed over HTTP: %q", got)
	}
	c.Close()
	awaitPortsOfOrders(t, server, "80")
}

// The instances of gRPC clients stay during a restart. A client that reconnects can
// deregister its instance.
func TestGRPCInstancesOutliveARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	server := servertest.New(t, servertest.WithDataDir(dir))
	kept, keptStream := joinNaming(t, server.Addr())
	changeOrders(t, kept, grpcv2.Register, 1)
	gone, _ := joinNaming(t, server.Addr())
	changeOrders(t, gone, grpcv2.Register, 2)
	gone.Close()
	awaitPortsOfOrders(t, server, "1")
	server.Stop(t)
	if f := keptStream.Next(t); grpctest.StatusOf(f.Err) != "Unavailable" {
		t.Errorf("the stream ended with %+v", f)
	}

	server = servertest.New(t, servertest.WithDataDir(dir))
	if got := portsOfOrders(t, server); got != "1" {
		t.Errorf("after the restart: %q", got)
	}
	back, _ := joinNaming(t, server.Addr())
	changeOrders(t, back, grpcv2.Register, 1)
	changeOrders(t, back, grpcv2.Deregister, 1)
	if got := portsOfOrders(t, server); got != "" {
		t.Errorf("after the client deregistered it: %q", got)
	}
}

// After a restart, an SDK may register on one connection, and then close it for another.
func TestGRPCClientConnectsTwiceAfterARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	server := servertest.New(t, servertest.WithDataDir(dir))
	former, _ := joinNaming(t, server.Addr())
	changeOrders(t, former, grpcv2.Register, 1)
	server.Stop(t)

	server = servertest.New(t, servertest.WithDataDir(dir))
	first, _ := joinNaming(t, server.Addr())
	changeOrders(t, first, grpcv2.Register, 1)
	first.Close()
	waittest.Until(t, "the instance to be awaited", func() bool {
		got := onlyInstanceOfOrders(t, server)
		return got.Awaited != nil && got.Awaited.Cause == "after-fault"
	})
	second, _ := joinNaming(t, server.Addr())
	changeOrders(t, second, grpcv2.Register, 1)
	if got := onlyInstanceOfOrders(t, server); got.Awaited != nil || !got.Healthy {
		t.Errorf("after the second registration: %+v", got)
	}
}

// onlyInstanceOfOrders fails the test unless orders has exactly one instance.
func onlyInstanceOfOrders(t testing.TB, server *servertest.Server) opsv1.Candidate {
	t.Helper()
	answer, err := http.Get(server.URL() + "/rollcall/v1/explain?service=orders")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	var why opsv1.Explanation
	if err := json.NewDecoder(answer.Body).Decode(&why); err != nil || len(why.Candidates) != 1 {
		t.Fatalf("got the instances %+v and the error %v, want one instance", why.Candidates, err)
	}
	return why.Candidates[0]
}

// A client that registers an instance without waiting for the acknowledgement of its setup
// gets an error, or the instance is listed (nacos#11895).
func TestGRPCRegisterAtOnce(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	const clients = 100
	var all sync.WaitGroup
	registered := make(chan int, clients)
	for port := 1; port <= clients; port++ {
		all.Go(func() {
			c := grpctest.Dial(t, server.Addr())
			s := c.Open(t)
			s.Say(t, grpcv2.ConnectionSetup, namingSetup)
			answer := c.Call(t, grpcv2.InstanceType, fmt.Sprintf(`{"namespace":"public","serviceName":"orders","groupName":"DEFAULT_GROUP","type":"registerInstance","instance":{"ip":"10.0.0.1","port":%d}}`, port))
			switch code := answer.Members(t)["errorCode"]; code {
			case 0.0:
				registered <- port
			case float64(grpcv2.CodeUnregistered):
			default:
				t.Errorf("got %s", answer.Body)
			}
		})
	}
	all.Wait()
	close(registered)
	listed := map[string]bool{}
	for port := range strings.FieldsSeq(portsOfOrders(t, server)) {
		listed[port] = true
	}
	n := 0
	for port := range registered {
		n++
		if !listed[fmt.Sprint(port)] {
			t.Errorf("%d was registered and is not listed", port)
		}
	}
	if n != len(listed) {
		t.Errorf("%d were registered, %d are listed", n, len(listed))
	}
}

// A message of 20 MB is refused, and the connection stays usable.
func TestGRPCMessageTooLarge(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	c, s := joinNaming(t, server.Addr())
	changeOrders(t, c, grpcv2.Register, 1)
	_, err := c.Try(grpctest.Message{Head: grpcv2.Head{Type: grpcv2.InstanceType}, Body: strings.Repeat("x", 20<<20)})
	if got := grpctest.StatusOf(err); got != "ResourceExhausted" {
		t.Errorf("got %s", got)
	}
	c.Call(t, grpcv2.HealthCheck, "{}")
	select {
	case f := <-s.Frames():
		t.Errorf("the stream got %+v", f)
	default:
	}
	if got := portsOfOrders(t, server); got != "1" {
		t.Errorf("listed %q", got)
	}
}

func TestGRPCHealthService(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	conn, err := grpc.NewClient(server.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), grpctest.Patience)
	defer cancel()
	client := healthpb.NewHealthClient(conn)
	for _, service := range []string{"", grpcv2.UnaryService} {
		got, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: service})
		if err != nil || got.GetStatus() != healthpb.HealthCheckResponse_SERVING {
			t.Errorf("%q: %v, %v", service, got, err)
		}
	}
	if _, err := client.Check(ctx, &healthpb.HealthCheckRequest{Service: "nothing"}); err == nil {
		t.Error("an unknown service is reported as healthy")
	}
	watch, err := client.Watch(ctx, &healthpb.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := watch.Recv(); err != nil || got.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		t.Errorf("watch: %v, %v", got, err)
	}
	server.Stop(t)
	if got, err := watch.Recv(); err == nil && got.GetStatus() != healthpb.HealthCheckResponse_NOT_SERVING {
		t.Errorf("watch while stopping: %v", got)
	}
}
