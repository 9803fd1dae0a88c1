//go:build integration

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// prepareJoin returns a server that starts a cluster and one that joins it. Neither runs yet.
func prepareJoin(t *testing.T) (first, second *member) {
	t.Helper()
	all := prepareMembers(t, 2)
	first, second = all[0], all[1]
	first.Expect, second.Expect, second.Join = 0, 0, []string{first.clusterAddress()}
	return first, second
}

// TestJoin adds a member under load. With a wrong secret it must be refused. With the right one,
// its very first answers must be complete.
func TestJoin(t *testing.T) {
	t.Parallel()
	first, late := prepareJoin(t)
	first.start()
	first.Await()
	l := startLoad(t, []*member{first})
	l.awaitStored("before the join")
	l.running.Go(func() { l.look(late) })

	late.Secret = filepath.Join(t.TempDir(), "wrong")
	if err := os.WriteFile(late.Secret, bytes.Repeat([]byte("wrong"), 8), 0o600); err != nil {
		t.Fatal(err)
	}
	late.start()
	until(t, "the refusal is counted and explained", func() bool {
		return first.metric("rollcall_cluster_refused_connections_total") > 0 && late.HasLogged("secret")
	})
	if hosts, err := late.hosts("orders"); err == nil || first.metric("rollcall_cluster_members") != 1 {
		t.Errorf("the server with a wrong secret is a member, or lists %v", hosts)
	}
	late.Stop(syscall.SIGKILL)

	late.Secret = first.Secret
	late.start()
	late.Await()
	until(t, "an answer of the new member", func() bool {
		hosts, err := late.hosts("orders")
		if err == nil && !slices.Equal(hosts, l.live) {
			t.Errorf("the new member lists %v, want %v", hosts, l.live)
		}
		return err == nil
	})
	l.finish()
	l.awaitNamespaces(late)
}

// TestDeadJoinList starts a server before the member that it is to join. It must report its state
// while it waits, and serve clients on the same port afterwards.
func TestDeadJoinList(t *testing.T) {
	t.Parallel()
	first, early := prepareJoin(t)
	early.start()
	until(t, "the wait is in the metrics and the log", func() bool {
		return early.metric("rollcall_cluster_joining") == 1 && early.HasLogged("cannot be reached")
	})
	if status, body := early.call(http.MethodGet, "/livez"); status != http.StatusOK {
		t.Errorf("/livez while waiting: status %d, %s", status, body)
	}
	paths := []string{"/readyz", "/nacos/v1/ns/instance/list?serviceName=orders", "/rollcall/v1/members"}
	for _, path := range paths {
		if status, body := early.call(http.MethodGet, path); status != http.StatusServiceUnavailable || !strings.Contains(string(body), "not ready") {
			t.Errorf("%s while waiting: status %d, %s", path, status, body)
		}
	}
	for _, path := range []string{"/rollcall/v1/logout", "/nacos/rollcall/v1/logout"} {
		if status, body := early.call(http.MethodPost, path); status != http.StatusOK || !strings.Contains(string(body), "server-starting") {
			t.Errorf("%s while waiting: status %d, %s", path, status, body)
		}
	}

	first.start()
	early.Await()
	for _, path := range paths {
		if status, body := early.call(http.MethodGet, path); status != http.StatusOK {
			t.Errorf("%s after the join: status %d, %s", path, status, body)
		}
	}
	if got := early.metric("rollcall_cluster_joining"); got != 0 {
		t.Errorf("rollcall_cluster_joining = %v after the join", got)
	}
}

// TestPortInUse starts a server whose port for clients is taken. It must fail without joining: as
// a dead voter it would cost the first member its majority.
func TestPortInUse(t *testing.T) {
	t.Parallel()
	first, late := prepareJoin(t)
	first.start()
	first.Await()
	taken, err := net.Listen("tcp", late.address())
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	late.start()
	if _, err := late.Ready(); err == nil || !late.HasLogged("address already in use") {
		t.Error("the server did not fail because of its port")
	}
	if n := first.metric("rollcall_cluster_members"); n != 1 {
		t.Errorf("the cluster has %v members, want 1", n)
	}
}

// TestSilentInstance registers an instance with short timeouts at each member, and sends no
// heartbeats. All members must remove them.
func TestSilentInstance(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	const timeouts = "&metadata=preserved.heart.beat.interval%3D500,preserved.heart.beat.timeout%3D1000,preserved.ip.delete.timeout%3D3000"
	for i, m := range members {
		if status, body := m.call(http.MethodPost, "/nacos/v1/ns/instance?serviceName=silent&port=80&ip="+m.neighbour(20+i)+timeouts); status != http.StatusOK {
			t.Fatalf("register: status %d, %s", status, body)
		}
	}
	for _, m := range members {
		until(t, "the instances have expired at "+m.IP, func() bool {
			hosts, err := m.hosts("silent")
			return err == nil && len(hosts) == 0 && m.metric(`rollcall_events_total{cause="beat timeout",kind="removed"}`) >= 3
		})
	}
}

// TestFullDisk fills the disk of the leader until it cannot write its log. The others must go on,
// and the member must catch up by itself when there is space again.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	members := prepareMembers(t, 3)
	for _, m := range members {
		if err := syscall.Mount("tmpfs", m.Dir, "tmpfs", 0, "size=96m"); err != nil {
			tooltest.Missing(t, "the permission to mount a file system: "+err.Error())
		}
		t.Cleanup(func() { _ = syscall.Unmount(m.Dir, syscall.MNT_DETACH) })
	}
	startCluster(t, members)
	l := startLoad(t, members)
	var leader int
	until(t, "there is a leader", func() bool {
		leader = slices.IndexFunc(members, func(m *member) bool { return m.metric("rollcall_cluster_leads") == 1 })
		return leader >= 0
	})
	full := members[leader]
	other := members[(leader+1)%len(members)]
	filler := fillDisk(t, full.Dir)
	// The journal has 8 MiB that are allocated already.
	large := "/nacos/v1/ns/instance?serviceName=large&port=80&ip=" + other.neighbour(50) + "&metadata=k%3D" + strings.Repeat("v", 60_000)
	until(t, "the member cannot write its log", func() bool {
		for range 10 {
			other.call(http.MethodPost, large)
		}
		return full.metric("rollcall_durable_healthy") == 0
	})
	l.awaitStored("while a disk is full")
	last(time.Minute)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	until(t, "the member writes its log again", func() bool { return full.metric("rollcall_durable_healthy") == 1 })
	l.finish()
}

// fillDisk uses up the free space of a directory, and returns the file that takes it.
func fillDisk(t *testing.T, dir string) string {
	t.Helper()
	file, err := os.Create(filepath.Join(dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	block := make([]byte, 1<<20)
	for n := 0; n < 100 && err == nil; n++ {
		_, err = file.Write(block)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}
	return file.Name()
}

// metric returns the value of a series, or -1 if the member does not have it or does not answer.
func (m *member) metric(series string) (value float64) {
	_, text := m.call(http.MethodGet, "/metrics")
	_, rest, _ := strings.Cut(string(text), "\n"+series+" ")
	if _, err := fmt.Sscan(rest, &value); err != nil {
		return -1
	}
	return value
}
