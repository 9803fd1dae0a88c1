//go:build integration && !race

package memory

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestLongestEditsTakeTurns has another user publish and fetch for as long as the longest request for edits runs.
// Only with -full would that request outlast their wait if it kept its turn.
func TestLongestEditsTakeTurns(t *testing.T) {
	sc := chooseScale()
	admin := startWithLogin(t, sc)
	editor, other := admin.newUser(t, "keys"), admin.newUser(t, "shop")
	editor.want200(t, put("/config?namespace=keys&dataId=a.yaml", manyKeys(sc, "a")))
	editor.want200(t, put("/config?namespace=keys&dataId=b.yaml", manyKeys(sc, "b")))

	patient := *editor.client
	patient.Timeout = 30 * time.Minute // it parses the largest content 200 times, and twice more after each interruption
	editor.client = &patient
	done := make(chan struct{})
	defer func() { <-done }()
	go func() {
		defer close(done)
		editor.want200(t, call{method: "POST", target: operator + "/config/keys?namespace=keys&dataId=a.yaml", contentType: typeJSON, body: manyEdits(50)})
	}()
	again := time.NewTicker(time.Duration(sc.items) * 50 * time.Microsecond)
	defer again.Stop()
	var slowest time.Duration
	for round := 0; !t.Failed(); round++ {
		for _, c := range []call{
			put("/config?namespace=shop&dataId=a.yaml", numbered(500, fmt.Sprintf("key%%d: %d", round), "\n")),
			put("/config?namespace=shop&dataId=large", fmt.Sprint(round, fill("x", sc.content/2))),
			get("", "/nacos/v2/cs/config?namespaceId=shop&group=DEFAULT_GROUP&dataId=large"), // the first fetch encodes the version
		} {
			start := time.Now()
			other.want200(t, c)
			slowest = max(slowest, time.Since(start))
		}
		select {
		case <-again.C:
		case <-done:
			t.Logf("%d rounds, whose slowest call took %v", round+1, slowest)
			editor.await(t, get("", operator+"/config/keys?namespace=keys&dataId=a.yaml&key=b000049"), "")
			if peak := admin.TakePeakMemory(); peak > sc.peak {
				t.Errorf("the server took %d MiB, want at most %d", peak/mib, sc.peak/mib)
			}
			return
		}
	}
}

func (s *server) want200(t *testing.T, c call) string {
	t.Helper()
	status, text := s.send(t, c)
	if status != 200 {
		t.Errorf("%s %s: got %d %s", c.method, c.target, status, text)
	}
	return text
}

// newUser returns the server as a new user sees it, who may use only the namespace of that name.
func (s *server) newUser(t *testing.T, name string) *server {
	post := func(target, form string) string {
		return s.want200(t, call{method: "POST", target: target, contentType: typeForm, body: strings.ReplaceAll(form, "NAME", name)})
	}
	post(operator+"/users", "name=NAME&password=correct-horse-battery-2")
	post("/nacos/v1/auth/roles", "role=NAME&username=NAME")
	post("/nacos/v1/auth/permissions", "role=NAME&resource=NAME:*:*&action=rw")
	var login struct{ AccessToken string }
	if err := json.Unmarshal([]byte(post("/nacos/v1/auth/login", "username=NAME&password=correct-horse-battery-2")), &login); err != nil {
		t.Fatal(err)
	}
	user := *s
	user.token = login.AccessToken
	return &user
}
