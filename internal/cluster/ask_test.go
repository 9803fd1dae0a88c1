package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

func TestReplyOfAbsentMember(t *testing.T) {
	cutOff := func(c *testCluster) {
		for _, other := range []*testNode{c.leader, c.second} {
			c.network.Cut(c.address(c.first.id), c.address(other.id))
		}
	}
	for _, tt := range []struct {
		name   string
		fault  func(*testCluster)
		isSure bool // that the member has no clients, before a minute is over
	}{
		{"cut off", cutOff, false},
		{"stopped", func(c *testCluster) { c.first.stop() }, true},
		{"replaced", func(c *testCluster) {
			c.first.stop()
			c.addresses = map[string]string{"new": c.address(c.first.id)}
			c.start("new", "missing:1") // it is no founder, so it ignores the calls of this cluster
		}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				tt.fault(c)
				for i, want := range []bool{false, tt.isSure, true} {
					time.Sleep([]time.Duration{0, 2 * memberSilent, reconnect.MoveTime}[i])
					reply := c.leader.Ask(t.Context(), callEcho, nil, c.second.id)[0]
					if reply.Err == nil || reply.Stopped != want {
						t.Errorf("call %d: Stopped is %v with the error %v, want %v", i, reply.Stopped, reply.Err, want)
					}
				}
			})
		})
	}
}

func TestAnswerLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		early := now.Add(-time.Minute)
		for name, tt := range map[string]struct {
			started, seen time.Time
			want          time.Duration
		}{
			"a member that reports":                {early, now, answerTime},
			"a member that has stopped to report":  {early, early, silentTime},
			"a member that has never reported":     {early, time.Time{}, silentTime},
			"no report since a start a moment ago": {now, time.Time{}, answerTime},
		} {
			m := Membership{started: tt.started}
			if got := m.answerLimit(&consensus.MemberStatus{Seen: tt.seen}); got != tt.want {
				t.Errorf("%s has %v to answer, want %v", name, got, tt.want)
			}
		}
	})
}
