//go:build integration

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"
)

// split returns the leader and the others.
func split(t *testing.T, members []*member) (leader *member, followers []*member) {
	t.Helper()
	leader = leaderOf(t, members)
	return leader, slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == leader })
}

// TestWipedVoter stores changes on two of three members, and then wipes one of them while the other
// is down. The empty server must not help the third, which lacks the changes, to become the leader.
func TestWipedVoter(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	leader, followers := split(t, members)
	wiped := followers[0]
	behind := followers[1]
	behind.Stop(syscall.SIGKILL)
	var stored []string
	until(t, "20 changes are stored", func() bool {
		if id := fmt.Sprint("stored-", time.Now().UnixNano()); leader.createNamespace(id) {
			stored = append(stored, id)
		}
		return len(stored) == 20
	})
	leader.Stop(syscall.SIGKILL)
	wiped.Stop(syscall.SIGKILL)
	wiped.Dir = t.TempDir()
	wiped.start()
	behind.start()
	until(t, "several elections have failed", func() bool {
		if behind.createNamespace("too-early") {
			t.Fatal("the cluster has a leader that lacks acknowledged changes")
		}
		return behind.HasLogged("there is no leader")
	})
	leader.start()
	for _, m := range members {
		m.Await()
		until(t, "all acknowledged namespaces at "+m.IP, func() bool {
			have, err := m.namespaces()
			return err == nil && !slices.ContainsFunc(stored, func(id string) bool { return !have[id] })
		})
	}
}

// TestPausedLeader pauses the leader for longer than it waits for the reports of members. When it
// continues, it must not take the instances of the others' connections for lost.
func TestPausedLeader(t *testing.T) {
	t.Parallel()
	members := prepareMembers(t, 3)
	const reconnectTime = 16 * time.Second
	for _, m := range members {
		m.Settings = []string{"--recovery-reconnect-time", reconnectTime.String()}
	}
	startCluster(t, members)
	leader, followers := split(t, members)
	l := startLoad(t, followers)
	leader.Signal(syscall.SIGSTOP)
	<-time.After(reconnectTime + time.Second) // the length of the pause is the fault
	leader.Signal(syscall.SIGCONT)
	until(t, "the former leader stores a change", func() bool { return leader.createNamespace(fmt.Sprint("back-", time.Now().UnixNano())) })
	l.awaitStored("after the pause")
	l.finish()
	for _, m := range followers {
		if _, history := m.call(http.MethodGet, "/rollcall/v1/history?local=true&service=orders"); bytes.Contains(history, []byte("does not answer")) {
			t.Errorf("%s has applied a decision of the former leader: %s", m.IP, history)
		}
	}
}
