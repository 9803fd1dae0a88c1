package server

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// withFollower runs a test in virtual time with the leader and a follower of three members, and with a
// client that reaches all of them.
func withFollower(t *testing.T, test func(t *testing.T, leader, follower *simRun, client *simClient)) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		time.Sleep(10 * time.Second)
		leader := w.leader()
		follower := w.machines[(leader.number+1)%3]
		client := newSimClient(&ephemeral{world: w, record: &simRecord{Judge: listtest.New(), world: w}}, 1, rand.New(rand.NewPCG(1, 0)))
		client.machine = outside
		test(t, leader.run.Load(), follower.run.Load(), client)
	})
}

// registerAt connects the client to a member over gRPC, and registers its instance.
func (c *simClient) registerAt(run *simRun) *simConn {
	c.world.t.Helper()
	conn := newSimConn(c.origin(), run)
	if !conn.call(grpcv2.InstanceType, c.instanceRequest(grpcv2.Register)) {
		c.world.t.Fatal("the registration has failed")
	}
	return conn
}

// wantMove serves a connection until its member sends the client to another member.
func (c *simConn) wantMove(within time.Duration) {
	t := c.world.t
	t.Helper()
	for end := time.Now().Add(within); time.Now().Before(end); {
		moveTo, asked := c.serve(100 * time.Millisecond)
		if !asked {
			continue
		}
		if moveTo == c.run.machine.clientAddress() {
			t.Errorf("the client is sent to its own member %s", moveTo)
		}
		return
	}
	t.Errorf("the client was not asked to move within %v", within)
}

func TestIsolatedMemberSendsGRPCClientsAway(t *testing.T) {
	withFollower(t, func(_ *testing.T, _, follower *simRun, client *simClient) {
		conn := client.registerAt(follower)
		defer conn.close()
		heal := isolateMember(client.world, follower.machine, nil)
		defer heal()
		conn.wantMove(cluster.RedirectAfter + 10*time.Second)
	})
}

func TestIsolatedMemberRefusesHeartbeats(t *testing.T) {
	withFollower(t, func(t *testing.T, _, follower *simRun, client *simClient) {
		beat := func() error { return client.beat(t.Context(), follower) }
		if err := beat(); err != nil {
			t.Fatal(err)
		}
		heal := isolateMember(client.world, follower.machine, nil)
		time.Sleep(cluster.RedirectAfter + 10*time.Second)
		if beat() == nil {
			t.Error("the isolated member accepts a heartbeat, so the client would stay")
		}
		heal()
		client.world.await("the member accepts heartbeats again", func() bool { return beat() == nil })
	})
}

func TestStoppingMemberSendsGRPCClientsAway(t *testing.T) {
	withFollower(t, func(_ *testing.T, _, follower *simRun, client *simClient) {
		conn := client.registerAt(follower)
		defer conn.close()
		var leaving sync.WaitGroup
		defer leaving.Wait()
		leaving.Go(follower.components.node.Leave)
		conn.wantMove(3 * time.Second)
	})
}

func TestMemberTellsWhetherItHasAClient(t *testing.T) {
	withFollower(t, func(t *testing.T, leader, follower *simRun, client *simClient) {
		conn := client.registerAt(follower)
		instance := client.instance()
		owner := follower.components.store.ConnectionsOf(simService(), instance.Key())[0]
		if hasClient, _ := leader.components.link.HasClient(t.Context(), owner); !hasClient {
			t.Error("an open connection counts as closed")
		}
		conn.close()
		if hasClient, _ := leader.components.link.HasClient(t.Context(), owner); hasClient {
			t.Error("a closed connection counts as open")
		}
	})
}

// A revoked permission must apply at all members when the call returns, also at one with a slow disk.
func TestSyncOthersWaitsForASlowMember(t *testing.T) {
	withFollower(t, func(t *testing.T, leader, follower *simRun, client *simClient) {
		time.AfterFunc(time.Second, follower.hung.close())
		r := naming.Registration{Service: simService(), Instance: client.instance()}
		if err := leader.components.core.Register(t.Context(), httpCause(), r); err != nil {
			t.Fatal(err)
		}
		if len(follower.view()) > 0 {
			t.Fatal("the member has applied the change while its disk hangs")
		}
		leader.components.members.SyncOthers(t.Context())
		if len(follower.view()) == 0 {
			t.Error("the member lacks the change")
		}
	})
}
