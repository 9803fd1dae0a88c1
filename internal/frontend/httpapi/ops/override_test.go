package ops_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestOverride(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	one := []string{"serviceName=orders", "ip=10.0.0.1", "port=80"}
	with := func(more ...string) []string { return append(append([]string{}, one...), more...) }
	r.register(with("metadata=version=1.0,zone=a", "weight=2")...)
	r.v1("PUT", "/instance", with("enabled=false")...)
	r.v1("PUT", "/instance", with("metadata=version=1.0,extra=1")...)
	r.must("PATCH", "/rollcall/v1/instances?service=orders&instance=10.0.0.1:80&metadata=%7B%22zone%22:null%7D")

	summary := func() string {
		return ask[opsv1.Explanation](r, "explain", "service=orders", "ip=10.0.0.1", "port=80").Summary
	}
	first := "An operator has overridden the registered values: enabled=false, metadata extra=1, no metadata zone. " +
		"`rollcall reset DEFAULT_GROUP@@orders 10.0.0.1:80` removes the override. "
	if got := summary(); !strings.HasPrefix(got, first) {
		t.Errorf("summary %q, want the overridden fields first", got)
	}

	r.register(with("namespaceId=dev")...)
	r.v1("PUT", "/instance", with("namespaceId=dev", "enabled=false")...)
	elsewhere := ask[opsv1.Explanation](r, "explain", "namespace=dev", "service=orders", "ip=10.0.0.1", "port=80").Summary
	if !strings.Contains(elsewhere, "rollcall reset --namespace dev DEFAULT_GROUP@@orders 10.0.0.1:80` removes the override") {
		t.Errorf("summary %q, want a command with the namespace", elsewhere)
	}

	const end = "/rollcall/v1/override?service=orders&ip=10.0.0.1&port=80"
	r.must("DELETE", end)
	i := ask[opsv1.Instances](r, "instances", "service=orders").Instances[0]
	if !i.Enabled || i.Override != nil || i.Metadata["zone"] != "a" || i.Metadata["extra"] != "" {
		t.Errorf("after the end of the override: %+v", i)
	}
	for target, want := range map[string]string{
		end:                                    "404 there is no override for 10.0.0.1:80 in cluster DEFAULT of DEFAULT_GROUP@@orders, namespace public",
		"/rollcall/v1/override?service=orders": "400 service, ip: the service or the address of the instance is missing",
		"/rollcall/v1/override?service=orders&ip=10.0.0.1&port=-1": `400 port: "-1" is not a whole number from 0 to 65535`,
	} {
		if got := r.refusal("DELETE", target, http.NoBody); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

// TestOverrideOfExpiredInstance checks that an override stays after its instance has expired, for
// the next instance at the same address, and that an explanation says so.
func TestOverrideOfExpiredInstance(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80")
	r.v1("PUT", "/instance", "serviceName=orders", "ip=10.0.0.1", "port=80", "weight=5")
	r.register("serviceName=orders", "ip=10.0.0.1", "port=80", brief) // only now, so that it cannot expire before the override
	question := []string{"service=orders", "ip=10.0.0.1", "port=80"}
	waittest.Until(t, "the instance expires", func() bool {
		return len(ask[opsv1.Explanation](r, "explain", question...).Candidates) == 0
	})
	const want = "An operator's override is kept for the next instance that registers at 10.0.0.1:80: weight=5. "
	if e := ask[opsv1.Explanation](r, "explain", question...); !strings.HasPrefix(e.Summary, want) || *e.Override.Weight != 5 {
		t.Errorf("summary %q, want %q first", e.Summary, want)
	}
}
