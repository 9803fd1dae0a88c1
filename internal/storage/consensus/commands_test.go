package consensus

import (
	"errors"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// TestRollingUpgrade restarts one member after the other with a version that knows another
// command. That command must be refused until the last member knows it.
func TestRollingUpgrade(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		c := newTrio(t, peertest.New())
		c.form()
		restart := func(id string, names ...string) *running {
			if err := c.members[id].stop(); err != nil {
				t.Fatal(err)
			}
			cfg := c.configs[id]
			cluster := *cfg.Cluster
			cluster.Commands = Commands{Names: names, NameOf: func(cmd []byte) string { return string(cmd) }}
			cfg.Cluster = &cluster
			m := c.start(cfg)
			until(t, id+" is ready", m.isReady)
			return m
		}
		for _, id := range []string{"a", "b", "c"} {
			restart(id, "old")
		}
		for _, id := range []string{"a", "b"} {
			m := restart(id, "old", "new")
			_, alone := m.Propose(t.Context(), []byte("new"))
			mixed := m.ProposeAll(t.Context(), []byte("new"), []byte("old"))
			for _, err := range []error{alone, mixed[0].Err} {
				if unknown, ok := errors.AsType[*UnknownCommandError](err); !ok || unknown.Member.ID <= id {
					t.Errorf("new command at %s: %v, want an error that names a member of the old version", id, err)
				}
			}
			if m.CheckCommand("new") == nil || m.CheckCommand("old") != nil {
				t.Errorf("CheckCommand at %s: new %v, old %v", id, m.CheckCommand("new"), m.CheckCommand("old"))
			}
			if err := mixed[1].Err; err != nil {
				t.Errorf("old command at %s: %v", id, err)
			}
		}
		if _, err := restart("c", "old", "new").Propose(t.Context(), []byte("new")); err != nil {
			t.Errorf("new command after the upgrade: %v", err)
		}
		c.agree("old", 2)
		c.agree("new", 1)
	})
}

func TestOnlyPresentMembersHoldBackACommand(t *testing.T) {
	for _, tt := range []struct {
		name    string
		member  Member
		refused bool
	}{
		{"an old member", Member{Commands: []string{"old"}}, true},
		{"a removed one", Member{Commands: []string{"old"}, Removed: true}, false},
		{"one that names no commands", Member{}, false},
	} {
		l := Log{fsm: &raftFSM{}}
		l.fsm.members.set(tt.member)
		if err := l.CheckCommand("new"); (err != nil) != tt.refused {
			t.Errorf("with %s: CheckCommand = %v", tt.name, err)
		}
	}
}
