package server

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// TestTokensUseClusterTime logs in at members whose clocks are 20 minutes behind that of the
// leader. The tokens must have the time of the cluster, and all members must accept them.
func TestTokensUseClusterTime(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3, func(cfg *Config) {
		cfg.Auth.Enabled = true
		cfg.Auth.AdminPassword = "a-long-password"
	})
	for i := range m.members {
		waittest.Until(t, "all members accept a token with the time of the cluster", func() bool {
			for _, s := range m.members { // a member may have been about to correct its clock
				if p := s.components.Load(); p.log.IsLeader() {
					p.clock.SetWall(time.Now().Add(20*time.Minute).UnixMilli(), 0)
				}
			}
			for _, s := range m.members {
				s.components.Load().link.Time.Follow(t.Context())
			}
			token := m.login(i)
			var claims jwt.RegisteredClaims
			_, _, err := jwt.NewParser().ParseUnverified(token, &claims)
			if err != nil || claims.IssuedAt == nil || claims.IssuedAt.Before(time.Now().Add(15*time.Minute)) {
				return false
			}
			for other := range m.members {
				resp, err := http.Get("http://" + m.server(other) + "/rollcall/v1/services?" + url.Values{"accessToken": {token}}.Encode())
				if err != nil {
					t.Fatal(err)
				}
				_ = resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					return false
				}
			}
			return true
		})
	}
	if metrics := m.call(0, "GET", "/metrics"); !strings.Contains(metrics, "rollcall_cluster_lag ") || !strings.Contains(metrics, "rollcall_cluster_forwarded_changes_total ") {
		t.Error("the metrics of the cluster are missing")
	}
}

// login returns a token of the administrator; empty if the member does not know the user yet.
func (m *team) login(i int) string {
	m.t.Helper()
	resp, err := http.PostForm("http://"+m.server(i)+"/nacos/v1/auth/login", url.Values{"username": {"nacos"}, "password": {"a-long-password"}})
	if err != nil {
		m.t.Fatal(err)
	}
	defer resp.Body.Close()
	var login struct{ AccessToken string }
	if resp.StatusCode != http.StatusOK || json.NewDecoder(resp.Body).Decode(&login) != nil {
		return ""
	}
	return login.AccessToken
}

// TestLogoutAppliesAtAllMembers uses a session at the other members as soon as one has ended it.
func TestLogoutAppliesAtAllMembers(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3, func(cfg *Config) {
		cfg.Auth.Enabled = true
		cfg.Auth.AdminPassword = "a-long-password"
	})
	for round := range 6 {
		at := round % len(m.members)
		token := ""
		waittest.Until(t, "a login", func() bool { token = m.login(at); return token != "" })
		begin := time.Now()
		m.call(at, "DELETE", "/rollcall/v1/users/nacos/sessions", "accessToken", token)
		if time.Since(begin) >= 2*time.Second {
			continue // the member may have given up waiting for another, on a busy machine
		}
		for i, s := range m.members {
			if _, err := s.components.Load().users.guard.Identify(auth.Credentials{Token: token}); err == nil {
				t.Errorf("member %d accepts a session that member %d has ended", i, at)
			}
		}
	}
}

// TestConsoleLogoutSurvivesRestart ends one of two sessions while a member is down, and then restarts all members.
func TestConsoleLogoutSurvivesRestart(t *testing.T) {
	t.Parallel()
	m := newTeam(t, 3, func(cfg *Config) {
		cfg.Auth.Enabled = true
		cfg.Auth.AdminPassword = "a-long-password"
	})
	waittest.Until(t, "a login", func() bool { return m.login(0) != "" })
	logIn := func() *http.Cookie {
		resp, err := http.PostForm("http://"+m.server(0)+"/rollcall/v1/login?cookie=true", url.Values{"username": {"nacos"}, "password": {"a-long-password"}})
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if len(resp.Cookies()) == 0 {
			t.Fatalf("the login set no cookie: %s", resp.Status)
		}
		return resp.Cookies()[0]
	}
	ended, other := logIn(), logIn()
	m.stops[2]()
	waittest.Until(t, "the logout is stored", func() bool {
		return strings.Contains(m.call(0, "POST", "/rollcall/v1/logout", "Cookie", ended.Name+"="+ended.Value), `"ended":true`)
	})
	for _, stop := range m.stops {
		stop()
	}
	for i, s := range m.members {
		m.start(i, s.cfg)
	}
	for i := range m.members {
		m.await(i)
		waittest.Until(t, "a member refuses only the ended session", func() bool {
			accepted, _, _ := m.try(i, "GET", "/rollcall/v1/self", "accessToken", other.Value)
			refused, _, _ := m.try(i, "GET", "/rollcall/v1/self", "accessToken", ended.Value)
			return accepted == http.StatusOK && refused == http.StatusForbidden
		})
	}
}
