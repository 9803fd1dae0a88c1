package server

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/grpctest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// Behind a load balancer, the next request may reach a member that has not applied the previous one. Each case makes
// a change at one member and undoes it at another.
func TestChangeFollowsThoseAtOtherMembers(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3)
	const (
		instance   = "/ns/instance?serviceName=orders&ip=10.0.0.1&port=80&ephemeral=false"
		v1, v2     = "/nacos/v1" + instance, "/nacos/v2" + instance
		persistent = `,"instance":{"ip":"10.0.0.1","port":80,"ephemeral":false}`
	)
	http := func(method, path string) func(int) { return func(i int) { m.call(i, method, path) } }
	// The clients connect just before the change. They answer no probes, so a server would evict them after a long silence.
	clients := make([]*grpctest.Client, len(m.members))
	connectAndRegister := func(i int) {
		for member := range clients {
			clients[member] = m.connectGRPC(member)
		}
		m.call(i, "POST", v1)
	}
	deregisterOverGRPC := func(i int) {
		m.callGRPC(clients[i], "PersistentInstanceRequest", `,"type":"deregisterInstance"`+persistent)
	}
	for _, tt := range []struct {
		name     string
		do, undo func(member int)
		want     string // the weights of the instances
	}{
		{"deregistration with v1", http("POST", v1), http("DELETE", v1), "[]"},
		{"deregistration with v2", http("POST", v2), http("DELETE", v2), "[]"},
		{"deregistration with 0.9", http("POST", v1), http("GET", "/nacos/v1/ns/api/deRegService?serviceName=orders&ip=10.0.0.1&port=80"), "[]"},
		{"deregistration with gRPC", connectAndRegister, deregisterOverGRPC, "[]"},
		{"a new instance", http("POST", v1), http("PATCH", v1+"&weight=1"), "[1]"},
		{"weight", http("PUT", v1+"&weight=5"), http("PUT", v1+"&weight=1"), "[1]"},
		{"address", http("POST", "/rollcall/v1/address/drain?address=10.0.0.1&confirm=true"), http("POST", "/rollcall/v1/address/undrain?address=10.0.0.1"), "[1]"},
	} {
		for round := range 12 {
			first := round % 3
			second := (first + 1 + round/3%2) % 3
			tt.do(first)
			tt.undo(second)
			if err := m.members[second].components.Load().log.Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
			var weights []float64
			for _, i := range read[opsv1.Instances](m, second, "/rollcall/v1/instances?service=orders").Instances {
				weights = append(weights, i.Weight)
			}
			if got := fmt.Sprint(weights); got != tt.want {
				t.Fatalf("%s at members %d and %d: the weights are %s, want %s", tt.name, first, second, got, tt.want)
			}
		}
	}
}

// A member that is cut off cannot know whether a change is needed, so it must not answer that it has made one.
func TestCutOffMemberRefusesChangesThatItCannotJudge(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3)
	const (
		known     = "?serviceName=orders&ip=10.0.0.1&port=80&ephemeral=false"
		unknown   = "?serviceName=orders&ip=10.0.0.2&port=80&ephemeral=false"
		ephemeral = "?serviceName=billing&ip=10.0.0.3&port=80"
	)
	m.call(0, "POST", "/nacos/v1/ns/instance"+known)
	m.call(0, "PUT", "/nacos/v1/ns/cluster?serviceName=orders&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker=%7B%22type%22:%22NONE%22%7D")
	m.call(0, "POST", "/nacos/v1/ns/instance"+ephemeral)
	away := 0
	if m.members[away].components.Load().log.IsLeader() {
		away = 1 // spares an election
	}
	member := m.members[away].components.Load()
	if err := member.log.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	m.cut(away)
	waittest.Until(t, "the member has lost its leader", func() bool { return !member.log.HasLeader() })

	var requests sync.WaitGroup
	for _, request := range []string{
		"DELETE /nacos/v1/ns/instance" + unknown,
		"DELETE /nacos/v2/ns/instance" + unknown,
		"DELETE /nacos/v3/client/ns/instance?serviceName=billing&ip=10.0.0.4&port=80",
		"GET /nacos/v1/ns/api/deRegService" + unknown,
		"POST /nacos/v1/ns/api/remvIP4Dom?dom=orders&ipList=10.0.0.2:80",
		"PUT /nacos/v1/ns/instance" + known + "&weight=1",
		"PUT /nacos/v1/ns/instance?serviceName=billing&ip=10.0.0.4&port=80&enabled=false",
		"DELETE /rollcall/v1/instances?service=orders&instance=10.0.0.2:80&instance=10.0.0.4:80",
		"PUT /nacos/v2/ns/instance" + known + "&weight=1",
		"PATCH /nacos/v1/ns/instance" + known + "&enabled=true",
		"DELETE /nacos/v1/ns/instance/metadata/batch?serviceName=other&consistencyType=persist&metadata=a%3Db",
		"PUT /nacos/v1/ns/health/instance" + known + "&healthy=false",
		"PUT /nacos/v2/ns/health/instance" + unknown + "&healthy=false",
		"POST /rollcall/v1/address/undrain?address=10.0.0.1",
		"DELETE /rollcall/v1/override?service=orders&ip=10.0.0.1&port=80",
		"PATCH /nacos/v1/ns/instance" + unknown + "&weight=2",
		"PATCH /rollcall/v1/service?service=new&protectThreshold=0.5",
		"DELETE /rollcall/v1/service?service=orders",
		"DELETE /nacos/v1/ns/service?serviceName=new",
		"PUT /nacos/v2/ns/service?serviceName=new&protectThreshold=0.5",
		"GET /rollcall/v1/namespaces?current=true",
	} {
		requests.Go(func() {
			method, path, _ := strings.Cut(request, " ")
			status, body, err := m.try(away, method, path)
			if err != nil || status != 503 || !strings.Contains(body, "no leader") {
				t.Errorf("%s: got %d %s (%v), want the error that there is no leader", request, status, body, err)
			}
		})
	}
	requests.Wait()

	// The member still deregisters the ephemeral instances that it knows.
	for _, request := range []string{
		"DELETE /nacos/v1/ns/instance" + ephemeral,
		"DELETE /nacos/v2/ns/instance" + ephemeral,
		"GET /nacos/v1/ns/api/deRegService" + ephemeral,
		"DELETE /rollcall/v1/instances?service=billing&instance=10.0.0.3:80",
	} {
		m.call(away, "POST", "/nacos/v1/ns/instance"+ephemeral)
		method, path, _ := strings.Cut(request, " ")
		m.call(away, method, path)
		if left := read[opsv1.Instances](m, away, "/rollcall/v1/instances?service=billing").Instances; len(left) > 0 {
			t.Errorf("%s has left %v", request, left)
		}
	}

	// An unknown address fails a list, but does not keep its other instances registered.
	m.call(away, "POST", "/nacos/v1/ns/instance"+ephemeral)
	status, _, err := m.try(away, "POST", "/nacos/v1/ns/api/remvIP4Dom?dom=billing&ipList=10.0.0.2:80,10.0.0.3:80")
	left := read[opsv1.Instances](m, away, "/rollcall/v1/instances?service=billing").Instances
	if err != nil || status < 400 || len(left) > 0 {
		t.Errorf("a list with an unknown address got the status %d (%v), and has left %v", status, err, left)
	}
}
