package v2

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestNotReady(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Fake.Ready = errors.New("still reading")
	got := s.Call(t, "GET", "/v2/console/health/readiness", "")
	if got.Status != 200 || got.Body != `{"code":30000,"message":"still reading","data":null}` {
		t.Errorf("got %d %s", got.Status, got.Body)
	}
	if got := s.Call(t, "GET", "/v2/console/health/liveness", ""); got.Status != 200 || !strings.Contains(got.Body, `"ok"`) {
		t.Errorf("got %d %s", got.Status, got.Body)
	}
}

func TestLoaderAndLogCalls(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Connect(t)
	s.Call(t, "GET", "/v2/core/loader/reloadCurrent", "count=-1")
	s.Call(t, "GET", "/v2/core/loader/reloadCurrent", "count=2")
	s.Call(t, "GET", "/v2/core/loader/reloadClient", "connectionId=nobody")
	if !slices.Equal(s.Fake.Sheds, []int{2}) {
		t.Errorf("shed %v", s.Fake.Sheds)
	}
	if !slices.Equal(s.Fake.Resets, []string{"nobody to "}) {
		t.Errorf("reset %q", s.Fake.Resets)
	}
	httpapitest.Ask(t, s.HTTP, httpapitest.WireRequest{Method: "PUT", Target: "/v2/core/ops/log", Body: `{"logName":"core","logLevel":"ERROR"}`})
	if s.Fake.Level != slog.LevelError {
		t.Errorf("level %v", s.Fake.Level)
	}
}

func TestMultipart(t *testing.T) { moderntest.Multipart(t, newAPI, "/v2/ns/instance") }

func TestGroupedNames(t *testing.T) {
	moderntest.GroupedNames(t, newAPI, "/v2/ns/instance",
		"/v2/ns/service/list", "/v2/ns/operator/switches", "/v2/ns/operator/metrics", "/v2/ns/ops/switches", "/v2/ns/ops/metrics",
		"/v2/ns/client/list", "/v2/ns/client", "/v2/ns/client/publish/list", "/v2/ns/client/subscribe/list")
}

func TestTargets(t *testing.T) {
	moderntest.Targets(t, newAPI, map[string]auth.Resource{
		"/v2/ns/service/list":            {Namespace: "dev", Group: "g"},
		"/v2/ns/instance/statuses/{key}": {}, // the service is in the path, and {key} names none
	})
}

func TestAccess(t *testing.T) { moderntest.Access(t, newAPI) }

func TestClientWithALogin(t *testing.T) {
	const service = "?namespaceId=dev&serviceName=g@@orders&clusterName=c1"
	const instance = service + "&ip=10.0.0.1&port=80"
	moderntest.Client(t, newAPI, httpapitest.Client{
		Agent: "Nacos-Java-Client:v2.5.1", Register: "POST /v2/ns/instance" + instance, Beat: "PUT /v2/ns/instance/beat" + instance,
		Deregister: "DELETE /v2/ns/instance" + instance, Lookup: "GET /v2/ns/instance/list" + service,
	})
}

func TestDescriptionsOfNamespacesNeedAPermission(t *testing.T) {
	moderntest.Descriptions(t, newAPI, "/v2/console/namespace/list?namespaceId=")
}

func TestCallsKeepToTheirNamespaceAndGroup(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	for _, params := range []string{"namespaceId=dev&serviceName=g@@wanted&ip=10.0.0.1", "namespaceId=dev&serviceName=h@@other&ip=10.0.0.2", "serviceName=g@@wanted&ip=10.0.0.3"} {
		s.Call(t, "POST", "/v2/ns/instance", params+"&port=80")
	}
	if got := s.Call(t, "GET", "/v2/ns/service/list", "namespaceId=dev&groupName=g").Body; !strings.Contains(got, `"services":["wanted"]`) {
		t.Errorf("the list of services is %s", got)
	}
	const statuses = "/v2/ns/instance/statuses/dev%23%23g@@wanted"
	if got := s.Call(t, "GET", statuses, "").Body; !strings.Contains(got, "10.0.0.1") || strings.Contains(got, "10.0.0.3") {
		t.Errorf("the statuses are %s", got)
	}
}

func TestSetHealth(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	const instance = "serviceName=orders&ip=10.0.0.1&port=80&ephemeral=false"
	s.Call(t, "POST", "/v2/ns/instance", instance)
	key := registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
	if err := s.Core.SetCluster(t.Context(), command.Cause{}, key, "DEFAULT", registry.ClusterChange{Checker: &registry.HealthCheck{Type: registry.CheckNone}}); err != nil {
		t.Fatal(err)
	}
	for _, healthy := range []bool{false, true} {
		got := s.Call(t, "PUT", "/v2/ns/health/instance", fmt.Sprint(instance, "&healthy=", healthy))
		if s.Store.View(key).Instances[0].Healthy != healthy {
			t.Errorf("healthy=%v had no effect: %+v", healthy, got)
		}
	}
}
