package ops_test

import (
	"net/http"
	"strings"
	"testing"
)

// TestTooManyTargets checks that a request with too many instances is refused. Otherwise the
// server would ignore the last parameters and report success.
func TestTooManyTargets(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for _, method := range []string{"PATCH", "DELETE"} {
		form := "weight=0&service=orders" + strings.Repeat("&instance=10.0.0.1:80", 5000)
		status, body := r.do(method, "/rollcall/v1/instances", strings.NewReader(form), "Content-Type", "application/x-www-form-urlencoded")
		if want := "the limit is 1000 instances"; status != http.StatusBadRequest || !strings.Contains(body, want) {
			t.Errorf("%s: got %d %s, want 400 with %q", method, status, body, want)
		}
	}
}
