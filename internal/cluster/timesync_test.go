package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestCorrectionNeedsAMajority(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		name    string
		ahead   []time.Duration
		members int
		want    time.Duration
	}{
		{"all agree", []time.Duration{0, 0, 0}, 3, 0},
		{"small differences", []time.Duration{machineSlack, machineSlack, machineSlack}, 3, 0},
		{"one is fast", []time.Duration{0, 0, h}, 3, 0},
		{"one is slow", []time.Duration{-h, 0, 0}, 3, 0},
		{"half are fast", []time.Duration{0, 0, h, h}, 4, 0},
		{"half are slow", []time.Duration{-h, -h, 0, 0}, 4, 0},
		{"most are fast", []time.Duration{0, h, 2 * h}, 3, h},
		{"most are slow", []time.Duration{-h, -h, 0}, 3, -h},
		{"too few answer", []time.Duration{h, h}, 5, 0},
		{"most answers are fast, but not most members", []time.Duration{0, h, h}, 5, 0},
	} {
		if got := correction(tt.ahead, tt.members); got != tt.want {
			t.Errorf("%s: the correction is %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestClusterTimeFollowsMostMachines(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	withCluster(t, func(t *testing.T, c *testCluster) {
		wantAhead := func(when string, want, wantRevisions time.Duration) {
			t.Helper()
			time.Sleep(syncEvery + 2*syncRetry)
			for _, n := range c.nodes {
				now, err := n.link.ClusterTime(t.Context())
				if got := time.Until(time.UnixMilli(now.RevisionTime())); (got - wantRevisions).Abs() > machineSlack {
					t.Errorf("%s: the revision time of member %s is %v ahead, want %v", when, n.id, got, wantRevisions)
				}
				if got := time.Until(time.UnixMilli(now.Wall)); err != nil || (got-want).Abs() > machineSlack {
					t.Errorf("%s: the time of member %s is %v ahead (error %v), want %v", when, n.id, got, err, want)
				}
			}
		}
		c.leader.skew.Store(int64(time.Hour))
		wantAhead("the leader's machine is fast", 0, 0)
		c.first.skew.Store(int64(time.Hour))
		wantAhead("two machines are fast", time.Hour, time.Hour)
		c.leader.skew.Store(0)
		c.first.skew.Store(0)
		wantAhead("the machines were set back", 0, time.Hour)
		time.Sleep(10 * time.Minute)
		wantAhead("ten minutes later", 0, time.Hour-6*time.Second)
		for _, n := range c.nodes {
			n.skew.Store(int64(2 * time.Hour))
		}
		wantAhead("the machines have passed the revision time", 2*time.Hour, 2*time.Hour)
	})
}

// A change after the clocks were set back has the true time, and a revision above all earlier ones.
func TestRevisionsRiseWhileTheWallTimeGoesBack(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for _, skew := range []time.Duration{8 * time.Hour, 0} {
			for _, n := range c.nodes {
				n.skew.Store(int64(skew))
			}
			time.Sleep(2 * syncRetry)
		}
		at := c.first.clock.Now()
		commands := registerAt(at)
		c.first.link.ProposeAll(t.Context(), commands)
		time.Sleep(syncRetry)
		for _, n := range c.nodes {
			view := n.store.View(commands[0].(*registry.Register).Service)
			if off := time.Until(time.UnixMilli(view.Changed)); off.Abs() > 2*syncRetry {
				t.Errorf("member %s dates the change %v ahead", n.id, off)
			}
			if off := time.Until(time.UnixMilli(view.Revision)); off < 8*time.Hour-time.Minute {
				t.Errorf("the revision at member %s is %v ahead, want 8h", n.id, off)
			}
		}
	})
}

func TestNewLeaderPassesTheLatestRevision(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		// The change stands for one of an earlier leader whose time was ahead.
		ahead := c.first.clock.Now()
		ahead.Wall += time.Hour.Milliseconds()
		if _, err := c.first.store.Apply(registerAt(ahead)[0]); err != nil {
			t.Fatal(err)
		}
		if err := c.leader.log.HandOverTo(c.first.id); err != nil {
			t.Fatal(err)
		}
		for _, n := range c.nodes {
			c.await("the time has passed the revision", 3*syncRetry, func() bool { return n.clock.Now().RevisionTime() >= ahead.Wall })
			if off := n.clock.Offset(); off.Abs() > machineSlack {
				t.Errorf("the wall time of member %s is %v ahead", n.id, off)
			}
		}
	})
}

func TestTimeComesThroughAnotherMember(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		clock := &stoppedClock{wall: 1_000_000}
		starting := &TimeSync{LatestList: noLists, Clock: clock, Peers: leaderOutOfReach{c.first.link}}
		if _, err := starting.answerClusterTime(t.Context(), nil); err == nil {
			t.Error("a member passes on the time of its own machine")
		}
		starting.Start(t.Context())
		if off := time.Until(time.UnixMilli(clock.wall)); off.Abs() > machineSlack {
			t.Errorf("the time differs from that of the cluster by %v", off)
		}
	})
}

// leaderOutOfReach is a link on which calls to the leader fail.
type leaderOutOfReach struct{ *Link }

func (l leaderOutOfReach) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	if id == l.Leader() {
		return nil, context.DeadlineExceeded
	}
	return l.Link.Call(ctx, id, path, body)
}

func TestMembersAdoptACorrectionAtOnce(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for _, n := range c.nodes {
			n.skew.Store(int64(time.Hour))
		}
		c.leader.link.Time.followMajority(t.Context())
		for _, n := range c.nodes {
			if ahead := time.Until(time.UnixMilli(n.clock.Now().Wall)); (ahead - time.Hour).Abs() > machineSlack {
				t.Errorf("the time of member %s is %v ahead, want 1h", n.id, ahead)
			}
		}
	})
}

func TestMemberPassesOnOnlyTheTimeOfTheCluster(t *testing.T) {
	for _, started := range []bool{false, true} {
		s := &TimeSync{LatestList: noLists, Clock: &stoppedClock{}}
		s.started.Store(started)
		s.synced.Store(!started)
		if _, err := s.answerClusterTime(t.Context(), nil); err == nil {
			t.Errorf("started = %v, synced = %v: the member tells its time", started, !started)
		}
	}
}

func TestOnlyTheFirstAnswerAboutTheTimeMayBeSlow(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		defer c.network.Delay(2*timeTimeout, func(from, _ string) bool { return from == c.first.id+":1" })()
		s := &TimeSync{LatestList: noLists, Clock: &stoppedClock{}, Peers: c.first.link}
		if first, second := s.Follow(t.Context()), s.Follow(t.Context()); !first || second {
			t.Errorf("the first slow answer is adopted: %v, and the second: %v", first, second)
		}
	})
}

func TestIsolatedMemberKeepsThePaceOfTheRevisionTime(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		for _, n := range c.nodes {
			n.skew.Store(int64(-time.Hour))
		}
		time.Sleep(2 * syncEvery)
		c.first.isolate()
		time.Sleep(2 * time.Minute)
		lead := time.Duration(c.first.clock.Now().RevisionTime()-c.leader.clock.Now().RevisionTime()) * time.Millisecond
		if c.leader.clock.Now().Ahead == 0 || lead.Abs() > 3*maxSetBack {
			t.Errorf("its lists are %v ahead of those of the leader, which has the time %+v", lead, c.leader.clock.Now())
		}
	})
}

// With one of three members cut off, no majority could correct the leader's clock.
func TestRestartedLeaderKeepsTheTimeOfARunningMember(t *testing.T) {
	withCluster(t, func(t *testing.T, c *testCluster) {
		c.second.isolate()
		clock := &stoppedClock{wall: time.Now().Add(-time.Hour).UnixMilli()}
		restarted := &TimeSync{Clock: clock, Peers: c.leader.link, LatestList: noLists, HighestRevision: noLists}
		restarted.Start(t.Context())
		if now := clock.Now(); time.Since(time.UnixMilli(now.Wall)).Abs() > machineSlack || now.Ahead != 0 {
			t.Errorf("the time is %+v, want that of the running member", now)
		}
	})
}
