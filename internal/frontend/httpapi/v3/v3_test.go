package v3

import (
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
	"github.com/rollcall-registry/rollcall/internal/naming"
)

func TestNotReady(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Fake.Ready = errors.New("still reading")
	for path, status := range map[string]int{
		"/v3/admin/core/state/readiness": 200, "/v3/console/health/readiness": 500,
	} {
		got := s.Call(t, "GET", path, "")
		if got.Status != status || got.Body != `{"code":30000,"message":"still reading","data":null}` {
			t.Errorf("%s: got %d %s", path, got.Status, got.Body)
		}
	}
	for _, path := range []string{"/v3/admin/core/state/liveness", "/v3/console/health/liveness"} {
		if got := s.Call(t, "GET", path, ""); got.Status != 200 || !strings.Contains(got.Body, `"ok"`) {
			t.Errorf("%s: got %d %s", path, got.Status, got.Body)
		}
	}
}

func TestLoaderAndLogCalls(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Connect(t)
	const loader = "/v3/admin/core/loader"
	s.Call(t, "POST", loader+"/reloadCurrent", "count=0")
	s.Call(t, "POST", loader+"/reloadCurrent", "count=3")
	s.Call(t, "POST", loader+"/reloadClient", "connectionId=1700000000000_10.0.0.5_51234&redirectAddress=10.0.0.6:8848")
	s.Call(t, "PUT", "/v3/admin/ns/ops/log", "logName=naming&logLevel=WARN")
	if !slices.Equal(s.Fake.Sheds, []int{3}) {
		t.Errorf("shed %v", s.Fake.Sheds)
	}
	if !slices.Equal(s.Fake.Resets, []string{"1700000000000_10.0.0.5_51234 to 10.0.0.6:8848"}) {
		t.Errorf("reset %q", s.Fake.Resets)
	}
	if s.Fake.Level != slog.LevelWarn {
		t.Errorf("level %v", s.Fake.Level)
	}
	s.Call(t, "PUT", "/v3/admin/ns/ops/log", "logName=naming&logLevel=nonsense")
	if s.Fake.Level != slog.LevelWarn {
		t.Errorf("level %v", s.Fake.Level)
	}
}

func TestPages(t *testing.T) {
	for _, tt := range []struct {
		p     page
		total int
		want  string
	}{
		{page{1, 10}, 0, `{"totalCount":0,"pageNumber":1,"pagesAvailable":0,"pageItems":null}`},
		{page{2, 10}, 19, `{"totalCount":19,"pageNumber":2,"pagesAvailable":2,"pageItems":null}`},
		{page{1, 10}, 20, `{"totalCount":20,"pageNumber":1,"pagesAvailable":3,"pageItems":null}`},
		{page{1, 0}, 2, `{"totalCount":2,"pageNumber":1,"pagesAvailable":3,"pageItems":null}`},
	} {
		if got, _ := json.Marshal(tt.p.with(nil, tt.total)); string(got) != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}

func TestMultipart(t *testing.T) { moderntest.Multipart(t, newAPI, "/v3/client/ns/instance") }

func TestGroupedNames(t *testing.T) {
	const admin, console = "/v3/admin/ns", "/v3/console/ns"
	moderntest.GroupedNames(t, newAPI, "/v3/client/ns/instance",
		admin+"/service/list", admin+"/service/selector/types", admin+"/health/checkers",
		admin+"/ops/switches", admin+"/ops/metrics", admin+"/ops/log",
		admin+"/client/list", admin+"/client", admin+"/client/publish/list", admin+"/client/subscribe/list", admin+"/client/distro",
		console+"/service/list", console+"/service/selector/types")
}

func TestSearchGroupedName(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	for _, name := range []string{"g@@orders", "g@@stock", "h@@orders"} {
		s.Call(t, "POST", "/v3/admin/ns/service", "serviceName="+name)
	}
	for query, want := range map[string]string{
		"serviceNameParam=orders":                     `"totalCount":2`,
		"serviceNameParam=g@@orders":                  `"totalCount":1`,
		"serviceNameParam=g@@":                        `"totalCount":2`,
		"serviceNameParam=g@@orders&groupNameParam=g": `"totalCount":1`,
		"serviceNameParam=g@@orders&groupNameParam=h": `"totalCount":0`,
	} {
		if got := s.Call(t, "GET", "/v3/admin/ns/service/list", query); !strings.Contains(got.Body, want) {
			t.Errorf("%s: got %s, want %s", query, got.Body, want)
		}
	}
}

func TestTargets(t *testing.T) {
	moderntest.Targets(t, newAPI, map[string]auth.Resource{
		"/v3/admin/ns/service/list":   {Namespace: "dev"},
		"/v3/console/ns/service/list": {Namespace: "dev"},
	})
}

// twoMembers is a cluster in which this server appears twice.
type twoMembers struct{ self naming.Member }

func (m twoMembers) Self() naming.Member      { return m.self }
func (m twoMembers) Members() []naming.Member { return []naming.Member{m.self, m.self} }

func TestStateOfACluster(t *testing.T) {
	s := moderntest.New(t, func(d modern.Deps) moderntest.API {
		d.Members = twoMembers{d.Members.Self()}
		return New(d)
	}).Start(t)
	if got := s.Call(t, "GET", "/v3/console/server/state", ""); !strings.Contains(got.Body, `"startup_mode":"cluster"`) {
		t.Errorf("got %s", got.Body)
	}
}

func TestAccess(t *testing.T) { moderntest.Access(t, newAPI) }

func TestClientWithALogin(t *testing.T) {
	const service = "?namespaceId=dev&groupName=g&serviceName=orders&clusterName=c1"
	const instance = " /v3/client/ns/instance" + service + "&ip=10.0.0.1&port=80"
	moderntest.Client(t, newAPI, httpapitest.Client{
		Agent: "Nacos-Java-Client:v3.0.3", Register: "POST" + instance, Beat: "POST" + instance + "&heartBeat=true",
		Deregister: "DELETE" + instance, Lookup: "GET /v3/client/ns/instance/list" + service,
	})
}

func TestListWithoutEmptyServices(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Call(t, "POST", "/v3/admin/ns/service", "serviceName=empty")
	s.Call(t, "POST", "/v3/admin/ns/instance", "serviceName=used&ip=10.0.0.1&port=80&enabled=false")
	for ignore, want := range map[string]string{"false": `"totalCount":2`, "true": `"totalCount":1`} {
		got := s.Call(t, "GET", "/v3/admin/ns/service/list", "ignoreEmptyService="+ignore).Body
		if !strings.Contains(got, want) || !strings.Contains(got, `"ipCount":1`) {
			t.Errorf("ignoreEmptyService=%s: got %s", ignore, got)
		}
	}
}

func TestListShowsProtection(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Call(t, "POST", "/v3/admin/ns/instance", "serviceName=orders&ip=10.0.0.1&port=80&healthy=false")
	if got := s.Call(t, "GET", "/v3/admin/ns/service/list", "").Body; !strings.Contains(got, `"triggerFlag":"true"`) {
		t.Errorf("got %s", got)
	}
}

func TestLookUpWithoutClusterListsAll(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	s.Call(t, "POST", "/v3/client/ns/instance", "serviceName=web&ip=10.0.0.1&port=1&clusterName=east")
	s.Call(t, "POST", "/v3/client/ns/instance", "serviceName=web&ip=10.0.0.2&port=1")
	for _, api := range []string{"client", "admin", "console"} {
		for filter, want := range map[string]int{"": 2, "&clusterName=": 2, "&clusterName=DEFAULT": 1, "&clusterName=east": 1} {
			if got := s.Call(t, "GET", "/v3/"+api+"/ns/instance/list", "serviceName=web"+filter); strings.Count(got.Body, `"ip"`) != want {
				t.Errorf("%s API, %q: got %s, want %d instances", api, filter, got.Body, want)
			}
		}
	}
}

func TestConsoleRemovesPersistentInstances(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	const instance = "serviceName=db&ip=10.0.0.1&port=1"
	s.Call(t, "POST", "/v3/admin/ns/instance", instance+"&ephemeral=false")
	got := []int{
		s.Call(t, "DELETE", "/v3/console/ns/instance", instance+"&ephemeral=true").Status,
		s.Call(t, "GET", "/v3/admin/ns/instance", instance).Status,
		s.Call(t, "DELETE", "/v3/console/ns/instance", instance).Status,
		s.Call(t, "GET", "/v3/admin/ns/instance", instance).Status,
	}
	if want := []int{400, 200, 200, 404}; !slices.Equal(got, want) {
		t.Errorf("got the statuses %v, want %v", got, want)
	}
}

func TestAICallsAreExplained(t *testing.T) {
	s := moderntest.New(t, newAPI).Start(t)
	for _, path := range []string{"/v3/admin/ai/mcp/list", "/v3/console/ai/a2a", "/v3/client/ai/prompt"} {
		if got := s.Call(t, "GET", path, ""); got.Status != 501 || !strings.Contains(got.Body, "AI registry") {
			t.Errorf("%s: got %d %s", path, got.Status, got.Body)
		}
	}
}
