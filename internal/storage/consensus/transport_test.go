package consensus

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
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

// plainLayer is a [raft.StreamLayer] without handshakes.
type plainLayer struct {
	net.Listener
	host *peertest.Host
}

func (l plainLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return l.host.Dial(context.Background(), string(address))
}

func plainTransport(t *testing.T, network *peertest.Network, id string) *raft.NetworkTransport {
	t.Helper()
	host := network.Host(at(id))
	listener, err := host.Listen(t.Context(), at(id))
	if err != nil {
		t.Fatal(err)
	}
	trans := raft.NewNetworkTransport(plainLayer{listener, host}, 1, raftTimeout, io.Discard)
	t.Cleanup(func() {
		trans.Close()
		host.Crash()
	})
	return trans
}

// The library takes all entries for stored if the answer is a success.
func TestLargeMessageSucceedsOnlyWithAllItsParts(t *testing.T) {
	for accepts, want := range map[bool][]string{
		true:  {"1 after 4, committed 5", "2 after 5, committed 7"},
		false: {"1 after 4, committed 5"},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := peertest.New()
			sender := &transport{NetworkTransport: plainTransport(t, network, "a"), cluster: &cluster{}, disk: newDiskHealth()}
			sender.notices.followers = map[raft.ServerID]*follower{}
			sender.notices.commit = func(uint64) uint64 { return 0 }
			receiver := plainTransport(t, network, "b")
			m := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 4, Entries: entries(5, 7, 1), LeaderCommitIndex: 100}
			for _, entry := range m.Entries {
				entry.Data = make([]byte, smallMessage)
			}
			var answer raft.AppendEntriesResponse
			done := make(chan error, 1)
			go func() { done <- sender.AppendEntries("b", raft.ServerAddress(at("b")), m, &answer) }()
			var got []string
			for {
				select {
				case call := <-receiver.Consumer():
					part := call.Command.(*raft.AppendEntriesRequest)
					got = append(got, fmt.Sprintf("%d after %d, committed %d", len(part.Entries), part.PrevLogEntry, part.LeaderCommitIndex))
					call.Respond(&raft.AppendEntriesResponse{Term: 1, Success: accepts, NoRetryBackoff: true}, nil)
				case err := <-done:
					if err != nil || answer.Success != accepts || !slices.Equal(got, want) {
						t.Errorf("the follower got %q and the library %+v, %v; want %q and success: %v", got, answer, err, want, accepts)
					}
					return
				}
			}
		})
	}
}
