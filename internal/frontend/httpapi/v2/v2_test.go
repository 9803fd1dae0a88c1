package v2

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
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
