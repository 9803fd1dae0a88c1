package legacy

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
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

func TestAccess(t *testing.T) {
	httpapitest.CheckAccess(t, nil, newTestAPI(t, httpapitest.Stopped{}).api.Routes())
}

func TestClientWithALogin(t *testing.T) {
	var events httpapitest.Events
	s := newTestAPI(t, httpapitest.Stopped{}, &events)
	const api, service = "GET /v1/ns/api/", "?namespaceId=dev&dom=orders"
	const instance = "?namespaceId=dev&serviceName=orders&ip=10.0.0.1&port=80&clusterName=c1"
	httpapitest.Client{
		Group: registry.DefaultGroup, NamedByBeat: true,
		Agent: "Nacos-Java-Client:v0.9.0", Register: api + "regService" + instance, Deregister: api + "deRegService" + instance,
		Beat:   api + "clientBeat" + service + `&beat={"ip":"10.0.0.1","port":80,"cluster":"c1"}`,
		Lookup: api + "srvIPXT" + service + "&clusters=c1", Subscribe: api + "srvIPXT" + service + "&clusters=c1&udpPort=5000",
	}.Check(t, s.core, &events, nil, s.api.Routes())
	if got := s.store.FindSubscribers(func(registry.ServiceKey) bool { return true })[0].Form; got != Form {
		t.Errorf("the subscriber would get packets of the form %q", got)
	}
}
