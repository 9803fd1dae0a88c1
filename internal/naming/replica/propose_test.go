package replica

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// slowLog is the log of a member whose commits take some time. It drops a proposal whose caller
// gives up.
type slowLog struct {
	*testMember
	delay    time.Duration
	proposed atomic.Int32
}

func (l *slowLog) HasLeader() bool { return true }

func (l *slowLog) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	l.proposed.Add(int32(len(commands)))
	select {
	case <-ctx.Done():
		return slices.Repeat([]command.Result{{Pending: true}}, len(commands))
	case <-time.After(l.delay):
		return l.testMember.ProposeAll(ctx, commands)
	}
}

// runWithSlowLog runs the replica of a member that has one provisional registration, until the test
// ends. Its clients answer probes at once.
func runWithSlowLog(t *testing.T, m *testMember, delay time.Duration) *slowLog {
	m.linked = false
	m.connectWith(t, "client", registration(key("10.0.0.1", 1, "DEFAULT"), generation(1)).Instance)
	m.linked = true
	log := &slowLog{testMember: m, delay: delay}
	m.replica.log = log
	probe := func(_ registry.ClientID, answered func()) { answered() }
	var running sync.WaitGroup
	running.Go(func() { _ = m.replica.Run(t.Context(), probe) })
	t.Cleanup(running.Wait)
	return log
}

func TestSlowLogIsNotFlooded(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		log := runWithSlowLog(t, c.members[0], 3*time.Second)
		time.Sleep(time.Minute)
		synctest.Wait()
		if pending, proposed := log.replica.Pending(), log.proposed.Load(); pending != 0 || proposed > 3 {
			t.Errorf("%d changes are pending after %d proposals, want none after at most 3", pending, proposed)
		}
		c.members[1].catchUp()
		c.expect(key("10.0.0.1", 1, "DEFAULT"), 1)
	})
}

// TestSlowCommitsDoNotOutdateProbes keeps the log busy with other commands, each of which takes longer
// than the answer to a probe is valid.
func TestSlowCommitsDoNotOutdateProbes(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		m.replica.Propose(&registry.CloseClient{Client: "another"})
		runWithSlowLog(t, m, 3*time.Second)
		for range 60 {
			m.replica.Propose(&registry.CloseClient{Client: "another"})
			time.Sleep(time.Second)
		}
		synctest.Wait()
		c.members[1].catchUp()
		if view := c.members[1].store.View(orders); view == nil || len(view.Instances) != 1 {
			t.Errorf("the other member lists %+v, want the instance", view)
		}
	})
}

// openLog commits no proposal in time. It is also the future of its proposals.
type openLog struct {
	*testMember
	outcome *command.Result // nil while they are open
}

func (l *openLog) ProposeAll(ctx context.Context, commands []registry.Command) []command.Result {
	l.slow = true
	l.testMember.ProposeAll(ctx, commands)
	l.slow = false
	return slices.Repeat([]command.Result{l.Poll()}, len(commands))
}

func (l *openLog) Poll() command.Result {
	if l.outcome == nil {
		return command.Result{Pending: true, Future: l}
	}
	return *l.outcome
}

func TestOpenProposalIsNotRepeated(t *testing.T) {
	for name, tt := range map[string]struct {
		outcome   command.Result
		proposals int
	}{
		"it is committed":       {command.Result{}, 1},
		"its result is unknown": {command.Result{Pending: true}, 2},
		"it has lost":           {command.Result{Value: registry.Result{Late: true}}, 1}, // it would lose again, and delay the repair
	} {
		t.Run(name, func(t *testing.T) {
			withTwoMembers(t, func(t *testing.T, m, _ *testMember, k registry.InstanceKey) {
				log := &openLog{testMember: m}
				m.replica.log = log
				m.connectWith(t, "client", registration(k, generation(1)).Instance)
				m.cluster.settle()
				if n := len(m.cluster.log); n != 1 {
					t.Errorf("%d proposals while the first one is open, want 1", n)
				}
				log.outcome = &tt.outcome
				m.cluster.settle()
				m.cluster.expect(k, 1)
				if n := len(m.cluster.log); n != tt.proposals {
					t.Errorf("%d proposals, want %d", n, tt.proposals)
				}
			})
		})
	}
}

func TestRepeatedDeregistrationUndoesNoLaterRegistration(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, _ registry.InstanceKey) {
		m.connectWith(t, "1_a", entry("old"))
		log := &openLog{testMember: m}
		m.replica.log = log
		m.mustLeave(t, "1_a", entry("old"))
		slot := naming.Slot{Service: orders, Client: "1_a", Instances: []registry.Instance{entry("new")}}
		if _, err := m.Publish(t.Context(), testCause, slot); err != nil {
			t.Fatal(err)
		}
		for round := range 3 {
			if round == 2 {
				log.outcome = &command.Result{}
			}
			m.replica.pollFutures()
			next := m.replica.nextProposal()
			m.replica.finishProposal(next, m.replica.log.ProposeAll(t.Context(), next.commands))
			m.ProposeAll(t.Context(), nil) // commits the open proposals
			other.catchUp()
			expectProtocols(t, other.rig(t), "new")
			time.Sleep(retryInterval)
		}
	})
}

// A neighbour's deregistration overrules a provisional registration, while other commands keep a slow log busy.
func TestRepairJoinsTheNextProposal(t *testing.T) {
	withTwoMembers(t, func(t *testing.T, m, other *testMember, k registry.InstanceKey) {
		const commit = 800 * time.Millisecond
		neighbour := registration(k, generation(2)).Instance
		other.connectWith(t, "neighbour", neighbour)
		m.linked = false
		m.connectWith(t, "client", registration(k, generation(1)).Instance)
		time.Sleep(time.Second)
		other.mustLeave(t, "neighbour", neighbour)
		m.linked = true
		m.replica.log = &slowLog{testMember: m, delay: commit}
		m.runReplica(t, func(_ registry.ClientID, answered func()) { time.AfterFunc(10*time.Millisecond, answered) })

		time.Sleep(commit / 2)
		m.replica.Propose(&registry.CloseClient{Client: "another"})
		time.Sleep(2 * commit)
		synctest.Wait()
		other.catchUp()
		if other.generation(k) != 1 || m.replica.Repairs() != 1 {
			t.Errorf("after two commits, the other member lists generation %d with %d repairs, want 1 and 1", other.generation(k), m.replica.Repairs())
		}
	})
}
