package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// condition is the state of a member in a [trio].
type condition int

const (
	working    condition = iota
	killed               // connections are refused
	frozen               // calls time out
	portClosed           // calls time out, but it reports
	distant              // calls take 1.4 s
	impaired             // it reports and answers, but gets no changes of the log
	remote               // calls of the leader time out, those of other members do not
)

// trio is three members whose log commits at once. Only the test's goroutine changes it.
type trio struct {
	t       *testing.T
	clock   bubbleClock
	members []*trioMember
	leader  int
	logged  bytes.Buffer
	// dropping makes the log refuse all proposals.
	dropping bool
	// elections is added to the term of the leader.
	elections uint64
	load      reconnect.Cluster
	// declared has the states of lost members that the log has got, in order.
	declared []registry.RunState
}

// trioMember implements [Peers].
type trioMember struct {
	*trio
	number int
	store  *registry.Store
	tasks  *LeaderTasks
	state  condition
	seen   time.Time
	// observer is true if the member does not vote.
	observer bool
	drained  bool
	removed  bool
	restarts uint64
	// answer, if not nil, is the answer of the member to all calls.
	answer []byte
}

func ordersKey() registry.ServiceKey {
	return registry.ServiceKey{Namespace: "public", Group: "DEFAULT_GROUP", Name: "orders"}
}

func ordersInstance() registry.Instance {
	return registry.Instance{IP: "10.0.0.7", Port: 80, Cluster: "DEFAULT", Weight: 1, Healthy: true, Enabled: true}
}

// newTrio returns a cluster that has run for two minutes. Member 0 leads.
func newTrio(t *testing.T) *trio {
	c := &trio{t: t, clock: bubbleClock{time.Now()}}
	for n := range 3 {
		m := &trioMember{trio: c, number: n, store: registry.NewStore(registry.DefaultConfig(), noSink{})}
		m.tasks = NewLeaderTasks(m.store, c.clock, m, reconnect.NewWaits(45*time.Second), awayExcept(""), slog.New(slog.NewTextHandler(&c.logged, nil)))
		c.members = append(c.members, m)
	}
	c.run(2*time.Minute, nil)
	return c
}

func (m *trioMember) memberRun() registry.MemberRun {
	return registry.MemberRun{Member: fmt.Sprint("m", m.number), Epoch: 1 + m.restarts}
}

// restart begins a new run of the member, which has forgotten all heartbeats.
func (m *trioMember) restart() {
	m.restarts++
	m.tasks = NewLeaderTasks(m.store, m.clock, m, reconnect.NewWaits(45*time.Second), awayExcept(""), slog.New(slog.DiscardHandler))
}

func (m *trioMember) runs() bool { return m.state != killed && m.state != frozen }

func (m *trioMember) LeaderTerm() uint64 {
	if m.leader != m.number {
		return 0
	}
	return 1 + m.elections
}

func (m *trioMember) Members() (list []Member) {
	for _, other := range m.members {
		if other.removed {
			continue
		}
		list = append(list, Member{
			Run: other.memberRun(), Self: other == m, Seen: other.seen, Observer: other.observer, Impaired: other.state == impaired,
			Drained: other.drained,
		})
	}
	return list
}

func (m *trioMember) Call(ctx context.Context, id, path string, body []byte) ([]byte, error) {
	to := m.members[id[1]-'0']
	switch to.state {
	case killed:
		return nil, syscall.ECONNREFUSED
	case frozen, portClosed:
		<-ctx.Done()
		return nil, ctx.Err()
	case remote:
		if m.number == m.leader {
			<-ctx.Done()
			return nil, ctx.Err()
		}
	case distant:
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(1400 * time.Millisecond):
		}
	case working, impaired:
	}
	if to.answer != nil {
		return to.answer, nil
	}
	if path == callAway {
		return to.tasks.answerAway(ctx, body)
	}
	if path != callHeard {
		return nil, errors.New("no such call")
	}
	return to.tasks.answerHeard(ctx, body)
}

var errDropped = errors.New("the log has dropped the proposal")

func (c *trio) Propose(_ context.Context, _ uint64, commands []registry.Command) error {
	if c.dropping {
		return errDropped
	}
	for _, cmd := range commands {
		if lost, ok := cmd.(*registry.MemberLost); ok {
			c.declared = append(c.declared, lost.State)
		}
		if detach, ok := cmd.(*registry.DetachClient); ok && detach.Unhealthy {
			c.declared = append(c.declared, registry.RunSilent)
		}
	}
	for _, m := range c.members {
		for _, cmd := range commands {
			if _, err := m.store.Apply(cmd); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *trio) register(owner registry.Owner) {
	cmd := &registry.Register{Meta: registry.Meta{At: c.clock.Now()}, Service: ordersKey(), Owner: owner, Instance: ordersInstance()}
	if err := c.Propose(c.t.Context(), 1, []registry.Command{cmd}); err != nil {
		c.t.Fatal(err)
	}
}

func (m *trioMember) beat(agent string) {
	i := ordersInstance()
	m.store.Beat(&registry.Beat{Meta: registry.Meta{At: m.clock.Now()}, Service: ordersKey(), Instance: i.Key(), Keep: true})
	m.store.Introduce(ordersKey(), i.Key(), agent)
}

// run lets time pass and calls each, which may be nil, before every round. It returns for how long
// the instance was healthy and listed.
func (c *trio) run(d time.Duration, each func(elapsed time.Duration)) (healthy, listed time.Duration) {
	for began := time.Now(); time.Since(began) < d; time.Sleep(250 * time.Millisecond) {
		if each != nil {
			each(time.Since(began))
		}
		for _, m := range c.members {
			if m.runs() {
				m.seen = time.Now()
			}
		}
		for _, m := range c.members {
			if m.runs() {
				c.load.LacksQuorum = c.leader == noLeader || m.tasks.lacksMajority.Load()
				m.tasks.waits.NoteCluster(c.load)
				m.tasks.waits.Advance(time.Now(), 0)
				ctx, cancel := context.WithTimeout(c.t.Context(), ExpireTimeout)
				if err := m.tasks.Expire(ctx); err != nil && !errors.Is(err, errDropped) {
					c.t.Fatal(err)
				}
				cancel()
			}
		}
		if view := c.members[0].store.View(ordersKey()); view != nil && len(view.Instances) == 1 {
			listed = time.Since(began)
			if view.Instances[0].Healthy {
				healthy = listed
			}
		}
	}
	return healthy, listed
}

// expectSeconds checks that a time is within a round of questions of the wanted one.
func expectSeconds(t *testing.T, what string, got time.Duration, want int) {
	t.Helper()
	if (got - time.Duration(want)*time.Second).Abs() > 3*time.Second {
		t.Errorf("the instance is %s for %v, want %d s", what, got, want)
	}
}

const (
	javaAgent = "Nacos-Java-Client:v1.4.8"
	goAgent   = "Nacos-Go-Client:v1.1.5"
)

// TestExpiryWithFaultyMember lets a client send its last heartbeat to member 1 when member 2 gets
// into trouble.
func TestExpiryWithFaultyMember(t *testing.T) {
	for _, tt := range []struct {
		name            string
		state           condition
		agent           string
		healthy, listed int
		warns           bool
	}{
		{"no fault", working, javaAgent, 15, 30, false},
		{"distant", distant, javaAgent, 15, 30, false},
		{"killed", killed, javaAgent, 15, 30, false},
		{"port closed", portClosed, javaAgent, 40, 55, true},
		{"frozen", frozen, goAgent, 40, 55, false},
		{"frozen with Java", frozen, javaAgent, 80, 95, false},
		{"frozen with an unknown client", frozen, "", 80, 95, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTrio(t)
				c.register(registry.Owner{})
				c.run(5*time.Second, nil)
				c.members[1].beat(tt.agent)
				c.members[2].state = tt.state
				healthy, listed := c.run(3*time.Minute, nil)
				expectSeconds(t, "healthy", healthy, tt.healthy)
				expectSeconds(t, "listed", listed, tt.listed)
				if warns := strings.Contains(c.logged.String(), "member=m2"); warns != tt.warns {
					t.Errorf("the log names the member: %v, want %v\n%s", warns, tt.warns, &c.logged)
				}
			})
		})
	}
}

// TestLiveClientOutlastsItsMember lets a client use one member until that fails, and another one
// after a pause.
func TestLiveClientOutlastsItsMember(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	for _, tt := range []struct {
		name  string
		state condition
		agent string
		pause time.Duration
	}{
		{"killed", killed, goAgent, 10 * time.Second},
		{"cut off", frozen, goAgent, 20 * time.Second},
		{"port closed", portClosed, goAgent, 20 * time.Second},
		{"distant", distant, goAgent, 10 * time.Second},
		{"frozen with Java", frozen, javaAgent, 55 * time.Second},
	} {
		for member := range 2 { // the leader and another one
			for phase := range 3 {
				t.Run(fmt.Sprintf("%s/member=%d/phase=%d", tt.name, member, phase), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := newTrio(t)
						c.register(registry.Owner{})
						c.run(time.Duration(120+5*phase)*time.Second, func(time.Duration) { c.members[member].beat(tt.agent) })
						c.members[member].state = tt.state
						c.leader = 2 * (1 - member)
						healthy, _ := c.run(2*time.Minute, func(elapsed time.Duration) {
							if elapsed >= tt.pause {
								c.members[2].beat(tt.agent)
							}
						})
						expectSeconds(t, "healthy", healthy, 120)
					})
				})
			}
		}
	}
}

// TestLiveClientOutlastsARemovedMember removes a client's member before the leader has asked it for the latest heartbeats.
// The client reaches another member 10 s later, and dies after a minute.
func TestLiveClientOutlastsARemovedMember(t *testing.T) {
	for _, nextLeader := range []int{0, 2} {
		t.Run(fmt.Sprint("leader=", nextLeader), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTrio(t)
				c.register(registry.Owner{})
				c.run(12*time.Second, func(time.Duration) { c.members[1].beat(goAgent) })
				c.members[1].state = killed
				c.members[1].removed = true
				c.run(time.Second, nil)
				c.leader = nextLeader
				healthy, _ := c.run(9*time.Second, nil)
				expectSeconds(t, "healthy", healthy, 9)

				c.run(time.Minute, func(time.Duration) { c.members[2].beat(goAgent) })
				healthy, listed := c.run(time.Minute, nil)
				expectSeconds(t, "healthy", healthy, 15)
				expectSeconds(t, "listed", listed, 30)
			})
		})
	}
}

// TestChangesOfLeaderDoNotRestartTimeouts moves the leadership every 8 s.
func TestChangesOfLeaderDoNotRestartTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		rotate := func(elapsed time.Duration) { c.leader = int(elapsed/(8*time.Second)) % 2 }
		c.register(registry.Owner{})
		healthy, listed := c.run(time.Minute, rotate)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 30)

		c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
		c.members[2].state = killed
		healthy, listed = c.run(2*time.Minute, rotate)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

// TestEndlessFaultsDelayExpiryByALimit freezes the leader every 8 s.
func TestEndlessFaultsDelayExpiryByALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		healthy, listed := c.run(5*time.Minute, func(elapsed time.Duration) {
			c.leader = int(elapsed/(8*time.Second)) % 3
			for n, m := range c.members {
				m.state = working
				if (n+1)%3 == c.leader {
					m.state = frozen
				}
			}
		})
		if healthy > 95*time.Second || listed > 2*time.Minute {
			t.Errorf("the instance is healthy for %v and listed for %v, want at most 95 s and 2 min", healthy, listed)
		}
	})
}

// TestConnectionsOfUnreachableMember checks that clients get more time to leave a member that does
// not close their connections.
func TestConnectionsOfUnreachableMember(t *testing.T) {
	for _, state := range []condition{frozen, impaired} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
			c.members[2].state = state
			healthy, listed := c.run(time.Minute, nil)
			expectSeconds(t, "healthy", healthy, 30)
			expectSeconds(t, "listed", listed, 45)
		})
	}
}

// TestRestartOfMemberKeepsInstances checks the moment in which the leader has the first report of a
// new run, and the log still has the run before. No report of that run is known then.
func TestRestartOfMemberKeepsInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
		c.members[2].state = killed
		c.members[2].seen = time.Time{}
		healthy, listed := c.run(time.Minute, nil)
		expectSeconds(t, "healthy", healthy, 15)
		expectSeconds(t, "listed", listed, 45)
	})
}

// TestPausedLeaderBlamesNobody lets a leader continue after a pause, before it has received reports
// or learned of its successor.
func TestPausedLeaderBlamesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
		leader := c.members[0]
		time.Sleep(50 * time.Second)
		leader.tasks.clock = bubbleClock{c.clock.start.Add(49 * time.Second)} // the lease clock skips pauses
		if err := leader.tasks.Expire(t.Context()); err != nil {
			t.Fatal(err)
		}
		if view := leader.store.View(ordersKey()); len(view.Instances) != 1 || !view.Instances[0].Healthy {
			t.Errorf("instances after the pause: %+v, want a healthy one", view.Instances)
		}
	})
}

// bubbleClock is a [Clock] that uses the virtual time of a synctest bubble.
type bubbleClock struct{ start time.Time }

func (c bubbleClock) Now() command.Instant {
	return command.Instant{Wall: time.Now().UnixMilli(), Lease: time.Since(c.start)}
}

type noSink struct{}

func (noSink) Emit(*registry.Event) {}

func (c bubbleClock) Age(lease time.Duration) time.Duration { return max(c.Now().Lease-lease, 0) }
func (c bubbleClock) Ago(age time.Duration) time.Duration   { return c.Now().Lease - age }

// TestClientsStayWithoutWorkingMajority: the disks of both followers are full for two minutes.
func TestClientsStayWithoutWorkingMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "client", Run: c.members[1].memberRun()})
		c.members[1].state = impaired
		c.members[2].state = impaired
		if healthy, _ := c.run(2*time.Minute, nil); healthy < 2*time.Minute-time.Second {
			t.Errorf("without a majority, the instance was healthy for %v, want all the time", healthy)
		}
		c.members[2].state = working
		if _, listed := c.run(2*time.Minute, nil); listed < 40*time.Second || listed > 50*time.Second {
			t.Errorf("with a majority, the instance was listed for %v, want the time to reconnect", listed)
		}
	})
}

func TestObserversDoNotCountForTheMajority(t *testing.T) {
	for _, tt := range []struct {
		name            string
		voters          int
		observer        condition
		healthy, listed int
	}{
		{"a working one does not replace a voter", 2, working, 120, 120},
		{"the only voter does not need them", 1, killed, 30, 45},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTrio(t)
				for _, m := range c.members[tt.voters:] {
					m.observer = true
					m.state = tt.observer
				}
				c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[1].memberRun()})
				c.members[1].state = impaired
				healthy, listed := c.run(2*time.Minute, nil)
				expectSeconds(t, "healthy", healthy, tt.healthy)
				expectSeconds(t, "listed", listed, tt.listed)
			})
		})
	}
}

// TestDroppedProposalIsRepeated lets the log drop proposals while the instance of a killed member is
// due to become unhealthy.
func TestDroppedProposalIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{Kind: registry.OwnerConnection, Client: "c", Run: c.members[2].memberRun()})
		c.members[2].state = killed
		healthy, listed := c.run(time.Minute, func(elapsed time.Duration) {
			c.dropping = elapsed > 10*time.Second && elapsed < 20*time.Second
		})
		expectSeconds(t, "healthy", healthy, 20)
		expectSeconds(t, "listed", listed, 45)
	})
}
