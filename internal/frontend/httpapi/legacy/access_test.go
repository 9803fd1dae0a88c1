package legacy

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
)

func TestTargets(t *testing.T) {
	api := newTestAPI(t, httpapitest.Running(time.Now())).api
	const later = "Nacos-Java-Client:v1.4.2"
	for _, tt := range []struct {
		target, agent string
		want          auth.Resource
	}{
		{"regService?serviceName=a&dom=b", "", auth.Resource{Namespace: "public", Group: "DEFAULT_GROUP", Name: "a"}},
		{"remvDom?serviceName=a&dom=b", "", auth.Resource{Namespace: "public", Group: "DEFAULT_GROUP", Name: "b"}},
		{"clientBeat?dom=b&groupName=g&namespaceId=n", "", auth.Resource{Namespace: "n", Group: "DEFAULT_GROUP", Name: "b"}},
		{"clientBeat?dom=b&groupName=g&namespaceId=n", later, auth.Resource{Namespace: "n", Group: "g", Name: "b"}},
		{"srvIPXT?dom=b&groupName=g&namespaceId=n", "", auth.Resource{Namespace: "n", Group: "DEFAULT_GROUP", Name: "b"}},
		{"srvIPXT?serviceName=a&dom=b&groupName=g&namespaceId=n", later, auth.Resource{Namespace: "n", Group: "g", Name: "a"}},
		{"allDomNames?dom=b&namespaceId=n", "", auth.Resource{}},
		{"ip4Dom2?dom=n%23%23g%40%40b&namespaceId=m", "", auth.Resource{Namespace: "n", Group: "g", Name: "b"}},
		{"searchDom?dom=b&namespaceId=n", "", auth.Resource{Namespace: "n"}},
		{"getDomsByIP?dom=b&namespaceId=n", "", auth.Resource{}},
	} {
		got := httpapitest.AccessOf(t, httpapitest.Groups(), api.Routes(), "GET", "/v1/ns/api/"+tt.target, "User-Agent", tt.agent)
		if got.Resource != tt.want {
			t.Errorf("%s from %q: got %+v, want %+v", tt.target, tt.agent, got.Resource, tt.want)
		}
	}
}
