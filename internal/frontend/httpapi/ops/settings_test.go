package ops_test

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestSettingsOfAService(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	service := []string{"namespace=dev", "group=g", "service=orders"}
	target := "/rollcall/v1/service?" + query(service...)
	r.must("POST", target+"&protectThreshold=1")
	want := ask[opsv1.ServiceSettings](r, "service", service...)
	const selector = "CONSUMER.label.zone=PROVIDER.label.zone"
	for _, step := range []struct {
		param  string
		change func()
	}{
		{"disabled=true", func() { want.Disabled = true }},
		{"selector=" + selector, func() { want.Selector = selector }},
		{"protectThreshold=0", func() { want.ProtectThreshold = 0 }},
		{"selector=", func() { want.Selector = "" }},
		{"disabled=false", func() { want.Disabled = false }},
	} {
		r.must("PATCH", target+"&"+query(step.param))
		step.change()
		if got := ask[opsv1.ServiceSettings](r, "service", service...); !reflect.DeepEqual(got, want) {
			t.Errorf("after %s: got %+v, want %+v", step.param, got, want)
		}
	}
	for _, wrong := range []string{"protectThreshold=1.01", "protectThreshold=-0.01", "protectThreshold=NaN", "disabled=perhaps", "selector=zone"} {
		if got := r.refusal("PATCH", target+"&"+query(wrong), http.NoBody); !strings.HasPrefix(got, "400 ") {
			t.Errorf("%s: got %s", wrong, got)
		}
	}
	r.must("DELETE", target)
	if got := r.refusal("GET", target, http.NoBody); !strings.HasPrefix(got, "404 ") {
		t.Errorf("after the deletion: got %s", got)
	}
}
