package member

import (
	"context"
	"strconv"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/registry"
)

// stoppedClock changes only when it is set.
type stoppedClock struct {
	WallClock
	wall int64
}

func (c *stoppedClock) Now() registry.Instant { return registry.Instant{Wall: c.wall} }
func (c *stoppedClock) SetWall(wall int64)    { c.wall = wall }

// remoteLeader answers calls with the result of wall.
type remoteLeader struct {
	TimePeers
	wall func() int64
}

func (*remoteLeader) Leader() string { return "other" }
func (*remoteLeader) Leads() bool    { return false }

func (l *remoteLeader) Call(context.Context, string, string, []byte) ([]byte, error) {
	return strconv.AppendInt(nil, l.wall(), 10), nil
}

// TestOvertakenTimeIsIgnored lets the leader correct its time, and the member adopt it, while an
// earlier answer is still on its way.
func TestOvertakenTimeIsIgnored(t *testing.T) {
	const before, after = 1_000_000, 9_000_000
	clock, leader := &stoppedClock{wall: before}, &remoteLeader{}
	s := &TimeSync{Clock: clock, Peers: leader}
	leader.wall = func() int64 {
		leader.wall = func() int64 { return after }
		s.Follow(t.Context())
		return before
	}
	if !s.Follow(t.Context()) || clock.wall < after {
		t.Errorf("the time is %d, want at least %d", clock.wall, after)
	}
}
