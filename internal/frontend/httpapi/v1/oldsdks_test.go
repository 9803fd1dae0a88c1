package v1

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func newServerOfGeneration(t *testing.T, generation registry.Generation) *testServer {
	t.Helper()
	s := newTestAPI(t, httpapitest.Stopped{})
	s.api.generation = func() registry.Generation { return generation }
	return s.start(t)
}

// nodeRegistration is the query with which nacos-naming 1.1.2 for Node.js registers an instance.
const nodeRegistration = "tenant=default&ip=10.0.0.7&port=8080&weight=1&enable=true&healthy=true&metadata=%7B%7D&clusterName=DEFAULT&serviceName=orders"

func TestOnlyEarlySDKsRegisterWithPUT(t *testing.T) {
	for _, tt := range []struct {
		name, userAgent, clientVersion string
		status                         int
	}{
		{"Node.js 1.1", "Nacos-Java-Client", "Nacos-Java-Client:v0.1.0", 200},
		{"Java before 1.0", "Java/1.8.0_281", "Nacos-Java-Client:v0.2.1", 200},
		{"Java 1.0", "Nacos-Java-Client:v1.0.0", "", 400},
		{"Java without a version", "Nacos-Java-Client", "", 400},
		{"Python 0.1", "Nacos-Python-Client:v0.1.14", "", 400},
		{"C# 0.9", "Nacos-CSharp-Client:v0.9.0", "", 400},
		{"script", "curl/8.0", "", 400},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newServerOfGeneration(t, registry.Generation2)
			got := s.call(t, "PUT", "/instance", nodeRegistration, "User-Agent", tt.userAgent, "Client-Version", tt.clientVersion)
			if got.status != tt.status {
				t.Errorf("got %d %s, want %d", got.status, got.body, tt.status)
			}
			if registered := s.find("orders", "10.0.0.7", 8080) != nil; registered != (tt.status == 200) {
				t.Errorf("registered is %t", registered)
			}
		})
	}
}

func TestRegistrationWithPUTKeepsOverride(t *testing.T) {
	s := newServerOfGeneration(t, registry.Generation2)
	node := []string{"User-Agent", "Nacos-Java-Client", "Client-Version", "Nacos-Java-Client:v0.1.0"}
	s.ok(t, "PUT", "/instance", nodeRegistration, node...)
	s.ok(t, "PUT", "/instance", "serviceName=orders&ip=10.0.0.7&port=8080&enabled=false")
	s.ok(t, "PUT", "/instance", nodeRegistration, node...)
	if s.find("orders", "10.0.0.7", 8080).Enabled {
		t.Error("the registration enabled an instance that an operator had disabled")
	}
}

// SDKs compare each list with the previous list, and call their listeners if a host differs.
func TestPollsAndPushesHaveTheSameHosts(t *testing.T) {
	// nacos 2.6.3 for Node.js sends this query, as Nacos-Java-Client:v1.0.0.
	const poll = "namespaceId=public&serviceName=DEFAULT_GROUP%40%40orders&clusters=DEFAULT&udpPort=50000&clientIP=127.0.0.1&healthyOnly=false"
	for _, generation := range []registry.Generation{registry.Generation1, registry.Generation2} {
		for _, tt := range []struct{ path, agent string }{
			{"/instance/list", "Nacos-Java-Client:v1.0.0"},
			{"/instance/list", "Nacos-Go-Client:v1.1.6"},
			{"/api/list", "Nacos-DNS:v1.0.1"},
		} {
			t.Run(fmt.Sprint(generation, " ", tt.agent), func(t *testing.T) {
				s := newServerOfGeneration(t, generation)
				// The generations apply the protect threshold differently to an unhealthy instance.
				s.ok(t, "POST", "/instance", "serviceName=orders&ip=10.0.0.7&port=8080&healthy=false")
				polled := hostsIn(t, []byte(s.call(t, "GET", tt.path, poll, "User-Agent", tt.agent).body))
				service := key("orders")
				pushed := hostsIn(t, s.api.Payload(s.store.List(service, 0), service, s.store.Subscribers(service)[0]))
				if polled != pushed || !strings.Contains(polled, "10.0.0.7") {
					t.Errorf("polled %s\npushed %s", polled, pushed)
				}
			})
		}
	}
}

func hostsIn(t *testing.T, listing []byte) string {
	t.Helper()
	var decoded struct{ Hosts json.RawMessage }
	if err := json.Unmarshal(listing, &decoded); err != nil {
		t.Fatal(err)
	}
	return string(decoded.Hosts)
}

func TestSubscriberMayAskForHealthyHosts(t *testing.T) {
	for _, generation := range []registry.Generation{registry.Generation1, registry.Generation2} {
		s := newServerOfGeneration(t, generation)
		s.ok(t, "POST", "/instance", "serviceName=orders&ip=10.0.0.7&port=1")
		s.ok(t, "POST", "/instance", "serviceName=orders&ip=10.0.0.7&port=2&healthy=false")
		all := s.list(t, "serviceName=orders&udpPort=50000").Hosts
		healthy := s.list(t, "serviceName=orders&udpPort=50000&healthyOnly=true").Hosts
		if len(all) != 2 || len(healthy) != 1 {
			t.Errorf("generation %d: got %d hosts and %d healthy hosts, want 2 and 1", generation, len(all), len(healthy))
		}
	}
}
