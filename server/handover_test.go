package server

import (
	"context"
	"slices"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cluster"
)

// TestClientsLeaveAMemberWithoutALeader cuts one member off from the others. The member must ask
// its client to reconnect to another member, and the client's instance must stay listed.
func TestClientsLeaveAMemberWithoutALeader(t *testing.T) {
	if testing.Short() {
		t.Skipf("make check runs it: a member waits %v before it asks", cluster.RedirectAfter)
	}
	t.Parallel()
	for _, protocol := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		t.Run(protocol.String(), func(t *testing.T) {
			t.Parallel()
			testClientLeaves(t, protocol)
		})
	}
}

func testClientLeaves(t *testing.T, protocol rollcall.Protocol) {
	m := newTeam(t, 3)
	servers := m.servers()
	client, err := rollcall.New(rollcall.WithServers(servers...), rollcall.WithGRPCPortOffset(0), rollcall.WithProtocol(protocol),
		rollcall.WithEmptyProtection(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	limited, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	service := rollcall.Service{Name: "orders"}
	if _, err := client.Register(limited, service, rollcall.NewInstance("127.0.0.1", 1)); err != nil {
		t.Fatal(err)
	}
	watch, err := client.Watch(limited, service)
	if err != nil {
		t.Fatal(err)
	}
	first := client.Status().Server
	cut := slices.Index(servers, first)
	if cut < 0 {
		t.Fatalf("the client is connected to %q, want one of %v", first, servers)
	}
	m.cut(cut)
	defer watch.OnUpdate(func(u rollcall.Update) {
		if len(u.Removed) > 0 {
			t.Error("the subscriber saw the instance disappear")
		}
	})()
	for status := range client.StatusChanges(limited) {
		if status.Server != "" && status.Server != first {
			return
		}
	}
	t.Errorf("the client is still connected to %s, which has no leader", first)
}
