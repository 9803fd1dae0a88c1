package server

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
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
	var grpcDeregistrations []func()
	for i := range m.members {
		client := m.connectGRPC(i)
		grpcDeregistrations = append(grpcDeregistrations, func() {
			m.callGRPC(client, "PersistentInstanceRequest", `,"type":"deregisterInstance"`+persistent)
		})
	}
	for _, tt := range []struct {
		name     string
		do, undo func(member int)
		want     string // the weights of the instances
	}{
		{"deregistration with v1", http("POST", v1), http("DELETE", v1), "[]"},
		{"deregistration with v2", http("POST", v2), http("DELETE", v2), "[]"},
		{"deregistration with 0.9", http("POST", v1), http("GET", "/nacos/v1/ns/api/deRegService?serviceName=orders&ip=10.0.0.1&port=80"), "[]"},
		{"deregistration with gRPC", http("POST", v1), func(i int) { grpcDeregistrations[i]() }, "[]"},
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
