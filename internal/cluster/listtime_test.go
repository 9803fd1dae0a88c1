package cluster

import (
	"context"
	"log/slog"
	"testing"
)

// directLeader passes calls for the time to a leader.
type directLeader struct {
	remoteLeader
	leader *TimeSync
}

func (d *directLeader) Call(ctx context.Context, _, _ string, body []byte) ([]byte, error) {
	return d.leader.answerClusterTime(ctx, body)
}

func TestClusterTimeFollowsTheListsOfAnEarlierRun(t *testing.T) {
	const machines, hour = 1_000_000_000, 3_600_000
	for name, tt := range map[string]struct{ leader, follower, want int64 }{
		"the clocks are right":          {machines - hour, machines - hour, machines},
		"the reserve after a crash":     {machines + 3000, machines + 3000, machines},
		"the leader gave later lists":   {machines + hour, 0, machines + hour + 1},
		"the follower gave later lists": {0, machines + hour, machines + hour + 1},
	} {
		t.Run(name, func(t *testing.T) {
			leader := &TimeSync{
				Clock: &stoppedClock{wall: machines}, HighestRevision: func() int64 { return 0 }, Log: slog.New(slog.DiscardHandler),
				Peers: &lateFounders{remoteLeader: remoteLeader{wall: func() int64 { return machines }}},
			}
			leader.LatestList = func() int64 { return tt.leader }
			leader.Start(t.Context())
			// The clock of its machine must not count.
			follower := &TimeSync{Clock: &stoppedClock{wall: machines + 5*hour}, Peers: &directLeader{leader: leader}}
			follower.LatestList = func() int64 { return tt.follower }
			if follower.KnowsTime() {
				t.Error("the follower knows the time before its start")
			}
			follower.Start(t.Context())
			for _, s := range []*TimeSync{leader, follower} {
				// The follower adds half of the time of its call.
				if now := s.Clock.Now(); !s.KnowsTime() || now.Ahead != tt.want-machines || now.Wall > machines+hour {
					t.Errorf("the time is %+v, want the wall time %d and the revision time %d", now, machines, tt.want)
				}
			}
		})
	}
}

func noLists() int64 { return 0 }
