package ops_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestUndoOfAWeightEndsNoDrain(t *testing.T) {
	t.Parallel()
	r := newQuietRig(t)
	const instance = "?service=orders&instance=10.0.0.1:80"
	r.must("POST", "/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=80&ephemeral=false")
	r.must("PATCH", "/rollcall/v1/instances"+instance+"&weight=5")
	r.must("POST", "/rollcall/v1/instances/drain"+instance)
	if got := r.refusal("PATCH", "/rollcall/v1/instances"+instance+"&weight=1&ifWeight=4", http.NoBody); !strings.HasPrefix(got, "409 ") {
		t.Errorf("after another change of the weight, got %s", got)
	}
	_, got := r.do("PATCH", "/rollcall/v1/instances"+instance+"&weight=2&ifWeight=5", http.NoBody)
	if !strings.Contains(got, `"drained":true`) || !strings.Contains(got, `"keptWeight":2`) {
		t.Errorf("got %s, want a drained instance with the former weight", got)
	}
}
