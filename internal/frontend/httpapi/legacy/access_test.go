package legacy

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestTargets(t *testing.T) {
	api := newTestAPI(t, httpapitest.Running(time.Now())).api
	const later = "Nacos-Java-Client:v1.4.2"
	for _, tt := range []struct {
		target, agent string
		want          httpd.Target
	}{
		{"regService?serviceName=a&dom=b", "", httpd.Target{Namespace: "public", Group: "DEFAULT_GROUP", Service: "a"}},
		{"remvDom?serviceName=a&dom=b", "", httpd.Target{Namespace: "public", Group: "DEFAULT_GROUP", Service: "b"}},
		{"clientBeat?dom=b&groupName=g&namespaceId=n", "", httpd.Target{Namespace: "n", Group: "DEFAULT_GROUP", Service: "b"}},
		{"clientBeat?dom=b&groupName=g&namespaceId=n", later, httpd.Target{Namespace: "n", Group: "g", Service: "b"}},
		{"srvIPXT?dom=b&groupName=g&namespaceId=n", "", httpd.Target{Namespace: "n", Group: "DEFAULT_GROUP", Service: "b"}},
		{"srvIPXT?serviceName=a&dom=b&groupName=g&namespaceId=n", later, httpd.Target{Namespace: "n", Group: "g", Service: "a"}},
		{"allDomNames?dom=b&namespaceId=n", "", httpd.Target{}},
		{"ip4Dom2?dom=n%23%23g%40%40b&namespaceId=m", "", httpd.Target{Namespace: "n", Group: "g", Service: "b"}},
		{"searchDom?dom=b&namespaceId=n", "", httpd.Target{Namespace: "n"}},
		{"getDomsByIP?dom=b&namespaceId=n", "", httpd.Target{}},
	} {
		got := httpapitest.AccessOf(t, httpapitest.Groups(), api.Routes(), "GET", "/v1/ns/api/"+tt.target, "User-Agent", tt.agent)
		if got.Target != tt.want {
			t.Errorf("%s from %q: got %+v, want %+v", tt.target, tt.agent, got.Target, tt.want)
		}
	}
}
