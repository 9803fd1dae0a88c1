package server_test

import (
	"encoding/json"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestNoDefaultCredentials tries what opens a Nacos server with default settings, and a session of another Rollcall server
// with the same settings.
func TestNoDefaultCredentials(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withAuth)
	for name, tt := range map[string]struct {
		headers []string
		status  int
	}{
		"own session":       {[]string{"accessToken", loginAs(t, s, "nacos", adminPassword)}, 200},
		"foreign session":   {[]string{"accessToken", loginAs(t, servertest.New(t, withAuth), "nacos", adminPassword)}, 403},
		"default password":  {[]string{"username", "nacos", "password", "nacos"}, 403},
		"identity header":   {[]string{"serverIdentity", "security"}, 403},
		"agent of a server": {[]string{"User-Agent", "Nacos-Server"}, 403},
	} {
		answer, _ := httpapitest.Send(t, "GET", s.URL()+"/nacos/v1/ns/instance/list?serviceName=orders", "", tt.headers...)
		want(t, name, answer.Status, answer.Body, tt.status)
	}
}

// TestPasswordsAndTokensAreKeptNowhere uses each credential in a URL, in accepted and refused requests. It then
// looks for them in the metrics, the audit trail, the debug log and the whole data directory.
func TestPasswordsAndTokensAreKeptNowhere(t *testing.T) {
	t.Parallel()
	const password, mistyped = "a password of alice", "a-password-of-alize"
	s := newSecretSite(t)
	session := s.user("alice", "dev:*:*")
	_, body := as(t, s.Server, s.admin, "POST", "/rollcall/v1/tokens", url.Values{"name": {"ci"}, "grant": {"r dev:*:*"}})
	var machine opsv1.Token
	if err := json.Unmarshal([]byte(body), &machine); err != nil || machine.Token == "" {
		t.Fatalf("got no token: %s, %v", body, err)
	}
	for login, inDev := range map[string]int{
		"accessToken=" + session:                               200,
		"accessToken=" + machine.Token:                         200,
		"username=alice&password=" + url.QueryEscape(password): 200,
		"username=alice&password=" + mistyped:                  403,
		"password=alice&username=" + mistyped:                  403,
	} {
		for namespace, wanted := range map[string]int{"dev": inDev, "prod": 403} {
			request := "GET /nacos/v1/ns/instance/list?serviceName=orders&namespaceId=" + namespace + "&" + login
			status, answer := s.send("", request, "")
			want(t, request, status, answer, wanted)
		}
	}

	check := func(place, text string) {
		for _, secret := range []string{adminPassword, password, url.QueryEscape(password), mistyped, s.admin, session, machine.Token} {
			if strings.Contains(text, secret) {
				t.Errorf("%s has the credential %q", place, secret)
			}
		}
	}
	for path, proof := range map[string]string{"/metrics": "rollcall_", "/rollcall/v1/history?kind=audit": "token:ci"} {
		_, answer := s.send(s.admin, "GET "+path, "")
		if !strings.Contains(answer, proof) {
			t.Errorf("%s lacks %q: %.2000s", path, proof, answer)
		}
		check(path, answer)
	}
	s.stop()
	for _, root := range []string{s.logTo, s.dir} {
		namesUser := false
		err := filepath.WalkDir(root, func(path string, file fs.DirEntry, err error) error {
			if err != nil || file.IsDir() {
				return err
			}
			data, err := os.ReadFile(path)
			check(path, string(data))
			namesUser = namesUser || strings.Contains(string(data), "alice")
			return err
		})
		if err != nil || !namesUser {
			t.Errorf("found no readable text about the user in %s: %v", root, err)
		}
	}
}
