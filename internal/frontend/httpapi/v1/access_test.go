package v1

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
)

// TestTargets checks which part of the registry a permission is needed for. Calls that
// ignore serviceName must not be opened by a permission for one service.
func TestTargets(t *testing.T) {
	api := newTestAPI(t, httpapitest.Running(time.Now())).api
	for _, tt := range []struct {
		method, target string
		want           auth.Resource
	}{
		{"POST", "/v1/ns/instance?serviceName=a", auth.Resource{Namespace: "public", Group: "DEFAULT_GROUP", Name: "a"}},
		{"POST", "/v1/ns/instance?serviceName=g%40%40a&groupName=h&namespaceId=n", auth.Resource{Namespace: "n", Group: "g", Name: "a"}},
		{"PUT", "/v1/ns/instance/beat?dom=a&groupName=h", auth.Resource{Namespace: "public", Group: "h", Name: "a"}},
		{"GET", "/v1/ns/service/list?serviceName=a", auth.Resource{Namespace: "public", Group: "DEFAULT_GROUP"}},
		{"GET", "/v1/ns/service/list?serviceName=a&groupName=*", auth.Resource{Namespace: "public"}},
		{"GET", "/v1/ns/service/names?serviceName=a", auth.Resource{}},
		{"GET", "/v1/ns/service/names?namespaceId=n", auth.Resource{Namespace: "n"}},
		{"GET", "/v1/ns/service/subscribers?serviceName=a&namespaceId=n", auth.Resource{Namespace: "n"}},
		{"GET", "/v1/ns/instance/statuses?key=n%23%23g%40%40a&serviceName=b", auth.Resource{Namespace: "n", Group: "g", Name: "a"}},
		{"GET", "/v1/ns/instance/statuses?serviceName=b", auth.Resource{}},
		{"GET", "/v1/ns/catalog/services?serviceName=a", auth.Resource{Namespace: "public"}},
	} {
		if got := httpapitest.AccessOf(t, api.Groups(), api.Routes(), tt.method, tt.target); got.Resource != tt.want {
			t.Errorf("%s %s: got %+v, want %+v", tt.method, tt.target, got.Resource, tt.want)
		}
	}
}

func TestAccess(t *testing.T) {
	api := newTestAPI(t, httpapitest.Stopped{}).api
	httpapitest.CheckAccess(t, api.Groups(), api.Routes())
}

func TestClientWithALogin(t *testing.T) {
	var events httpapitest.Events
	s := newTestAPI(t, httpapitest.Stopped{}, &events)
	const service = "?namespaceId=dev&serviceName=g@@orders"
	const instance = service + "&ip=10.0.0.1&port=80&clusterName=c1"
	httpapitest.Client{
		Agent: "Nacos-Java-Client:v1.4.8", Register: "POST /v1/ns/instance" + instance, Beat: "PUT /v1/ns/instance/beat" + instance,
		Deregister: "DELETE /v1/ns/instance" + instance, Lookup: "GET /v1/ns/instance/list" + service + "&clusters=c1",
		Subscribe: "GET /v1/ns/instance/list" + service + "&clusters=c1&udpPort=5000",
	}.Check(t, s.core, &events, s.api.Groups(), s.api.Routes())
}

func TestDescriptionsOfNamespacesNeedAPermission(t *testing.T) {
	s := newTestAPI(t, httpapitest.Stopped{})
	httpapitest.CheckDescriptions(t, s.core, s.api.Groups(), s.api.Routes(), "/v1/console/namespaces?show=all&namespaceId=")
}

func TestListOfNamespacesHasPermittedDescriptions(t *testing.T) {
	s := newTestAPI(t, httpapitest.Stopped{})
	httpapitest.CheckDescriptions(t, s.core, s.api.Groups(), s.api.Routes(), "/v1/console/namespaces?namespaceId=")
}
