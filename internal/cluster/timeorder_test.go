package cluster

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// stoppedClock changes only when it is set.
type stoppedClock struct {
	WallClock
	wall, ahead int64
}

func (c *stoppedClock) Now() command.Instant { return command.Instant{Wall: c.wall, Ahead: c.ahead} }

func (c *stoppedClock) SetWall(wall, ahead int64) {
	c.wall = wall
	c.ahead = ahead
}

// remoteLeader answers calls with the result of wall.
type remoteLeader struct {
	TimePeers
	wall func() int64
}

func (*remoteLeader) Leader() string { return "other" }
func (*remoteLeader) IsLeader() bool { return false }

func (l *remoteLeader) Call(context.Context, string, string, []byte) ([]byte, error) {
	return strconv.AppendInt(nil, l.wall(), 10), nil
}

// TestOvertakenTimeIsIgnored lets the leader correct its time, and the member adopt it, while an
// earlier answer is still on its way.
func TestOvertakenTimeIsIgnored(t *testing.T) {
	const before, after = 1_000_000, 9_000_000
	clock := &stoppedClock{wall: before}
	leader := &remoteLeader{}
	s := &TimeSync{LatestList: noLists, Clock: clock, Peers: leader}
	leader.wall = func() int64 {
		leader.wall = func() int64 { return after }
		s.Follow(t.Context())
		return before
	}
	if !s.Follow(t.Context()) || clock.wall < after {
		t.Errorf("the time is %d, want at least %d", clock.wall, after)
	}
}

func (*stoppedClock) Offset() time.Duration { return 0 }

// lateFounders is a new cluster whose other members appear in the list at a given time.
type lateFounders struct {
	remoteLeader
	listed time.Time
}

func (*lateFounders) IsLeader() bool { return true }

func (f *lateFounders) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	if path == callTime {
		return nil, errors.New("a founder has no time yet")
	}
	return f.remoteLeader.Call(ctx, id, path, body)
}

func (f *lateFounders) Members() []Member {
	if time.Now().Before(f.listed) {
		return []Member{{Self: true}}
	}
	return []Member{{Self: true}, {}, {}}
}

// TestFirstLeaderWaitsForFounders starts a leader with a fast clock before the log lists the others.
func TestFirstLeaderWaitsForFounders(t *testing.T) {
	const right, fast = 1_000_000, 9_000_000
	for delay, want := range map[time.Duration]int64{0: right, founderWait / 2: right, time.Hour: fast} {
		synctest.Test(t, func(t *testing.T) {
			clock := &stoppedClock{wall: fast}
			peers := &lateFounders{remoteLeader{wall: func() int64 { return right }}, time.Now().Add(delay)}
			s := &TimeSync{LatestList: noLists, Clock: clock, Peers: peers, Founders: 3, HighestRevision: func() int64 { return 0 }}
			s.Start(t.Context())
			if clock.wall != want {
				t.Errorf("founders listed after %v: the time is %d, want %d", delay, clock.wall, want)
			}
		})
	}
}

func TestAdoptedTimeAllowsForTheWayOfTheAnswer(t *testing.T) {
	const own = 1_000_000
	for _, tt := range []struct {
		name         string
		trip         time.Duration
		leader, want int64
	}{
		{"another time", 100 * time.Millisecond, own + 5000, own + 5050},
		{"a difference that the delay explains", 100 * time.Millisecond, own - 100, own},
		{"a small difference", 0, own - timeSlack.Milliseconds(), own},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock := &stoppedClock{wall: own}
			s := &TimeSync{LatestList: noLists, Clock: clock, Peers: &remoteLeader{wall: func() int64 {
				time.Sleep(tt.trip)
				return tt.leader
			}}}
			if !s.Follow(t.Context()) || clock.wall != tt.want {
				t.Errorf("%s: the time is %d, want %d", tt.name, clock.wall, tt.want)
			}
		})
	}
}

// SDKs would ignore the lists of a cluster whose machines were all set back.
func TestStartingLeaderPassesTheLatestRevision(t *testing.T) {
	const machines, revision = 1_000_000, 9_000_000
	clock := &stoppedClock{wall: machines}
	peers := &lateFounders{remoteLeader: remoteLeader{wall: func() int64 { return machines }}}
	s := &TimeSync{LatestList: noLists, Clock: clock, Peers: peers, HighestRevision: func() int64 { return revision }}
	s.Start(t.Context())
	if now := clock.Now(); now.Wall != machines || now.RevisionTime() < revision {
		t.Errorf("the time is %+v, want the wall time %d and a revision time of at least %d", now, machines, revision)
	}
}

func TestLeaderSetsOnlyTheWallTimeBackAtOnce(t *testing.T) {
	const machines, ahead = 1_000_000, 9_000_000
	clock := &stoppedClock{wall: ahead}
	peers := &lateFounders{remoteLeader: remoteLeader{wall: func() int64 { return machines }}}
	s := &TimeSync{LatestList: noLists, Clock: clock, Peers: peers, Log: slog.New(slog.DiscardHandler)}
	s.followMajority(t.Context())
	s.slowRevisions()
	if now, want := clock.Now(), ahead-maxSetBack.Milliseconds(); now.Wall != machines || now.RevisionTime() != want {
		t.Errorf("the time is %+v, want the wall time %d and the revision time %d", now, machines, want)
	}
}
