package moderntest

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// GroupedNames checks that every call with a service name accepts group@@service, and refuses
// a groupName that contradicts it. instance is the path for registrations; nameless are the
// paths of calls without a service name.
func GroupedNames(t *testing.T, newAPI func(modern.Deps) API, instance string, nameless ...string) {
	s := New(t, newAPI).Start(t)
	for _, service := range []string{"orders", "stock"} {
		if got := s.Call(t, "POST", instance, "ip=10.0.0.1&port=80&serviceName=g@@"+service); got.Status != 200 {
			t.Fatalf("register in g@@%s: %+v", service, got)
		}
	}
	s.Call(t, "POST", instance, "ip=10.0.0.2&port=80&serviceName=g@@stock&groupName=g")
	for service, want := range map[string]int{"orders": 1, "stock": 2} {
		view := s.Store.View(registry.ServiceKey{Namespace: "public", Group: "g", Name: service})
		if view == nil || len(view.Instances) != want {
			t.Errorf("g@@%s: got %+v, want %d instances", service, view, want)
		}
	}

	const rest = "&ip=10.0.0.1&port=80&weight=1&enabled=true&healthy=true&pageNo=1&pageSize=10&metadata={%22a%22:%22b%22}" +
		"&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker={%22type%22:%22TCP%22}"
	tried := 0
	for _, r := range s.routes {
		if !strings.Contains(r.Path, "/ns/") || strings.Contains(r.Path, "{") || slices.Contains(nameless, r.Path) {
			continue
		}
		tried++
		for _, method := range r.Methods {
			got := s.Call(t, method, r.Path, "serviceName=g@@orders&groupName=DEFAULT_GROUP"+rest)
			if got.Status != 400 || !strings.Contains(got.Body, "names the group 'g'") {
				t.Errorf("%s %s with another groupName: got %d %s, want a refusal", method, r.Path, got.Status, got.Body)
			}
		}
	}
	if tried < 10 {
		t.Errorf("tested only %d calls, want 10 or more", tried)
	}
}
