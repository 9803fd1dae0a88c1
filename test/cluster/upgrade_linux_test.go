//go:build integration

package cluster

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/test/processtest"
)

// TestRollingUpgrade replaces the members of the released version one by one, while clients that log
// in use the cluster. Both versions lead the mixed cluster. No instance may disappear, no look-up may
// fail, no durable change may be lost, and a session of the old version must last. Configurations
// can be published all the time. If the data format has not changed, the members then go back in the same way.
func TestRollingUpgrade(t *testing.T) {
	released := processtest.BuildPrevious(t)
	t.Parallel()
	members := prepareMembers(t, 3)
	for _, m := range members {
		m.Binary = released
		m.Password = "the password of this test"
	}
	startCluster(t, members)
	logIn(t, members)
	l := startLoad(t, members)
	for _, protocol := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		l.lookUp(connect(t, protocol, members...), protocol)
	}
	replace := func(m *member, binary string) {
		m.drain(t)
		m.Stop(syscall.SIGTERM)
		m.Binary = binary
		m.start()
		m.Await()
		l.awaitStored("after the replacement of " + m.IP)
	}
	upgrade := func(m *member) { replace(m, thisVersion) }
	upgradeFollower := func() {
		leader := leaderOf(t, members)
		upgrade(members[slices.IndexFunc(members, func(m *member) bool { return m != leader && m.Binary == released })])
	}
	upgradeFollower()
	checkExpiry(t, members, "silent-1")
	checkPublish(t, members, "with one new member")
	upgradeFollower()
	old := members[slices.IndexFunc(members, func(m *member) bool { return m.Binary == released })]
	old.drain(t)
	old.Stop(syscall.SIGTERM)
	old.start() // as a follower of the new version
	old.Await()
	l.awaitStored("with a leader of the new version")
	checkExpiry(t, members, "silent-2")
	checkPublish(t, members, "with one old member")
	upgrade(old)
	checkExpiry(t, members, "silent-3")
	checkPublish(t, members, "after the upgrade")
	if copies, _ := filepath.Glob(filepath.Join(old.Dir, "before-format-*")); len(copies) == 0 {
		for _, m := range members {
			replace(m, released)
		}
		awaitContent(t, members, "after the upgrade at "+members[len(members)-1].IP)
		checkPublish(t, members, "after the return")
	}
	l.finish()
}

// checkPublish publishes at each member, and checks that all members get the content.
func checkPublish(t *testing.T, members []*member, when string) {
	t.Helper()
	for _, m := range members {
		content := when + " at " + m.IP
		m.publish(t, "upgrade", content)
		awaitContent(t, members, content)
	}
}

// awaitContent waits until the configuration of these tests has a content at all members.
func awaitContent(t *testing.T, members []*member, content string) {
	t.Helper()
	for _, m := range members {
		until(t, m.IP+" has the content "+content, func() bool {
			status, body := m.call(http.MethodGet, "/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=upgrade")
			return status == http.StatusOK && string(body) == content
		})
	}
}

// logIn gets an access token of the administrator, and waits until all members accept it.
func logIn(t *testing.T, members []*member) {
	t.Helper()
	var session struct{ AccessToken string }
	until(t, "a login", func() bool {
		form := url.Values{"username": {"nacos"}, "password": {members[0].Password}}
		answer, err := caller.PostForm("http://"+members[0].address()+"/nacos/v1/auth/login", form)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		return json.NewDecoder(answer.Body).Decode(&session) == nil && session.AccessToken != ""
	})
	for _, m := range members {
		if _, err := m.hosts("orders"); err == nil {
			t.Fatalf("%s answers without a login", m.IP)
		}
		m.token = session.AccessToken
		until(t, "the token at "+m.IP, func() bool {
			_, err := m.hosts("orders")
			return err == nil
		})
	}
}

// checkExpiry registers an instance with short timeouts at each member, and sends no heartbeats. All
// members must remove them.
func checkExpiry(t *testing.T, members []*member, service string) {
	t.Helper()
	const timeouts = "&metadata=preserved.heart.beat.interval%3D500,preserved.heart.beat.timeout%3D1000,preserved.ip.delete.timeout%3D2000"
	for i, m := range members {
		if status, body := m.call(http.MethodPost, "/nacos/v1/ns/instance?port=80&serviceName="+service+"&ip="+m.neighbour(40+i)+timeouts); status != http.StatusOK {
			t.Fatalf("register: status %d, %s", status, body)
		}
	}
	for _, m := range members {
		until(t, "the instances have expired at "+m.IP, func() bool {
			status, history := m.call(http.MethodGet, "/rollcall/v1/history?local=true&kind=removed&service="+service)
			hosts, err := m.hosts(service)
			return err == nil && len(hosts) == 0 && status == http.StatusOK && strings.Count(string(history), `"kind":"removed"`) == len(members)
		})
	}
}
