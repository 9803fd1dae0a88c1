package v1

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestUpdateSetsAndRemovesTheSelector(t *testing.T) {
	s := newTestServer(t)
	const service = "serviceName=orders&protectThreshold=0"
	s.ok(t, "POST", "/service", service)
	for _, step := range [][2]string{
		{`{"type":"label","expression":"CONSUMER.label.zone=PROVIDER.label.zone"}`, registry.SelectorLabel},
		{`{"type":"none"}`, registry.SelectorNone},
	} {
		s.ok(t, "PUT", "/service", service+"&selector="+escape(step[0]))
		if got := s.store.View(key("orders")).Info.Selector; got.Type != step[1] {
			t.Errorf("after %s: got %+v", step[0], got)
		}
	}
}

func TestServiceListKeepsToItsNamespaceAndGroup(t *testing.T) {
	s := newTestServer(t)
	for _, params := range []string{"namespaceId=dev&serviceName=g@@wanted", "namespaceId=dev&serviceName=h@@other", "serviceName=g@@other"} {
		s.ok(t, "POST", "/instance", params+"&ip=10.0.0.1&port=80&metadata=zone=a")
	}
	for _, selector := range []string{"", `{"type":"label","expression":"INSTANCE.metadata.zone='a'"}`} {
		got := s.call(t, "GET", "/service/list", "namespaceId=dev&groupName=g&pageNo=1&pageSize=9&selector="+escape(selector)).body
		if !strings.Contains(got, "wanted") || strings.Contains(got, "other") {
			t.Errorf("with the selector %q: got %s", selector, got)
		}
	}
}

func TestSwitchForThisServerOnly(t *testing.T) {
	s := newTestServer(t)
	for debug, durable := range map[string]bool{"true": false, "false": true} {
		value := map[bool]string{false: "7001", true: "7002"}[durable]
		s.ok(t, "PUT", "/operator/switches", "entry=clientBeatInterval&value="+value+"&debug="+debug)
		var stored strings.Builder
		if err := s.store.Durable()(&stored); err != nil || strings.Contains(stored.String(), `"clientBeatInterval":`+value) != durable {
			t.Errorf("with debug=%s, the log has %s, %v", debug, &stored, err)
		}
	}
}

func TestCatalogShowsProtection(t *testing.T) {
	s := newTestServer(t)
	s.ok(t, "POST", "/instance", "serviceName=orders&ip=10.0.0.1&port=80&healthy=false")
	if got := s.call(t, "GET", "/catalog/services", "withInstances=false&pageNo=1&pageSize=9").body; !strings.Contains(got, `"triggerFlag":"true"`) {
		t.Errorf("got %s", got)
	}
}
