package opswire

import (
	"errors"
	"log/slog"
	"math"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func TestReply(t *testing.T) {
	const hidden = `the request failed; the server's log says why","errorCode":{"code":"internal"}}`
	internal := errors.New("open /var/lib/rollcall/raft: permission denied")
	for name, tt := range map[string]struct {
		answer any
		err    error
		status int
		body   string
		logged string
	}{
		"answer":               {[]int{1}, During("count", nil), 200, `[1]`, ""},
		"refusal":              {[]int{1}, Refusef(409, "no"), 409, `{"error":"no","errorCode":{"code":"general-conflict"}}`, ""},
		"refusal of an action": {nil, During("count", command.Refuse(command.Unavailable, "", "", "no")), 503, `{"error":"count: no","errorCode":{"code":"general-try-again"}}`, ""},
		"internal error":       {nil, internal, 500, `{"error":"` + hidden, internal.Error()},
		"internal, in action":  {nil, During("count", internal), 500, `{"error":"count: ` + hidden, internal.Error()},
		"answer without JSON":  {math.NaN(), nil, 500, `{"error":"` + hidden, "NaN"},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			handler := Reply(slog.New(slog.NewTextHandler(&log, nil)), func(*httpd.Exchange) (any, error) { return tt.answer, tt.err })
			server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, httpd.Get("/count", httpd.Open, handler))
			got := httpapitest.Ask(t, server, httpapitest.WireRequest{Method: "GET", Target: "/count"})
			if got.Status != tt.status || got.Body != tt.body {
				t.Errorf("got %d %s, want %d %s", got.Status, got.Body, tt.status, tt.body)
			}
			if text := log.String(); !strings.Contains(text, tt.logged) || tt.logged == "" && text != "" {
				t.Errorf("the log has %q, want %q", text, tt.logged)
			}
		})
	}
}
