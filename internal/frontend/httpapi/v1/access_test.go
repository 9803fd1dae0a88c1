package v1

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// TestTargets checks which part of the registry a permission is needed for. Calls that
// ignore serviceName must not be opened by a permission for one service.
func TestTargets(t *testing.T) {
	api := newTestAPI(t, httpapitest.Running(time.Now())).api
	for _, tt := range []struct {
		method, target string
		want           httpd.Target
	}{
		{"POST", "/v1/ns/instance?serviceName=a", httpd.Target{Namespace: "public", Group: "DEFAULT_GROUP", Service: "a"}},
		{"POST", "/v1/ns/instance?serviceName=g%40%40a&groupName=h&namespaceId=n", httpd.Target{Namespace: "n", Group: "g", Service: "a"}},
		{"PUT", "/v1/ns/instance/beat?dom=a&groupName=h", httpd.Target{Namespace: "public", Group: "h", Service: "a"}},
		{"GET", "/v1/ns/service/list?serviceName=a", httpd.Target{Namespace: "public", Group: "DEFAULT_GROUP"}},
		{"GET", "/v1/ns/service/list?serviceName=a&groupName=*", httpd.Target{Namespace: "public"}},
		{"GET", "/v1/ns/service/names?serviceName=a", httpd.Target{}},
		{"GET", "/v1/ns/service/names?namespaceId=n", httpd.Target{Namespace: "n"}},
		{"GET", "/v1/ns/service/subscribers?serviceName=a&namespaceId=n", httpd.Target{Namespace: "n"}},
		{"GET", "/v1/ns/instance/statuses?key=n%23%23g%40%40a&serviceName=b", httpd.Target{Namespace: "n", Group: "g", Service: "a"}},
		{"GET", "/v1/ns/instance/statuses?serviceName=b", httpd.Target{}},
		{"GET", "/v1/ns/catalog/services?serviceName=a", httpd.Target{Namespace: "public"}},
	} {
		if got := httpapitest.AccessOf(t, api.Groups(), api.Routes(), tt.method, tt.target); got.Target != tt.want {
			t.Errorf("%s %s: got %+v, want %+v", tt.method, tt.target, got.Target, tt.want)
		}
	}
}
