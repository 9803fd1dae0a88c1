package consensus

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// formWith starts the members a, b and c with changed configurations.
func (c *trio) formWith(change func(*Config)) {
	c.tb.Helper()
	for _, id := range []string{"a", "b", "c"} {
		cfg := c.config(id, at("a"), at("b"), at("c"))
		cfg.Cluster.Expect = 3
		change(&cfg)
		c.start(cfg)
	}
	for id, m := range c.members {
		until(c.tb, id+" is ready", m.isReady)
	}
}

// symptomOf returns the symptom that one member shows for another.
func symptomOf(on, of *running) Symptom {
	for _, s := range on.Members() {
		if s.ID == of.cfg.ID {
			return s.Symptom
		}
	}
	return Symptom{}
}

// allShow waits until all members show a kind of symptom for m, and none for the others.
func (c *trio) allShow(m *running, kind SymptomKind) {
	c.tb.Helper()
	until(c.tb, "all show the problem \""+string(kind)+"\" for "+m.cfg.ID, func() bool {
		for _, on := range c.members {
			if symptomOf(on, m).Kind != kind || slices.ContainsFunc(c.followersOf(m), func(of *running) bool { return symptomOf(on, of).Kind != "" }) {
				return false
			}
		}
		return true
	})
}

func failWhile(on *atomic.Bool, err error) func() error {
	return func() error {
		if on.Load() {
			return err
		}
		return nil
	}
}

func hangWhile(on *atomic.Bool) func() error {
	return func() error {
		for on.Load() {
			time.Sleep(100 * time.Millisecond)
		}
		return nil
	}
}

func TestStalledMemberHasNoLeader(t *testing.T) {
	for _, fault := range []string{"full", "hung", "stuck"} {
		for _, role := range []Role{RoleVoter, RoleLeader} {
			t.Run(fault+" "+string(role), func(t *testing.T) {
				bubble(t, func(t *testing.T, c *trio) { testStalledMember(t, c, fault, role) })
			})
		}
	}
}

func testStalledMember(t *testing.T, c *trio, fault string, role Role) {
	broken := map[string]*atomic.Bool{}
	kind := SymptomDisk
	c.formWith(func(cfg *Config) {
		on := new(atomic.Bool)
		broken[cfg.ID] = on
		cfg.DiskFault = map[string]func() error{"full": failWhile(on, syscall.ENOSPC), "hung": hangWhile(on)}[fault]
	})
	m := c.leader()
	if role != RoleLeader {
		m = c.followersOf(m)[0]
	}
	on := broken[m.cfg.ID]
	defer on.Store(false)
	if hang := hangWhile(on); fault == "stuck" {
		kind = SymptomApply
		m.state.beforeApply.Store(&hang)
	}
	on.Store(true)
	begun := time.Now()
	c.followersOf(m)[0].propose(t, "x")
	c.allShow(m, kind)
	if took := time.Since(begun); took > maxDelay+2*time.Second {
		t.Errorf("the problem was known after %v", took)
	}
	for range 30 {
		time.Sleep(time.Second)
		if m.Leader() != "" || m.IsLeader() || m.LeaderTerm() != 0 {
			t.Fatalf("the member says that %q leads", m.Leader())
		}
	}
	if _, err := m.Propose(t.Context(), []byte("refused")); !errors.Is(err, ErrNoLeader) || !strings.Contains(err.Error(), "replication to this member has stalled") {
		t.Errorf("Propose = %v, want ErrNoLeader with the cause", err)
	}
	if err := m.Sync(t.Context()); !errors.Is(err, ErrNoLeader) {
		t.Errorf("Sync = %v, want ErrNoLeader", err)
	}
	on.Store(false)
	c.allShow(m, "")
	m.propose(t, "x")
	c.agree("x", 2)
	c.agree("refused", 0)
}

// closedPort is a network on which one address cannot be dialed.
type closedPort struct {
	peer.Network
	address *atomic.Pointer[string]
}

func (n closedPort) Dial(ctx context.Context, address string) (net.Conn, error) {
	if closed := n.address.Load(); closed != nil && *closed == address {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return closableConn{conn, n.address, address}, nil
}

// closableConn is a connection of a closedPort that breaks when its address is closed.
type closableConn struct {
	net.Conn
	closed  *atomic.Pointer[string]
	address string
}

func (c closableConn) Write(b []byte) (int, error) {
	if closed := c.closed.Load(); closed != nil && *closed == c.address {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

func TestPortClosedInOneDirection(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var closed atomic.Pointer[string]
		c.formWith(func(cfg *Config) { cfg.Cluster.Network = closedPort{cfg.Cluster.Network, &closed} })
		leader := c.leader()
		m := c.followersOf(leader)[0]
		c.halt(m)
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			if symptomOf(leader, m).Kind != "" {
				t.Fatalf("a member that is down has the problem %+v", symptomOf(leader, m))
			}
		}
		closed.Store(&m.cluster.address)
		m = c.start(m.cfg)
		time.Sleep(dnsCacheTime)
		c.allShow(m, SymptomLink)
		closed.Store(nil)
		c.allShow(m, "")
	})
}

func TestLeaderWithClosedPortHandsOver(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var closed atomic.Pointer[string]
		c.formWith(func(cfg *Config) { cfg.Cluster.Network = closedPort{cfg.Cluster.Network, &closed} })
		old := c.leader()
		closed.Store(&old.cluster.address)
		begun := time.Now()
		until(t, "another member leads", func() bool { return c.leader() != old })
		if took := time.Since(begun); took > 10*time.Second {
			t.Errorf("another member led after %v", took)
		}
		c.followersOf(old)[0].propose(t, "x")
		closed.Store(nil)
		c.agree("x", 1)
	})
}

func TestFullDiskIsRetriedWithPauses(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		var full atomic.Pointer[string]
		var attempts atomic.Int64
		c.formWith(func(cfg *Config) {
			cfg.DiskFault = func() error {
				if id := full.Load(); id == nil || *id != cfg.ID || attempts.Add(1) > 1000 {
					return nil
				}
				return syscall.ENOSPC
			}
		})
		leader := c.leader()
		for range 2 * maxClusterBatch {
			leader.propose(t, "x")
		}
		full.Store(&c.followersOf(leader)[0].cfg.ID)
		for range 200 {
			leader.propose(t, "x")
		}
		time.Sleep(time.Minute - time.Millisecond) // an attempt is due at the end of the minute
		if attempts.Load() > 600 {
			t.Errorf("%d writes were tried in a minute", attempts.Load())
		}
	})
}

func TestWrongSecretIsNoLostQuorum(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	bubble(t, func(t *testing.T, c *trio) {
		c.formWith(func(cfg *Config) { cfg.Cluster.Security = &peer.Security{Secret: testSecret} })
		m := c.members["c"]
		c.halt(m)
		cfg := c.movedTo(m.cfg, "c")
		cfg.Cluster.Security = &peer.Security{Secret: bytes.Repeat([]byte("t"), peer.MinSecret)}
		wrong := c.start(cfg)
		c.allShow(wrong, SymptomJoin)
		time.Sleep(20 * time.Second) // its elections fail too, which must not blame the others
		c.allShow(wrong, SymptomJoin)
		if p := wrong.Symptom(); !strings.Contains(p.Text, "cluster-secret-file") {
			t.Errorf("the problem is %+v", p)
		}
		c.halt(wrong, c.members["a"], c.members["b"])
		alone := c.start(m.cfg)
		until(t, "the member serves its own data", alone.isReady)
		if p := alone.Symptom(); p.Kind != "" {
			t.Errorf("a member without a majority has the problem %+v", p)
		}
	})
}

func TestJoinAtPortForClients(t *testing.T) {
	clients := httptest.NewUnstartedServer(nil)
	clients.Start()
	defer clients.Close()
	c := newTrio(t, nil)
	m := c.start(c.config("a", clients.Listener.Addr().String()))
	until(t, "the server names the cause", func() bool { return strings.Contains(m.Symptom().Text, "cluster.conf") })
}

// TestBurstsOfLargeCommands sends 10 MiB through each member, with the journal and the connections
// of real servers. Time is virtual, so a busy machine causes no election.
func TestBurstsOfLargeCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it moves much data")
	}
	bubble(t, func(t *testing.T, c *trio) {
		c.logger = slog.New(slog.DiscardHandler)
		c.formWith(func(cfg *Config) { cfg.Simulated = false })
		term := c.leader().LeaderTerm()
		part := bytes.Repeat([]byte("x"), MaxCommand)
		var callers sync.WaitGroup
		for _, m := range c.members {
			callers.Go(func() {
				for _, p := range m.ProposeAll(t.Context(), slices.Repeat([][]byte{part}, 20)...) {
					if p.Err != nil {
						t.Error(p.Err)
					}
				}
			})
			callers.Go(func() {
				if err := m.Sync(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		c.agree(string(part), 60)
		if now := c.leader().LeaderTerm(); now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
		m := c.followersOf(c.leader())[0]
		crashed := c.image(m)
		c.halt(m)
		until(t, "the member is ready after a crash", c.start(crashed).isReady)
		c.agree(string(part), 60)
	})
}

func TestOnlyLastingFailuresAreASymptom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f failures
		for i, step := range []struct {
			after      time.Duration
			fail, want SymptomKind
		}{
			{0, SymptomLink, ""},
			{lastingAfter, SymptomLink, SymptomLink},
			{recurWithin, "", SymptomLink},
			{time.Second, "", ""},
			{0, SymptomLink, ""},
			{lastingAfter, SymptomJoin, ""},
			{lastingAfter, SymptomJoin, SymptomJoin},
		} {
			time.Sleep(step.after)
			if step.fail != "" {
				f.add(Symptom{Kind: step.fail})
			}
			if got := f.lasting().Kind; got != step.want {
				t.Errorf("step %d: the problem is %q, want %q", i, got, step.want)
			}
		}
	})
}

// Reads rely on IsLate long before a member counts as stalled.
func TestMemberThatDoesNotApplyIsLateAndThenStalled(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		leader, followers := c.formVoters("a", "b", "c")
		m := followers[0]
		var stuck atomic.Bool
		stuck.Store(true)
		defer stuck.Store(false)
		m.state.beforeApply.Store(new(hangWhile(&stuck)))
		leader.propose(t, "x")
		time.Sleep(3 * watchEvery)
		if !m.IsLate() || m.Stalled() != nil || m.Leader() == "" {
			t.Errorf("after 3 s: IsLate = %v, Stalled = %v, Leader = %q; want a late member with a leader", m.IsLate(), m.Stalled(), m.Leader())
		}
		time.Sleep(maxDelayedChecks * watchEvery)
		if err := m.Stalled(); !errors.Is(err, ErrStalled) {
			t.Errorf("Stalled = %v, want ErrStalled", err)
		}
		stuck.Store(false)
		until(t, "the member is current again", func() bool { return !m.IsLate() && m.Stalled() == nil })
	})
}
