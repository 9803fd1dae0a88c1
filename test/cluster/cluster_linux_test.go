//go:build integration

package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"

	"github.com/rollcall-registry/rollcall/test/waittest"
)

// patience bounds every wait. Only a fault uses it up.
const patience = 90 * time.Second

// until waits until a condition holds.
func until(t *testing.T, what string, is func() bool) {
	t.Helper()
	waittest.Within(t, patience, what, is)
}

var caller = http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}

// hastyCaller is for loops that must go on with another member while one is paused or cut off.
// No test may fail because one of its requests times out.
var hastyCaller = http.Client{Timeout: 5 * time.Second, Transport: caller.Transport}

// long is the environment variable that asks for faults that last minutes, as in the other
// tests of real processes.
const long = "ROLLCALL_SLOW_TESTS"

// slow reports whether the long tests were asked for.
func slow() bool { return os.Getenv(long) != "" }

// last keeps a fault up for a time, if the long tests were asked for. Otherwise the faults
// last only as long as the test needs to see their effects.
func last(d time.Duration) {
	if slow() {
		<-time.After(d)
	}
}

// TestMembersInTurn stops each member in a different way, and then all of them at once, while
// clients register, subscribe and make durable changes.
func TestMembersInTurn(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	l := startLoad(t, members)
	start := func(m *member) {
		m.start()
		m.Await()
	}
	for i, fault := range []struct {
		name      string
		end, back func(m *member)
	}{
		{"kill", func(m *member) { m.Stop(syscall.SIGKILL) }, start},
		{"stop", func(m *member) { m.Stop(syscall.SIGTERM) }, start},
		{"pause", func(m *member) { m.Signal(syscall.SIGSTOP) }, func(m *member) { m.Signal(syscall.SIGCONT) }},
	} {
		fault.end(members[i])
		l.awaitStored("after " + fault.name)
		last(time.Minute)
		fault.back(members[i])
		l.awaitStored("after the end of " + fault.name)
	}
	for _, m := range members {
		m.Stop(syscall.SIGKILL)
	}
	for _, m := range members {
		m.start()
	}
	for _, m := range members {
		m.Await()
	}
	l.awaitStored("after a restart of all members")
	l.finish()
}

// TestPartition isolates a member. It must go on with what needs no majority, refuse the
// rest, and agree with the others afterwards.
func TestPartition(t *testing.T) {
	t.Parallel()
	members := prepareMembers(t, 3)
	links := newLinks(t, members)
	startCluster(t, members)
	l := startLoad(t, members)
	for i, alone := range members {
		links.isolate(i, true)
		until(t, "the isolated member refuses a durable change", func() bool {
			return alone.namesMissingLeader(fmt.Sprint("refused-", i))
		})
		ip := alone.neighbour(50 + i)
		if status, body := alone.call(http.MethodPost, "/nacos/v1/ns/instance?serviceName=islands&port=80&ip="+ip); status != http.StatusOK {
			t.Fatalf("register at the isolated member: status %d, %s", status, body)
		}
		if hosts, err := alone.hosts("islands"); !slices.Contains(hosts, ip) {
			t.Errorf("the isolated member lists %v, %v, want %s, which it has registered", hosts, err, ip)
		}
		l.awaitStored("by the majority")
		last(time.Minute)
		links.isolate(i, false)
		for _, m := range members {
			until(t, "the instance of the isolated member at "+m.IP, func() bool {
				alone.call(http.MethodPut, fmt.Sprintf("/nacos/v1/ns/instance/beat?serviceName=islands&ip=%s&port=80", ip))
				hosts, _ := m.hosts("islands")
				return slices.Contains(hosts, ip)
			})
		}
	}
	l.finish()
}

// TestWithoutMajority edits an instance through another member than that of its client,
// and then ends two of three members.
func TestWithoutMajority(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	service := rollcall.Service{Name: "orders"}
	ip := members[0].neighbour(20)
	if _, err := connect(t, rollcall.GRPC, members[0]).Register(ctx, service, rollcall.NewInstance(ip, 80)); err != nil {
		t.Fatal(err)
	}
	watch, err := connect(t, rollcall.GRPC, members[2]).Watch(ctx, service)
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the instance at the second member", func() bool {
		hosts, _ := members[1].hosts("orders")
		return slices.Contains(hosts, ip)
	})
	edit := "/nacos/v1/ns/instance?serviceName=orders&port=80&weight=2&metadata=%7B%22v%22%3A%229%22%7D&ip=" + ip
	if status, body := members[1].call(http.MethodPut, edit); status != http.StatusOK {
		t.Fatalf("edit: status %d, %s", status, body)
	}
	until(t, "the edit at a subscriber of the third member", func() bool {
		list := watch.Snapshot()
		return list.Len() == 1 && list.At(0).Weight == 2 && list.At(0).Metadata["v"] == "9"
	})

	members[0].Stop(syscall.SIGKILL)
	members[1].Stop(syscall.SIGKILL)
	last := members[2]
	until(t, "a durable change is refused", func() bool { return last.namesMissingLeader("refused") })
	instance := "/nacos/v1/ns/instance?serviceName=islands&port=80&ip=" + last.neighbour(21)
	for _, method := range []string{http.MethodPost, http.MethodDelete} {
		if status, body := last.call(method, instance); status != http.StatusOK {
			t.Errorf("%s of an ephemeral instance without a majority: status %d, %s", method, status, body)
		}
		if hosts, err := last.hosts("islands"); err != nil || (len(hosts) == 1) != (method == http.MethodPost) {
			t.Errorf("after %s the member lists %v, %v", method, hosts, err)
		}
	}
	members[0].start()
	members[0].Await()
	until(t, "a durable change is stored by two of three members", func() bool { return last.createNamespace("stored") })
}
