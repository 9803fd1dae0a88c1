package consensus

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// TestReturningMemberGetsEntriesAtOnce restarts a member that was down for a minute, in
// virtual time. With the library's pauses it would wait for up to 10 s.
func TestReturningMemberGetsEntriesAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		id := "a"
		if c.leader().cfg.ID == id {
			id = "b"
		}
		if err := c.members[id].stop(); err != nil {
			t.Fatal(err)
		}
		c.leader().propose(t, "x")
		time.Sleep(time.Minute)
		begun := time.Now()
		c.start(c.configs[id])
		until(t, "the member is ready again", c.members[id].isReady)
		if took := time.Since(begun); took > time.Second {
			t.Errorf("the member was ready after %v, want at most 1 s", took)
		}
		c.agree("x", 1)
	})
}

func TestMessagesCommitOnlyTheirEntries(t *testing.T) {
	for _, tt := range []struct {
		name            string
		previous        uint64
		entries         []*raft.Log
		committed, want uint64
	}{
		{"all committed entries are in it", 673, entries(674, 690, 3), 685, 685},
		{"it ends before", 673, entries(674, 680, 3), 685, 680},
		{"it has no entries", 673, nil, 685, 673},
		{"nothing new is committed", 673, nil, 600, 600},
		{"it is a heartbeat", 0, nil, 0, 0},
	} {
		m := &raft.AppendEntriesRequest{PrevLogEntry: tt.previous, Entries: tt.entries, LeaderCommitIndex: tt.committed}
		if got := withVerifiedCommit(m).LeaderCommitIndex; got != tt.want {
			t.Errorf("%s: committed up to %d, want %d", tt.name, got, tt.want)
		}
		if m.LeaderCommitIndex != tt.committed {
			t.Errorf("%s: the message of the library was changed", tt.name)
		}
	}
}

// slowNetwork is a network on which each connection sends 1 MiB a second.
type slowNetwork struct{ peer.Network }

func (n slowNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	open, closed := context.WithCancel(context.Background())
	return slowConn{Conn: conn, done: open.Done(), closed: closed}, nil
}

// slowConn delays each write. As with a socket, Close ends a write that waits.
type slowConn struct {
	net.Conn
	done   <-chan struct{}
	closed func()
}

func (c slowConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func (c slowConn) Write(b []byte) (int, error) {
	select {
	case <-time.After(time.Duration(len(b)) * time.Second >> 20):
		return c.Conn.Write(b)
	case <-c.done:
		return 0, net.ErrClosed
	}
}

func TestLargeEntriesOnSlowLink(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formWith(func(cfg *Config) { cfg.Cluster.Network = slowNetwork{cfg.Cluster.Network} })
		leader := c.leader()
		term := leader.LeaderTerm()
		behind := c.followersOf(leader)[0]
		c.halt(behind)
		part := strings.Repeat("x", MaxCommand)
		for range 20 {
			leader.propose(t, part)
		}
		until(t, "the member has caught up", c.start(behind.cfg).isReady)
		c.agree(part, 20)
		if now := leader.LeaderTerm(); now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestSplitMessageLinksItsParts(t *testing.T) {
	all := append(entries(5, 6, 2), entries(7, 8, 3)...)
	m := &raft.AppendEntriesRequest{Term: 4, PrevLogEntry: 4, PrevLogTerm: 1, Entries: all}
	part, rest := splitMessage(m, 2*len(all[0].Data))
	if part.PrevLogEntry != 4 || part.PrevLogTerm != 1 || !slices.Equal(part.Entries, all[:2]) {
		t.Errorf("the first part is %+v, want the entries 5 and 6 after 4 of term 1", part)
	}
	if rest == nil || rest.Term != 4 || rest.PrevLogEntry != 6 || rest.PrevLogTerm != 2 || !slices.Equal(rest.Entries, all[2:]) {
		t.Errorf("the rest is %+v, want the entries 7 and 8 after 6 of term 2", rest)
	}
}
