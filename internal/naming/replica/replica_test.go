package replica

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/command/commandtest"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/namingtest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// bubbleClock is a clock that follows the virtual time of a synctest bubble.
type bubbleClock struct{ start time.Time }

func (c bubbleClock) Now() command.Instant {
	return command.Instant{Wall: time.Now().UnixMilli(), Lease: time.Since(c.start)}
}

// testCluster is several replicas with one log in memory. The test decides when each
// of them has contact with the log. Nothing runs in the background.
type testCluster struct {
	t       testing.TB
	start   time.Time
	log     []testEntry
	members []*testMember
	// next returns the command that the leader adds after the proposal of a member, before
	// that member has applied it; nil for none.
	next   func(of *testMember) registry.Command
	replay replay
	lag    int64 // how far the log clock is behind, in milliseconds
}

type testEntry struct {
	command []byte
	at      int64
}

// testMember is one replica. It implements [Log].
type testMember struct {
	*naming.Core
	cluster *testCluster
	run     registry.MemberRun
	replica *Replica
	durable namingtest.Log
	syncLog func(context.Context) error
	store   *registry.Store
	events  registry.Sink // of the store
	// linked: the member has contact with the leader. slow: its proposals are committed
	// too late for their callers; they wait in queue.
	linked, slow bool
	queue        []testEntry
	applied      int // number of log entries that it has applied
}

func newTestCluster(t testing.TB, size int) *testCluster {
	c := &testCluster{t: t, start: time.Now()}
	for n := range size {
		m := &testMember{cluster: c, linked: true, events: noEvents{}}
		store := registry.NewStore(registry.DefaultConfig(), m)
		clock := bubbleClock{c.start}
		m.store = store
		m.run = registry.MemberRun{Member: fmt.Sprint("m", n), Epoch: 1}
		m.replica = New(NewState(store, clock), m)
		m.durable.Log = commandtest.Log(naming.NewStateMachine(store, clock).Apply)
		deps := naming.MemberDeps{
			Replica: m.replica, Sync: func(ctx context.Context) error { return m.syncLog(ctx) }, Others: new(memberstest.Cluster).Add(m.run.Member, ""),
		}
		m.Core = naming.NewClustered(naming.DefaultConfig(), store, &m.durable, clock, naming.NoHooks{}, deps, slog.New(slog.DiscardHandler))
		m.syncLog = func(context.Context) error { m.catchUp(); return nil }
		c.members = append(c.members, m)
	}
	return c
}

// withCluster runs a test in virtual time.
func withCluster(t *testing.T, size int, test func(*testing.T, *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newTestCluster(t, size)) })
}

// Emit implements [registry.Sink].
func (m *testMember) Emit(e *registry.Event) { m.events.Emit(e) }

// HasLeader implements [Log].
func (m *testMember) HasLeader() bool { return m.linked }

// LagCorrection implements [Log].
func (*testMember) LagCorrection(context.Context) (func(int64) int64, error) { return nil, nil }

// Self implements [Log].
func (m *testMember) Self() registry.MemberRun { return m.run }

// LogTime implements [Log].
func (m *testMember) LogTime() int64 { return m.cluster.now() }

// HasClient implements [Log].
func (m *testMember) HasClient(_ context.Context, connection registry.Owner) (hasClient, isKnown bool) {
	for _, other := range m.cluster.members {
		if other.run == connection.Run {
			isKnown = m.linked && other.linked
			return isKnown && other.replica.HasClient(connection.Client), isKnown
		}
	}
	return false, true // it has stopped
}

// ProposeAll implements [Log].
func (m *testMember) ProposeAll(_ context.Context, commands []registry.Command) []command.Result {
	outcomes := slices.Repeat([]command.Result{{Pending: true}}, len(commands))
	if !m.linked {
		return outcomes
	}
	for _, c := range commands {
		m.queue = append(m.queue, testEntry{m.encode(c), m.cluster.now()})
	}
	if m.slow {
		return outcomes
	}
	m.cluster.log = append(m.cluster.log, m.queue...)
	m.queue = nil
	first := len(m.cluster.log) - len(commands)
	if m.cluster.next != nil {
		if c := m.cluster.next(m); c != nil {
			m.cluster.log = append(m.cluster.log, testEntry{m.encode(c), m.cluster.now()})
		}
	}
	for i, applied := range m.catchUp()[first : first+len(commands)] {
		outcomes[i] = applied
	}
	return outcomes
}

func (m *testMember) encode(c registry.Command) []byte {
	if lost, ok := c.(*registry.MemberLost); ok {
		lost.Date.Proposed = m.cluster.now()
	}
	data, err := registry.EncodeCommand(c)
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	return data
}

// now returns the time on the log clock.
func (c *testCluster) now() int64 { return 1_000_000 + time.Since(c.start).Milliseconds() - c.lag }

// catchUp applies the rest of the log. It returns the results by index in the log.
func (m *testMember) catchUp() []command.Result {
	results := make([]command.Result, len(m.cluster.log))
	for ; m.applied < len(results); m.applied++ {
		e := m.cluster.log[m.applied]
		results[m.applied] = m.replica.Apply(e.command, uint64(m.applied+1), e.at)
	}
	return results
}

// work does what [Replica.Run] does every second.
func (m *testMember) work() {
	if !m.linked {
		return
	}
	m.catchUp()
	m.replica.verify()
	m.replica.checkDuplicates(m.cluster.t.Context())
	m.replica.pollFutures()
	m.replica.sendProbes()
	next := m.replica.nextProposal()
	m.replica.finishProposal(next, m.ProposeAll(m.cluster.t.Context(), next.commands))
}

// link restores or cuts the contact with the leader.
func (m *testMember) link(linked bool) {
	m.linked = linked
	m.work()
}

// disturb randomly changes the contact of a member with the leader. It returns what it
// did.
func (m *testMember) disturb(random *rand.Rand) string {
	if random.IntN(3) == 0 {
		m.slow = !m.slow
		return fmt.Sprint("is slow: ", m.slow)
	}
	if source := m.cluster.members[random.IntN(len(m.cluster.members))]; !m.linked && source.applied > m.applied && random.IntN(2) == 0 {
		m.installFrom(source)
		m.link(true)
		return "is linked and takes over a snapshot"
	}
	m.link(!m.linked)
	return fmt.Sprint("is linked: ", m.linked)
}

// installFrom replaces the committed state by that of another member, as for a member that
// was away for so long that the log no longer has the entries that it lacks.
func (m *testMember) installFrom(source *testMember) {
	write := source.replica.Snapshot()
	var snapshot bytes.Buffer
	if err := write(&snapshot); err != nil {
		m.cluster.t.Fatal(err)
	}
	install, err := m.replica.Restore(&snapshot)
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	install()
	m.applied = source.applied
}

// TestSnapshotKeepsLiveInstances: a member that was declared lost learns that only from a
// snapshot. It must keep the instances whose clients it hears from.
func TestSnapshotKeepsLiveInstances(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		away := c.members[1]
		leader := c.members[0]
		http := registration(key("10.0.0.1", 1, "DEFAULT"), generation(1))
		connected := registration(key("10.0.0.2", 2, "DEFAULT"), generation(1))
		away.registerHTTP(http)
		away.Open("c1")
		slot := naming.Slot{Service: orders, Client: "c1", Instances: []registry.Instance{connected.Instance}}
		if _, err := away.Publish(t.Context(), testCause, slot); err != nil {
			t.Fatal(err)
		}
		leader.catchUp()
		away.link(false)
		time.Sleep(time.Minute)
		away.beat(http)
		leader.expire(http.Instance.Key(), true)
		leader.ProposeAll(t.Context(), []registry.Command{
			&registry.MemberLost{Meta: leader.meta(testCause), Run: registry.MemberRun{Member: "m1", Epoch: 1}, State: registry.RunLost},
		})
		away.installFrom(leader)
		for _, r := range []naming.Registration{http, connected} {
			if got := away.generation(r.Instance.Key()); got != 1 {
				t.Errorf("after the snapshot the member lists generation %d of %v, want 1", got, r.Instance.Key())
			}
		}
		c.settle()
		c.expect(http.Instance.Key(), 1)
		c.expect(connected.Instance.Key(), 1)
	})
}

// TestLonelyMemberKeepsClientsThatMoved: a member without a leader asks its clients to go to
// another one. It cannot see that they have registered there, so it must keep their instances.
func TestLonelyMemberKeepsClientsThatMoved(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		lonely := c.members[0]
		other := c.members[1]
		instance := registration(key("10.0.0.1", 1, "DEFAULT"), generation(1)).Instance
		lonely.connectWith(t, "before", instance)
		c.settle()
		lonely.linked = false
		lonely.Detach(testCause, "before", naming.Absence{Wait: time.Minute})
		other.connectWith(t, "after", instance)
		lonely.Close(testCause, "before")
		if got := lonely.generation(instance.Key()); got != 1 {
			t.Errorf("the member lists generation %d, want 1", got)
		}
		c.settle()
		c.expect(instance.Key(), 1)
		other.Close(testCause, "after")
		c.settle()
		c.expect(instance.Key(), 0)
	})
}

// connectWith opens a connection to the member that registers an instance.
func (m *testMember) connectWith(t *testing.T, client registry.ClientID, i registry.Instance) {
	t.Helper()
	m.Open(client)
	if _, err := m.Publish(t.Context(), testCause, naming.Slot{Service: orders, Client: client, Instances: []registry.Instance{i}}); err != nil {
		t.Fatal(err)
	}
}

// settle links all members and waits until they have committed all changes.
func (c *testCluster) settle() {
	for _, m := range c.members {
		m.linked = true
		m.slow = false
	}
	for range 5 {
		for _, m := range c.members {
			m.work()
		}
		time.Sleep(time.Second)
	}
	for _, m := range c.members {
		m.catchUp()
	}
}

// generation returns the metadata "generation" of the last entry of an instance at a member, with a
// minus if it is unhealthy; 0 if the instance is not listed.
func (m *testMember) generation(k registry.InstanceKey) int {
	i := m.instance(orders, k)
	if i == nil {
		return 0
	}
	entries := slices.Collect(i.Entries())
	text, _ := entries[len(entries)-1].Metadata.Get("generation")
	n, err := strconv.Atoi(text)
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	if !i.Healthy {
		return -n
	}
	return n
}

// expect checks that all members list the given generation of an instance and have no
// provisional changes.
func (c *testCluster) expect(k registry.InstanceKey, want int) {
	c.t.Helper()
	for n, m := range c.members {
		if got := m.generation(k); got != want {
			c.t.Errorf("member %d lists generation %d of %v, want %d", n, got, k, want)
		}
		if p := m.replica.Pending(); p > 0 {
			c.t.Errorf("member %d has %d provisional changes, want none", n, p)
		}
	}
}

func generation(n int) func(*registry.Instance) {
	return func(i *registry.Instance) {
		i.Metadata = registry.NewMetadata(map[string]string{"generation": strconv.Itoa(n)})
	}
}

func (m *testMember) registerHTTP(r naming.Registration) {
	m.cluster.t.Helper()
	if err := m.Register(m.cluster.t.Context(), testCause, r); err != nil {
		m.cluster.t.Fatal(err)
	}
}

func (m *testMember) beat(r naming.Registration) {
	m.cluster.t.Helper()
	_, err := m.Beat(m.cluster.t.Context(), testCause, orders, r.Instance.Key(), func() (naming.Registration, error) { return r, nil })
	if err != nil {
		m.cluster.t.Fatal(err)
	}
}

// expire proposes what a leader does that finds an HTTP client silent.
func (m *testMember) expire(k registry.InstanceKey, remove bool) {
	if c := m.expiryOf(k, remove); c != nil {
		m.ProposeAll(m.cluster.t.Context(), []registry.Command{c})
	}
}

// expiryOf returns the command for [testMember.expire]. It returns nil if this member does not
// list the instance, or if the leader would learn that another member hears its client.
func (m *testMember) expiryOf(k registry.InstanceKey, remove bool) registry.Command {
	part := registry.RegistrationKey{Service: orders, Instance: k.Identity()}
	have, ok := m.store.Registration(part)
	if !ok {
		return nil
	}
	for _, other := range m.cluster.members {
		if other.linked && other.replica.hasRecentBeat(part, &have.Instance) {
			return nil
		}
	}
	return &registry.ExpireLease{Meta: m.meta(testCause), Service: orders, Instance: k, Changed: have.Changed, Remove: remove}
}

// TestHeartbeatKeepsNewerRegistration: a heartbeat makes an instance healthy again on a
// member that has not heard of the client's latest registration. That must not restore
// the earlier registration.
func TestHeartbeatKeepsNewerRegistration(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		k := key("10.0.0.1", 1, "DEFAULT")
		old := registration(k, generation(1))
		latest := registration(k, generation(2))
		c.members[0].registerHTTP(old)
		time.Sleep(20 * time.Second)
		c.members[0].expire(k, false)
		for _, m := range c.members {
			m.catchUp()
		}
		c.members[2].link(false)
		time.Sleep(time.Second)
		c.members[0].registerHTTP(latest)
		time.Sleep(time.Second)
		c.members[2].beat(latest)
		time.Sleep(time.Second)
		c.settle()
		c.members[2].beat(latest) // the registration has kept the instance unhealthy
		c.settle()
		c.expect(k, 2)
	})
}

// TestSnapshotEndsOutdatedRegistration: a heartbeat shows that a client lives, but not that
// this member has its latest registration.
func TestSnapshotEndsOutdatedRegistration(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		away := c.members[1]
		leader := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		away.registerHTTP(registration(k, generation(1)))
		leader.catchUp()
		away.link(false)
		time.Sleep(10 * time.Second)
		latest := registration(k, generation(2))
		leader.registerHTTP(latest)
		time.Sleep(time.Minute)
		leader.expire(k, true)
		time.Sleep(time.Minute)
		away.beat(latest)
		away.installFrom(leader)
		c.settle()
		away.beat(latest)
		c.settle()
		c.expect(k, 2)
	})
}

// TestHeartbeatMemoryIsCopied reuses the memory of a heartbeat that makes an instance
// healthy again, as the HTTP server does.
func TestHeartbeatMemoryIsCopied(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		k := key("10.0.0.1", 1, "DEFAULT")
		m.registerHTTP(registration(k, generation(1)))
		time.Sleep(20 * time.Second)
		m.expire(k, false)
		request := []byte(orders.Name)
		service := orders
		service.Name = unsafe.String(&request[0], len(request))
		if _, err := m.Beat(t.Context(), testCause, service, k, nil); err != nil {
			t.Fatal(err)
		}
		copy(request, "another request")
		c.settle()
		c.expect(k, 1)
	})
}

// replicaSeeds is the number of random runs of each test with replicas. A fault that is
// found in a thousand runs only deserves a test of its own.
const replicaSeeds = 50

// TestReplicasAgree changes HTTP clients at random members, which randomly lose contact
// with the leader. In the end, all members must list the latest registration of each.
func TestReplicasAgree(t *testing.T) {
	for seed := range uint64(seedtest.Count(replicaSeeds)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) { runReplicas(t, c, seed) })
		})
	}
}

func runReplicas(t *testing.T, c *testCluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	k := key("10.0.0.1", 1, "DEFAULT")
	alive := false
	current := 0
	var history strings.Builder
	note := func(format string, args ...any) {
		fmt.Fprintf(&history, "%6v "+format+"\n", append([]any{time.Since(c.start)}, args...)...)
	}
	c.next = func(of *testMember) registry.Command {
		leader := c.members[random.IntN(len(c.members))]
		if leader == of || random.IntN(4) > 0 {
			return nil
		}
		leader.catchUp()
		note("the leader finds the client silent after a proposal")
		return leader.expiryOf(k, random.IntN(2) == 0)
	}
	for range 60 {
		c.expectSnapshotsOfTheLog()
		time.Sleep(time.Duration(1+random.IntN(4)) * time.Second)
		n := random.IntN(len(c.members))
		m := c.members[n]
		if m.linked && random.IntN(3) == 0 {
			m.catchUp()
		}
		switch random.IntN(9) {
		case 0, 1:
			note("member %d %s", n, m.disturb(random))
		case 2:
			current++
			alive = true
			m.registerHTTP(registration(k, generation(current)))
			note("member %d registers generation %d", n, current)
		case 3:
			if alive {
				alive = false
				if err := m.Deregister(t.Context(), testCause, orders, k, true); err != nil {
					t.Fatal(err)
				}
				note("member %d deregisters", n)
			}
		case 4:
			if m.linked {
				remove := random.IntN(2) == 0
				m.expire(k, remove)
				note("member %d leads and finds the client silent, remove: %v", n, remove)
			}
		case 5:
			for _, m := range c.members {
				m.work()
			}
		default:
			if alive {
				m.beat(registration(k, generation(current)))
				note("member %d receives a heartbeat", n)
			}
		}
	}
	c.settle()
	c.next = nil
	c.settle()
	if alive {
		c.members[0].beat(registration(k, generation(current))) // it may have expired
		c.settle()
	} else {
		current = 0
		// A registration that was deregistered at another member long ago may come back.
		// It expires like any other without heartbeats.
		time.Sleep(time.Minute)
		c.members[0].expire(k, true)
		c.settle()
	}
	c.expect(k, current)
	c.expectSnapshotsOfTheLog()
	if t.Failed() {
		t.Logf("history:\n%s", &history)
	}
}

// TestConnectionsAgree is like TestReplicasAgree for a gRPC client, which connects to one
// member after another.
func TestConnectionsAgree(t *testing.T) {
	for seed := range uint64(seedtest.Count(replicaSeeds)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *testCluster) { runConnections(t, c, seed) })
		})
	}
}

func runConnections(t *testing.T, c *testCluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	k := key("10.0.0.1", 1, "DEFAULT")
	type connection struct {
		at *testMember
		id registry.ClientID
	}
	var open []connection // the last one is in use; the members have not noticed the end of the others
	var detached []connection
	alive := false
	current := 0
	serial := 0
	var history strings.Builder
	note := func(format string, args ...any) {
		fmt.Fprintf(&history, "%6v "+format+"\n", append([]any{time.Since(c.start)}, args...)...)
	}
	publish := func() {
		on := open[len(open)-1]
		slot := naming.Slot{Service: orders, Client: on.id, Instances: []registry.Instance{registration(k, generation(current)).Instance}}
		if _, err := on.at.Publish(t.Context(), testCause, slot); err != nil {
			t.Fatal(err)
		}
		note("connection %s publishes generation %d", on.id, current)
	}
	c.next = func(*testMember) registry.Command {
		if random.IntN(5) > 0 {
			return nil
		}
		lost := registry.MemberRun{Member: fmt.Sprint("m", random.IntN(len(c.members))), Epoch: 1}
		state := registry.RunState(1 + random.IntN(3))
		note("the leader finds member %s in state %d after a proposal", lost.Member, state)
		return &registry.MemberLost{Meta: c.members[0].meta(testCause), Run: lost, State: state}
	}
	hangUp := func(n int) {
		on := open[n]
		open = append(open[:n:n], open[n+1:]...)
		if len(open) > 0 && random.IntN(2) == 0 {
			on.at.Detach(testCause, on.id, naming.Absence{Wait: time.Minute})
			detached = append(detached, on)
			note("connection %s is detached", on.id)
			return
		}
		on.at.Close(testCause, on.id)
		note("connection %s is closed", on.id)
	}
	for range 60 {
		c.expectSnapshotsOfTheLog()
		time.Sleep(time.Duration(1+random.IntN(4)) * time.Second)
		n := random.IntN(len(c.members))
		m := c.members[n]
		if m.linked && random.IntN(3) == 0 {
			m.catchUp()
		}
		switch random.IntN(8) {
		case 0, 1:
			note("member %d %s", n, m.disturb(random))
		case 2, 3:
			serial++
			if !alive || random.IntN(2) == 0 {
				current++
			}
			alive = true
			open = append(open, connection{m, registry.ClientID(fmt.Sprint("m", n, "-", serial))})
			m.Open(open[len(open)-1].id)
			publish()
		case 4:
			if alive {
				current++
				publish()
			}
		case 5:
			if len(open) > 1 {
				hangUp(random.IntN(len(open) - 1))
			} else if alive {
				alive = false
				hangUp(0)
			}
		case 6:
			if m.linked {
				lost := registry.MemberRun{Member: fmt.Sprint("m", random.IntN(len(c.members))), Epoch: 1}
				state := registry.RunState(1 + random.IntN(3))
				m.ProposeAll(t.Context(), []registry.Command{&registry.MemberLost{Meta: m.meta(testCause), Run: lost, State: state}})
				note("member %d leads and finds member %s in state %d", n, lost.Member, state)
			}
		default:
			for _, m := range c.members {
				m.work()
			}
		}
	}
	for len(open) > 1 {
		hangUp(0)
	}
	for _, on := range detached { // their time to reconnect is over
		on.at.Close(testCause, on.id)
	}
	c.settle()
	c.next = nil
	c.settle()
	if !alive {
		current = 0
	}
	c.expect(k, current)
	c.expectSnapshotsOfTheLog()
	if t.Failed() {
		t.Logf("history:\n%s", &history)
	}
}

// TestConnectionsWithoutLeaderLeaveFewChanges: clients connect, register and go for as long as
// there is no leader. The log must learn only of the last two deregistrations of each instance.
func TestConnectionsWithoutLeaderLeaveFewChanges(t *testing.T) {
	withCluster(t, 2, func(t *testing.T, c *testCluster) {
		m := c.members[0]
		publish := func(client registry.ClientID, ports ...int32) {
			t.Helper()
			slot := naming.Slot{Service: orders, Client: client}
			for _, port := range ports {
				slot.Instances = append(slot.Instances, registration(key("10.0.0.1", port, "DEFAULT"), generation(1)).Instance)
			}
			if _, err := m.Publish(t.Context(), testCause, slot); err != nil {
				t.Fatal(err)
			}
		}
		m.Open("before")
		publish("before", 1, 2)
		m.link(false)
		for n := range int32(50) {
			client := registry.ClientID(fmt.Sprint("client", n))
			m.Open(client)
			publish(client, 10, 100)
			publish(client, 100) // deregisters one of them
			m.Close(testCause, client)
		}
		if n := m.replica.Pending(); n != 4 || len(m.store.Clients()) != 1 {
			t.Errorf("50 connections have left %d provisional changes and the connections %v, want 4 and the first one", n, m.store.Clients())
		}

		// What the log knows has to be removed.
		publish("before", 2)
		m.Close(testCause, "before")
		if n := m.replica.Pending(); n <= 4 {
			t.Error("the removal of committed instances is forgotten")
		}
		// A proposal whose result is unknown may be committed later.
		m.linked = true
		m.slow = true
		m.Open("slow")
		publish("slow", 3)
		m.linked = false
		m.Close(testCause, "slow")
		c.settle()
		for port := range int32(3) {
			c.expect(key("10.0.0.1", port+1, "DEFAULT"), 0)
		}
	})
}

func (c bubbleClock) Age(lease time.Duration) time.Duration { return c.Now().Lease - lease }

// clusterLog is the [naming.Log] of a member, for tests whose durable commands must reach the others.
type clusterLog struct{ *testMember }

func (l clusterLog) Propose(ctx context.Context, data []byte) (any, error) {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return nil, err
	}
	result := l.ProposeAll(ctx, []registry.Command{cmd})[0]
	return result.Value, result.Err
}
