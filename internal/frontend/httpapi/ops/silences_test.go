package ops_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestSilenceHasItsScopeAndAuthor(t *testing.T) {
	t.Parallel()
	r := newGuardedRig(t)
	params := []string{"namespace=prod", "group=FINANCE", "application=payment-eu", "for=2h", "reason=a move"}
	if got := r.refusal("POST", "/rollcall/v1/silences?"+query(append(params, r.billing)...), http.NoBody); !strings.HasPrefix(got, "403 ") {
		t.Errorf("a reader got %s", got)
	}
	r.must("POST", "/rollcall/v1/silences?"+query(append(params, r.admin)...))
	list := ask[opsv1.Silences](r.rig, "silences", r.admin).Silences
	if len(list) != 1 {
		t.Fatalf("got %+v", list)
	}
	got := list[0]
	want := opsv1.Silence{
		ID: got.ID, SilenceScope: opsv1.SilenceScope{Namespace: "prod", Group: "FINANCE", Application: "payment-eu"},
		Created: got.Created, Until: got.Created + (2 * time.Hour).Milliseconds(), By: "nacos", Reason: "a move", Active: true, MayEnd: true,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	r.must("DELETE", fmt.Sprintf("/rollcall/v1/silences/%d?%s", got.ID, query(r.admin)))
	if left := ask[opsv1.Silences](r.rig, "silences", r.admin).Silences; len(left) != 0 {
		t.Errorf("left %+v", left)
	}
}
