package server_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

func TestSigningKeysStayWithTheirSite(t *testing.T) {
	t.Parallel()
	start := func(site, restore string, options ...servertest.Option) (*servertest.Server, string) {
		s := servertest.New(t, append(options, withAuth, func(c *server.Config) { c.Sites.Name, c.Restore = site, restore })...)
		return s, loginAs(t, s, "nacos", adminPassword)
	}
	accepts := func(s *servertest.Server, session string) bool {
		status, _ := as(t, s, session, "GET", "/rollcall/v1/settings", nil)
		return status == http.StatusOK
	}
	write := func(content string) string {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for _, tt := range []struct {
		from, to string
		follows  bool // the source follows a site without a name
		keeps    bool // the source's sessions are valid after the restore
	}{
		{from: "east", to: "east", keeps: true},
		{from: "east", to: "", keeps: true},
		{from: "east", to: "west"},
		{from: "east", to: "main"},
		{from: "", to: "west"},
		{from: "west", to: "", follows: true},
	} {
		var options []servertest.Option
		if tt.follows {
			primary, session := start("", "")
			options = append(options, func(c *server.Config) { c.Sites.Follow, c.Sites.TokenFile = []string{primary.URL()}, write(session) })
		}
		source, ofSource := start(tt.from, "", options...)
		waittest.Until(t, "the source is ready", func() bool {
			status, _ := as(t, source, "", "GET", "/readyz", nil)
			return status == http.StatusOK
		})
		_, backup := as(t, source, ofSource, "GET", "/rollcall/v1/backup", nil)
		check := func(how string, restored *servertest.Server) {
			if got := accepts(restored, ofSource); got != tt.keeps {
				t.Errorf("%+v, %s: the source's session is accepted: %t", tt, how, got)
			}
			if got := accepts(source, loginAs(t, restored, "nacos", adminPassword)); got != (tt.from == tt.to) {
				t.Errorf("%+v, %s: the source accepts a new session: %t", tt, how, got)
			}
		}
		empty, _ := start(tt.to, write(backup))
		check("at the start", empty)

		running, own := start(tt.to, "")
		req, err := http.NewRequestWithContext(t.Context(), "POST", running.URL()+"/rollcall/v1/restore", strings.NewReader(backup))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+own)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("%+v: the restore has the status %d", tt, resp.StatusCode)
		}
		check("while it runs", running)
	}
}
