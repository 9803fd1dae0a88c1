package consensus

import (
	"errors"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// runs reports whether Run has not returned yet.
func (r *running) runs() bool {
	select {
	case <-r.end:
		return false
	default:
		return true
	}
}

func TestAdmitTellsARestartFromACopy(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		nextRun := func(m *running, address string) peer.Identity {
			next := m.cluster.identity()
			next.Epoch++
			next.Run = "next"
			next.Address = address
			return next
		}
		m := followers[0]
		if err := leader.cluster.admit(nextRun(leader, at("twin"))); !errors.Is(err, peer.ErrBanned) {
			t.Errorf("a copy of the member itself = %v, want a ban", err)
		}
		if err := leader.cluster.admit(nextRun(m, at("twin"))); err == nil || errors.Is(err, peer.ErrBanned) {
			t.Errorf("a new run at another address = %v, want a refusal for now", err)
		}
		if err := leader.cluster.admit(nextRun(m, m.cluster.address)); err != nil {
			t.Errorf("a new run at the same address = %v", err)
		}
		if err := leader.cluster.admit(m.cluster.identity()); err != nil {
			t.Errorf("the run that the log has = %v", err)
		}
		if !m.cluster.ignoresBanBy(m.cfg.ID) || m.cluster.ignoresBanBy(leader.cfg.ID) {
			t.Error("a member must ignore the ban of its own copy, and no other")
		}
	})
}

func TestCopyIsRefusedWithoutALeader(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		original := followers[0]
		c.halt(leader, followers[1])
		twin := c.movedTo(c.image(original), "twin")
		twin.Cluster.Join = nil
		wantError(t, "start of the copy", c.start(twin).endedSoon(t), "copied data directory")
		if !original.runs() {
			t.Errorf("the original has stopped: %v", original.err)
		}
		c.members[original.cfg.ID] = original
	})
}

func TestAnotherClusterStopsOnlyAFounderThatIsAlone(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		first := c.start(c.config("a"))
		until(t, "the first member is ready", first.isReady)
		stranger := peer.Identity{Cluster: "other", ID: "z", Address: at("z")}
		first.cluster.noteOtherCluster(stranger, "call") // its join list names this server
		if err := first.OpenCluster(); err != nil {
			t.Fatal(err)
		}
		until(t, "the second member is ready", c.start(c.config("b", at("a"))).isReady)
		first.cluster.noteOtherCluster(stranger, raftStream)
		time.Sleep(time.Second)
		if !first.runs() {
			t.Errorf("the member has stopped: %v", first.err)
		}
	})
}
