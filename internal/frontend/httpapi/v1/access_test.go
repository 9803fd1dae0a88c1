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
