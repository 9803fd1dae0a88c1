package cli

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// TestTokenEnds: a command that lasts longer than its token logs in again.
func TestTokenEnds(t *testing.T) {
	t.Parallel()
	logins := 0
	server := newFakeServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/login"):
			logins++
			fmt.Fprintf(w, `{"accessToken":"token-%d"}`, logins)
		case r.Header.Get("Authorization") != "Bearer token-2":
			http.Error(w, "token expired!", http.StatusForbidden)
		}
	}))
	t.Cleanup(server.Close)
	u, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	c := &remote.Client{Servers: []*url.URL{u}, HTTP: server.Client(), Login: &remote.Login{User: "u", Password: "p"}}
	for n, want := range []bool{false, true, true} { // the first call finds out
		body, err := c.Do(t.Context(), http.MethodGet, remote.OperatorAPI+"/history", nil)
		if (err == nil) != want {
			t.Errorf("call %d: got %v", n+1, err)
		}
		if err == nil {
			_ = body.Close()
		}
	}
	if logins != 2 {
		t.Errorf("%d logins, want 2", logins)
	}
}
