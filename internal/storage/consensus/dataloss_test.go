package consensus

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// halt stops members and takes them out of c.members.
func (c *trio) halt(members ...*running) {
	for _, m := range members {
		m.cluster.stop(errors.New("the process was killed")) // without a handover
	}
	for _, m := range members {
		_ = m.ended()
		delete(c.members, m.cfg.ID)
	}
}

// image returns the configuration of a member with a copy of its directory, as a crash leaves it.
func (c *trio) image(m *running) Config {
	c.tb.Helper()
	synctest.Wait() // nothing is written while the directory is copied
	dir := filepath.Join(c.tb.TempDir(), "data")
	if err := os.CopyFS(dir, os.DirFS(filepath.Dir(m.cfg.Dir))); err != nil {
		c.tb.Fatal(err)
	}
	cfg := m.cfg
	cfg.Dir = filepath.Join(dir, "raft")
	return cfg
}

// wiped returns the configuration of a member that has lost its directory, and its ID with it.
func (c *trio) wiped(m *running) Config {
	cfg := m.cfg
	cfg.ID = "new-" + cfg.ID
	cfg.Dir = filepath.Join(c.tb.TempDir(), "raft")
	return cfg
}

// contents returns all files beside and below the directory of a log.
func contents(tb testing.TB, cfg Config) (all []string) {
	tb.Helper()
	err := filepath.WalkDir(filepath.Dir(cfg.Dir), func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		all = append(all, path, string(data))
		return err
	})
	if err != nil {
		tb.Fatal(err)
	}
	return all
}

func wantError(tb testing.TB, what string, err error, parts ...string) {
	tb.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			tb.Errorf("%s = %v, want an error with %q", what, err, part)
		}
	}
}

// crashedSole returns the directory of a crashed cluster of one member with 3 changes "x".
func (c *trio) crashedSole() Config {
	m := c.start(c.config("a"))
	until(c.tb, "the member is ready", m.isReady)
	for range 3 {
		m.propose(c.tb, "x")
	}
	cfg := c.image(m)
	c.halt(m)
	return cfg
}

func TestRefusedStartChangesNothing(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		refuse := func(cfg Config, want string) {
			t.Helper()
			before := contents(t, cfg)
			_, err := tryStart(t, cfg, newCounts())
			wantError(t, "start", err, want)
			if !slices.Equal(before, contents(t, cfg)) {
				t.Errorf("the start that was refused with %q changed the directory", want)
			}
		}
		member := c.crashedSole()
		alone := member
		alone.Cluster = nil
		refuse(alone, "belongs to a member of a cluster")
		until(t, "the member is ready again", c.start(member).isReady)
		c.agree("x", 3)

		standalone := testConfig(t)
		if err := start(t, standalone).stop(); err != nil {
			t.Fatal(err)
		}
		standalone.Cluster = member.Cluster
		refuse(standalone, "in use")

		lost := c.image(c.members["a"])
		if err := os.Remove(identityPath(lost.Dir)); err != nil {
			t.Fatal(err)
		}
		lost.Cluster = nil
		refuse(lost, "belongs to a member of a cluster")
	})
}

// TestEntriesWithoutExtensionsAreRepaired damages a directory as the first release did.
func TestEntriesWithoutExtensionsAreRepaired(t *testing.T) {
	for _, recovered := range []bool{false, true} {
		bubble(t, func(t *testing.T, c *trio) {
			cfg := c.crashedSole()
			logs, err := openLogStore(cfg, newDiskHealth(), nil)
			if err == nil {
				err = logs.close()
			}
			if err == nil && recovered {
				err = Recover(cfg, newCounts(), []string{"a"}, slog.New(slog.DiscardHandler))
			}
			if err != nil {
				t.Fatal(err)
			}
			m := c.start(cfg)
			until(t, "the member is ready", m.isReady)
			if m.state.count("x") != 3 || m.state.total() != 3 {
				t.Errorf("the member has %v, want x 3 times", m.state.seen)
			}
		})
	}
}

func TestRecoverFailsOnUnreadableEntry(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		cfg := c.crashedSole()
		state := newCounts()
		state.unreadable = "x"
		wantError(t, "Recover", Recover(cfg, state, []string{"a"}, slog.New(slog.DiscardHandler)), "cannot be applied")
		until(t, "the member is ready", c.start(cfg).isReady)
		c.agree("x", 3)
	})
}

func TestLostJournalIsRefused(t *testing.T) {
	for want, lose := range map[string]func(string) error{
		"missing":   os.Remove,
		"truncated": func(path string) error { return os.Truncate(path, 100) },
	} {
		bubble(t, func(t *testing.T, c *trio) {
			m := c.start(c.crashedSole())
			until(t, "the member is ready", m.isReady)
			m.propose(t, "y")
			cfg := c.image(m)
			c.halt(m)
			if err := lose(filepath.Join(cfg.Dir, logfile.JournalName)); err != nil {
				t.Fatal(err)
			}
			wantError(t, "Check", Check(cfg.Dir), logfile.JournalName+" is "+want)
			wantError(t, "start", c.start(cfg).ended(), logfile.JournalName+" is "+want)
			if err := Recover(cfg, newCounts(), []string{"a"}, slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
			until(t, "the recovered member is ready", c.start(cfg).isReady)
			c.agree("x", 3)
		})
	}
}

func TestEmptyServerDoesNotVoteForItsPredecessor(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		leader := c.leader()
		rest := c.followersOf(leader)
		c.halt(rest[0])
		leader.propose(t, "x")
		c.halt(leader, rest[1])
		behind := c.start(rest[0].cfg)
		empty := c.start(c.wiped(rest[1]))
		for range 100 {
			time.Sleep(500 * time.Millisecond)
			if behind.Leader() != "" || empty.Leader() != "" {
				t.Fatal("there is a leader without the member that has the change")
			}
		}
		if p := symptomOf(behind, rest[1]); p.Kind != SymptomReplaced || !strings.Contains(p.Text, "members recover") {
			t.Errorf("the wiped member has the problem %+v", p)
		}
		// This connection does not say whom it wants.
		conn, err := behind.cluster.peers.Dial(t.Context(), empty.cluster.address, raftStream)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Error("the empty server keeps a connection that may be meant for its predecessor")
		}
		_ = conn.Close()
		c.start(leader.cfg)
		c.agree("x", 1)
		until(t, "three voters", func() bool { return len(empty.Members()) == 3 && !strings.Contains(c.roles(), "observer") })
	})
}

// TestContradictedMemberStops lets two members without a change form a majority: one has missed it,
// and one returns with an old copy of its directory.
func TestContradictedMemberStops(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		bubble(t, func(t *testing.T, c *trio) {
			c.formEqual("a", "b", "c")
			leader := c.leader()
			rest := c.followersOf(leader)
			outdated := c.image(rest[1])
			c.halt(rest[0])
			for range 3 {
				for range 10 {
					leader.propose(t, "x")
				}
				if compacted {
					if err := leader.Compact(); err != nil {
						t.Fatal(err)
					}
				}
			}
			c.halt(leader, rest[1])
			witness := c.start(rest[0].cfg)
			until(t, "the others are ready", c.start(outdated).isReady)
			for range 2 {
				wantError(t, "start", c.start(leader.cfg).ended(), "committed changes that the rest of the cluster has lost", "Do not delete")
				delete(c.members, leader.cfg.ID)
			}
			until(t, "the others know why", func() bool { return symptomOf(witness, leader).Kind == SymptomLog })
			state := newCounts()
			if err := Recover(leader.cfg, state, []string{leader.cfg.ID}, slog.New(slog.DiscardHandler)); err != nil || state.count("x") != 30 {
				t.Errorf("its directory has %d of 30 changes, %v", state.count("x"), err)
			}
		})
	}
}

func TestWipedFounderThatStartsFirstStops(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		first := c.members["a"]
		b := c.members["b"]
		third := c.members["c"]
		b.propose(t, "x")
		c.agree("x", 1)
		c.halt(first, b, third)
		cfg := c.wiped(first)
		second := c.start(cfg)
		until(t, "the wiped server is ready", second.isReady)
		second.propose(t, "meanwhile")
		b = c.start(b.cfg)
		c.start(third.cfg)
		wantError(t, "the second cluster", second.ended(), "Move "+filepath.Dir(cfg.Dir)+" away", "--join ")
		wantError(t, "its next start", c.start(cfg).ended(), "--join ")
		delete(c.members, cfg.ID)
		until(t, "b is ready", b.isReady)
		if advice := b.cluster.adviseOn(at("a")); !strings.Contains(advice, "Keep the data directory of this server") {
			t.Errorf("a member with data gets the advice %q", advice)
		}
		c.start(c.wiped(second))
		c.agree("x", 1)

		if err := Recover(cfg, newCounts(), []string{cfg.ID}, slog.New(slog.DiscardHandler)); err != nil {
			t.Fatal(err)
		}
		cfg.Cluster = c.config("elsewhere").Cluster
		kept := c.start(cfg)
		until(t, "the second cluster has its data", func() bool { return kept.isReady() && kept.state.count("meanwhile") == 1 })
	})
}

// TestFounderWithDataSurvivesAnotherCluster starts a former standalone server at the address of a
// member of another cluster.
func TestFounderWithDataSurvivesAnotherCluster(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.form()
		gone := c.members["c"]
		c.halt(gone)
		cfg := testConfig(t)
		if err := start(t, cfg).stop(); err != nil {
			t.Fatal(err)
		}
		cfg.Cluster = c.config("c").Cluster
		cfg.Simulated = true
		m := c.start(cfg)
		until(t, "both sides show the problem", func() bool {
			return m.Symptom().Kind == SymptomOtherCluster && symptomOf(c.members["b"], gone).Kind == SymptomReplaced
		})
		m.propose(t, "x")
	})
}

// movedTo returns cfg with another address.
func (c *trio) movedTo(cfg Config, host string) Config {
	cfg.Cluster = c.config(host, cfg.Cluster.Join...).Cluster
	return cfg
}

func TestOriginalWinsOverCopyThatCannotReachIt(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formEqual("a", "b", "c")
		for _, original := range []*running{c.followersOf(c.leader())[0], c.leader()} {
			time.Sleep(2 * reportEvery)
			c.net.Cut(at("twin"), original.cluster.address)
			wantError(t, "start of the copy", c.start(c.movedTo(c.image(original), "twin")).ended(), "server at twin:1 has a copied data directory")
			c.members[original.cfg.ID] = original
			c.net.HealAll()
			original.propose(t, "x")
		}
		c.agree("x", 2)
		moved := c.members["c"]
		c.halt(moved)
		until(t, "a member that has moved is ready", c.start(c.movedTo(moved.cfg, "moved")).isReady)
	})
}

func TestVoteIsNotGrantedWithoutBeingStored(t *testing.T) {
	for range 10 {
		bubble(t, func(t *testing.T, c *trio) {
			var full atomic.Bool
			c.formWith(func(cfg *Config) { cfg.DiskFault = failWhile(&full, syscall.ENOSPC) })
			asker := c.leader()
			voter := c.followersOf(asker)[0]
			trans := raft.NewNetworkTransport(&dialOnly{raftLayer{cluster: asker.cluster}, make(chan struct{})}, 1, time.Minute, t.Output())
			defer trans.Close()
			full.Store(true)
			time.AfterFunc(100*time.Millisecond, func() { _ = voter.stop() })
			id := voter.cfg.ID
			var answer raft.RequestVoteResponse
			err := trans.RequestVote(raft.ServerID(id), raft.ServerAddress(id), &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(asker.cfg.ID), Addr: []byte(asker.cfg.ID)},
				Term:      99, LastLogIndex: 99, LastLogTerm: 98, LeadershipTransfer: true,
			}, &answer)
			if err == nil {
				t.Errorf("a member that cannot store its vote answered %+v", answer)
			}
			full.Store(false)
		})
	}
}

// dialOnly is a [raft.StreamLayer] that accepts no connections.
type dialOnly struct {
	raftLayer
	closed chan struct{}
}

func (d *dialOnly) Accept() (net.Conn, error) { <-d.closed; return nil, net.ErrClosed }
func (d *dialOnly) Close() error              { close(d.closed); return nil }

// named is a network on which the name "members" stands for the hosts a, b and c.
type named struct {
	listen func(context.Context, string) (net.Listener, error)
	dial   func(context.Context, string) (net.Conn, error)
}

func (n named) Listen(ctx context.Context, address string) (net.Listener, error) {
	return n.listen(ctx, address)
}

func (n named) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.dial(ctx, strings.Replace(address, "members", "a", 1))
}

func (named) LookupHost(_ context.Context, name string) ([]string, error) {
	if name == "members" {
		return []string{"a", "b", "c"}, nil
	}
	return []string{name}, nil
}

func TestOneNameForAllMembers(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		c.formWith(func(cfg *Config) {
			cfg.Cluster.Join = []string{at("members")}
			cfg.Cluster.Network = named{cfg.Cluster.Network.Listen, cfg.Cluster.Network.Dial}
		})
		first := c.members["a"]
		first.propose(t, "x")
		c.halt(first)
		until(t, "the server at the first address joins again", c.start(c.wiped(first)).isReady)
		c.agree("x", 1)
	})
}
