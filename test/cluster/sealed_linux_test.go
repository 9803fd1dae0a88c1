//go:build integration

package cluster

import (
	"bytes"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/test/processtest"
)

const (
	clearPassword = "password: hunter2"
	readPassword  = "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=db.yaml"
)

// operation is a request of the operator API.
type operation struct{ path, body string }

func grantsOfSecrets() []operation {
	return []operation{
		{"/permissions?role=shop&action=r&resource=" + url.QueryEscape("public:*:secret/db.yaml"), ""},
		{"/tokens?name=proxy&grant=" + url.QueryEscape("r public:*:secret/db.yaml"), ""},
	}
}

func sealings() []operation {
	return []operation{
		{"/configs/seal", `{"configs":[{"dataId":"db.yaml","keys":["password"]}]}`},
		{"/config/sealed-value?dataId=db.yaml", `{"value":"next"}`},
		{"/config/keys?dataId=db.yaml", `{"edits":[{"op":"add","key":"token","value":"next","seal":true}]}`},
	}
}

func (m *member) awaitSuccess(t *testing.T, o operation) {
	t.Helper()
	until(t, "POST "+o.path, func() bool {
		status, _ := m.operate(http.MethodPost, o.path, o.body)
		return status == http.StatusOK
	})
}

// wantNoSealing checks that m refuses each sealing and grant for a reason.
func (m *member) wantNoSealing(t *testing.T, reason string) {
	t.Helper()
	for _, o := range append(grantsOfSecrets(), sealings()...) {
		var status int
		var answer []byte
		until(t, "an answer to POST "+o.path, func() bool {
			status, answer = m.operate(http.MethodPost, o.path, o.body)
			return status != 0 && status != http.StatusServiceUnavailable
		})
		if status != http.StatusBadRequest || !bytes.Contains(answer, []byte(reason)) {
			t.Errorf("POST %s at %s: got %d %s, want a refusal with %q", o.path, m.IP, status, answer, reason)
		}
	}
}

func awaitPassword(t *testing.T, servers ...*member) {
	t.Helper()
	for _, m := range servers {
		until(t, m.IP+" gives applications the password", func() bool {
			_, content := m.call(http.MethodGet, readPassword)
			return string(content) == clearPassword
		})
	}
}

// TestSealingWaitsForAllMembersAndFollowers upgrades from v1.4, which would give applications the sealed text.
func TestSealingWaitsForAllMembersAndFollowers(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	members := prepareMembers(t, 3)
	var urls []string
	for _, m := range members {
		m.Binary, m.Password, m.Settings = released, "the password of this test", []string{"--site", "east"}
		urls = append(urls, "http://"+m.address())
	}
	startCluster(t, members)
	logIn(t, members)
	first, last := members[0], members[2]
	first.awaitSuccess(t, operation{"/roles?role=shop&user=nacos", ""})
	first.publish(t, "db.yaml", clearPassword)

	for _, m := range members[:2] {
		m.restartWith(t, thisVersion, m.Dir)
	}
	for _, m := range members[:2] {
		m.wantNoSealing(t, "finish the upgrade")
	}
	awaitPassword(t, members...)
	last.Stop(syscall.SIGTERM)
	first.wantNoSealing(t, "finish the upgrade")
	last.start()
	last.Await()

	west := startFollower(t, released, first, urls)
	awaitPassword(t, west)
	until(t, "the primary knows its follower", func() bool {
		_, answer := first.operate(http.MethodGet, "/sites", "")
		return bytes.Contains(answer, []byte(`"west"`))
	})
	last.restartWith(t, thisVersion, last.Dir)
	for _, m := range members {
		until(t, "the conversion at "+m.IP, func() bool { return strings.Contains(m.exported("configs"), convertedCatalog) })
		m.wantNoSealing(t, "follower site west")
	}

	west.Stop(syscall.SIGTERM)
	west.Binary = thisVersion
	west.startStandalone()
	west.Await()
	first.awaitSuccess(t, sealings()[0])
	for _, o := range grantsOfSecrets() {
		first.awaitSuccess(t, o)
	}
	until(t, "the follower has the sealed text", func() bool { return strings.Contains(west.exported("configs"), "SEALED(") })
	awaitPassword(t, append(members, west)...)
}

func TestLateFollowerOfTheLastReleaseIsRefused(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		operation
		reason string
	}{
		"a sealed value": {sealings()[0], "has sealed values"},
		"a permission":   {grantsOfSecrets()[0], "has permissions for secret/"},
		"a token":        {grantsOfSecrets()[1], "has permissions for secret/"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			east := prepareMembers(t, 1)[0]
			east.Password, east.Settings = "the password of this test", []string{"--auth", "on", "--site", "east"}
			east.Env = []string{"ROLLCALL_ADMIN_PASSWORD=" + east.Password}
			east.startStandalone()
			east.Await()
			logIn(t, []*member{east})
			east.awaitSuccess(t, operation{"/roles?role=shop&user=nacos", ""})
			east.publish(t, "db.yaml", clearPassword)
			east.awaitSuccess(t, tt.operation)

			west := prepareFollower(t, released, east, []string{"http://" + east.address()})
			west.startStandalone()
			until(t, "the follower logs its refusal", func() bool { return west.HasLogged(tt.reason) })
			if files := append(filesWith(west, "db.yaml"), filesWith(west, "SEALED(")...); len(files) > 0 {
				t.Errorf("the follower has copied data into %v", files)
			}
			east.awaitSuccess(t, sealings()[2]) // a refused follower holds up nothing

			west.Stop(syscall.SIGTERM)
			west.Binary = thisVersion
			west.startStandalone()
			west.Await()
			until(t, "the upgraded follower has a copy", func() bool { return len(filesWith(west, "SEALED(")) > 0 })
		})
	}
}
