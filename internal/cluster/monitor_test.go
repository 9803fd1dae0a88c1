package cluster

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestIsStopped(t *testing.T) {
	for name, tt := range map[string]struct {
		err  error
		want bool
	}{
		"the connection is refused":   {&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, true},
		"the name is gone":            {&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}, true},
		"the name server is down":     {&net.OpError{Op: "dial", Err: &net.DNSError{IsTimeout: true}}, false},
		"there is no route":           {&net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}, false},
		"the member does not respond": {context.DeadlineExceeded, false},
	} {
		if got := isStopped(tt.err); got != tt.want {
			t.Errorf("%s: isStopped = %v", name, got)
		}
	}
}

// A member that continues after a pause must not serve old data because of what the others said before.
func TestAnswersBeforeAPauseDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := time.Now()
		var polled monitor
		d := diagnosis{leader: "a"}
		for _, id := range []string{"a", "b", "c"} {
			d.members = append(d.members, consensus.MemberStatus{Member: consensus.Member{ID: id}, Role: consensus.RoleVoter, Self: id == "a"})
			polled.record(id, status{Version: "1.0.0", HasLeader: true, Behind: true}, 0, nil)
		}
		d.contacts = polled.all()
		if d.othersMayBeCurrent(started, true, time.Minute) {
			t.Error("members that have just said that they are behind may be current")
		}
		time.Sleep(time.Minute)
		if !d.othersMayBeCurrent(started, true, time.Minute) {
			t.Error("after a pause, the others still count as behind")
		}
	})
}

func TestStatusTellsTheOthersAboutLoadAndContact(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.first.overloaded.Store(true)
		if s, err := c.leader.askStatus(t.Context(), c.first.id); err != nil || !s.Overloaded {
			t.Errorf("the status of an overloaded member is %+v, %v", s, err)
		}
		time.Sleep(time.Millisecond)
		if since := time.Since(c.first.lastContact()); since != 0 {
			t.Errorf("a member with a leader takes itself for cut off since %v", since)
		}

		// The member loses the leader, while the other follower still asks for its status.
		c.network.Cut(c.first.id+":1", c.leader.id+":1")
		defer c.network.HealAll()
		c.await("the member has lost its leader", 10*time.Second, c.first.Leaderless)
		if since := time.Since(c.first.lastContact()); since > 2*pollEvery {
			t.Errorf("the member takes itself for cut off since %v", since)
		}
		for _, load := range c.second.Loads(t.Context()) {
			if load.accepts == (load.id == c.first.id) {
				t.Errorf("member %s gets the clients of others: %v", load.id, load.accepts)
			}
		}
	})
}
