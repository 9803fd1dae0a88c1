package v1

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// The statuses, texts and names of fields are those of a real Nacos 2.5.1.
func TestToolsOfGeneration2(t *testing.T) {
	s := newTestAPI(t, httpapitest.Stopped{})
	s.api.generation = func() registry.Generation { return registry.Generation2 }
	s.api.auth = true
	s.start(t)
	cluster := "PUT /cluster?serviceName=a&clusterName=DEFAULT&checkPort=81&useInstancePort4Check=false&healthChecker=" + escape(`{"type":"TCP"}`)
	for _, step := range []struct {
		request string
		status  int
		part    string
	}{
		{"GET /service", 400, "serviceName"},
		{"GET /service?serviceName=a", 400, "service not found, namespace: public"},
		{"PUT /service?serviceName=a&protectThreshold=0", 400, "service DEFAULT_GROUP@@a not found!"},
		{"DELETE /service?serviceName=a", 400, "service DEFAULT_GROUP@@a not found!"},
		{cluster, 400, "service not found:DEFAULT_GROUP@@a"},
		{"GET /catalog/service?serviceName=a", 404, "service DEFAULT_GROUP@@a is not found!"},
		{"POST /instance?serviceName=a&ip=10.0.0.1&port=80&weight=0.001", 200, "ok"},
		{"GET /instance/list?serviceName=a", 200, `"weight":0.001`},
		{"GET /catalog/instances?serviceName=a&clusterName=c&pageNo=1&pageSize=1", 404, "cluster c is not found!"},
		{"GET /catalog/instances?serviceName=a", 400, "clusterName"},
		{"POST /service?serviceName=a", 400, "specified service DEFAULT_GROUP@@a already exists!"},
		{"DELETE /service?serviceName=a", 400, "Service DEFAULT_GROUP@@a is not empty"},
		{"POST /service?serviceName=a/b$c", 200, "ok"},
		{cluster, 200, "ok"},
		{"GET /catalog/service?serviceName=a", 200, `"defaultCheckPort":81`},
		{"GET /nacos/v1/core/cluster/nodes", 200, `"version":"2.5.1"`},
		{"GET /nacos/v1/console/server/state", 200, `"auth_enabled":"true"`},
		{"GET /nacos/v1/console/namespaces?show=all&namespaceId=", 200, `"namespaceShowName":"public"`},
	} {
		method, target, _ := strings.Cut(step.request, " ")
		got := s.send(t, method, target, "")
		if got.status != step.status || !strings.Contains(got.body, step.part) || strings.HasPrefix(got.body, "caused: ") {
			t.Errorf("%s: got %d %s, want %d with %s", step.request, got.status, got.body, step.status, step.part)
		}
	}
}
