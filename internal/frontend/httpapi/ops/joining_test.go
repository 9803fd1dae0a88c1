package ops_test

import (
	"errors"
	"log/slog"
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/ops"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// member is a member of a cluster that only answers probes.
type member struct {
	ops.Self
	isReady bool
}

func (m member) Readiness() (ready bool, warning string) { return m.isReady, "this member is behind" }

// The Go SDK and the doctor decide by the header, so the test spells out its name and values.
func TestStateHeader(t *testing.T) {
	t.Parallel()
	log := slog.New(slog.DiscardHandler)
	start := func(server *httpd.Server, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return "http://" + httpapitest.Start(t, server)
	}
	joining := func(why error) string {
		return start(ops.NewJoiningServer(httpd.DefaultConfig(), func() error { return why }, nil, log))
	}
	running := func(m member) string {
		return start(ops.NewStatusServer(httpd.DefaultConfig(), ops.Config{Ready: func() error { return nil }, Self: m, Log: log}))
	}
	tests := []struct {
		name, method, url string
		status            int
		state             string
	}{
		{"look-up at a joining member", http.MethodGet, joining(nil) + "/nacos/v1/ns/instance/list", 503, "starting"},
		{"write to a server without data", http.MethodPost, joining(errors.New("no data")) + "/nacos/v1/cs/configs", 503, "starting"},
		{"probe of a joining member", http.MethodGet, joining(nil) + "/readyz", 503, ""},
		{"probe of a member that is behind", http.MethodGet, running(member{}) + "/readyz", 503, "avoided"},
		{"probe of a ready member", http.MethodGet, running(member{isReady: true}) + "/readyz", 200, ""},
	}
	for _, tt := range tests {
		answer, header := httpapitest.Send(t, tt.method, tt.url, "")
		if state := header.Get("X-Rollcall-State"); answer.Status != tt.status || state != tt.state {
			t.Errorf("%s: got %d with the state %q, want %d with %q", tt.name, answer.Status, state, tt.status, tt.state)
		}
	}
}
