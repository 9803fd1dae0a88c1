package consensus

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSmallChangesDoNotRewriteALargeState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := simulatedConfig(t)
		cfg.SnapshotEvery = 10
		r := start(t, cfg)
		for _, step := range []struct {
			name           string
			commands, size int
			snapshot       bool
		}{
			{"a few commands", 1, 10_000, false},
			{"enough commands", 10, 1, true},
			{"commands that are smaller than the state", 20, 1, false},
			{"as many bytes as the state", 2, 10_000, true},
		} {
			before := r.Stats().SnapshotIndex
			for range step.commands {
				r.propose(t, strings.Repeat("x", step.size))
			}
			time.Sleep(2 * snapshotCheck)
			if taken := r.Stats().SnapshotIndex > before; taken != step.snapshot {
				t.Errorf("after %s, a snapshot is taken: %v", step.name, taken)
			}
		}
	})
}

func TestMembersShortenTheirLogs(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formWith(func(cfg *Config) { cfg.SnapshotEvery = 10 })
		leader := c.leader()
		for range 3 {
			for range 20 {
				leader.propose(t, "x")
			}
			time.Sleep(2 * snapshotCheck)
		}
		for id, m := range c.members {
			if s := m.Stats(); s.LogEntries < 20 || s.LogEntries > 40 {
				t.Errorf("%s has %d entries, want those after the older snapshot", id, s.LogEntries)
			}
		}
	})
}

// The tests with a real small disk need the permission to mount one.
func TestStateCannotOutgrowTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, simulatedConfig(t))
		free, known := r.node.snaps.free()
		if !known {
			t.Skip("this system does not report the free space")
		}
		if _, refused := errors.AsType[*NoRoomError](r.CheckRoom(1, free/4*3)); !refused {
			t.Error("a state is allowed whose second snapshot does not fit beside the first")
		}
		if err := r.CheckRoom(1, 1); err != nil {
			t.Errorf("a small state is refused: %v", err)
		}
		r.node.snaps.last.Store(&snapshotInfo{size: 2 * free})
		wantError(t, "a snapshot that would fill the disk", r.Compact(), "no space for a snapshot")
	})
}
