package server

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// The tests in this file play fixed sequences for the deadlines of gRPC providers. The judge of package listtest checks
// the lists every second. `make test-mutants` relies on these tests to show that the judge notices wrong deadlines.

// withLists runs a test in virtual time with three members and a list workload without services. home is a follower, and so
// is the machine after it, to which its clients move. All lists must be right when the test returns.
func withLists(t *testing.T, test func(l *listWorkload, home *simMachine)) {
	if testing.Short() {
		t.Skip("simulates a cluster for more than a minute")
	}
	peertest.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		w := prepareWorld(ctx, t, 0, 0, 0)
		defer w.clients.Wait()
		defer cancel()
		w.skipsProblems = true
		l := newListWorkload(w)
		w.invariants = l.record.start()
		formTogether(w)
		w.awaitReady()
		w.await("a member leads", func() bool { return w.leader() != nil })
		test(l, w.machines[(w.leader().number+1)%len(w.machines)])
		w.check(func(i *invariant) func() error { return i.settled })
	})
}

// addProvider adds a service with one provider, which reaches all members. Once its steps run, it registers at home.
// Add all providers before the first one runs, because the members read the list of services for each event.
func (l *listWorkload) addProvider(service string, kind providerKind, sdk string, home *simMachine) *simProvider {
	s := l.addService(service)
	p := newSimProvider(s, "a", kind, rand.New(rand.NewPCG(uint64(len(l.services)), 0)))
	s.providers = append(s.providers, p)
	p.client.sdk = sdk
	p.client.machine = outside
	p.client.next = home.number
	p.running = true
	p.want = p.nextWish(0)
	return p
}

// holdRedo makes the SDK wait at a gate before it repeats its requests on a new connection.
func (s *simSDK) holdRedo(g *gate) {
	redo := s.redo
	s.redo = func() {
		g.wait()
		redo()
	}
}

// inject schedules a fault that begins at once and lasts for d.
func (w *world) inject(begin func(*world, *simMachine, *rand.Rand) (end func()), victim *simMachine, d time.Duration) {
	w.after(0, func() { w.beginFault(fault{name: "the test's fault", begin: begin}, victim, d, nil) })
}

func redirectClients(w *world, s *simMachine, _ *rand.Rand) (end func()) {
	s.run.Load().sendClientsTo(w.leader())
	return func() {}
}

func TestDeadProvidersBecomeUnhealthyInTime(t *testing.T) {
	for _, f := range []fault{
		{name: "crash", begin: crash},
		{name: "power loss", begin: losePower},
		{name: "redirect", begin: redirectClients},
	} {
		t.Run(f.name, func(t *testing.T) {
			withLists(t, func(l *listWorkload, home *simMachine) {
				w := l.world
				var steps []func() time.Duration
				for _, sdk := range []string{simJava, simGo, simRust, simPython} {
					steps = append(steps, l.addCasualty(sdk, home))
				}
				for _, step := range steps {
					w.spawn(step)
				}
				w.busy.Store(true) // so that the providers stay dead
				w.pass(simWarmUp)
				w.inject(f.begin, home, time.Hour)
				w.pass(time.Minute)
			})
		})
	}
}

func TestProviderStaysListedWhileItMoves(t *testing.T) {
	withLists(t, func(l *listWorkload, home *simMachine) {
		w := l.world
		var redo gate
		p := l.addProvider("orders", overGRPC, simGo, home)
		p.client.holdRedo(&redo)
		w.spawn(p.step)
		w.pass(simWarmUp)
		w.after(12*time.Second, redo.close()) // the leader gives up on the member after 5 s
		w.inject(crash, home, time.Hour)
		w.pass(20 * time.Second)
	})
}

// Soon after the loss of a member, a connection that has taken an instance over is awaited when it closes. That must end.
func TestCloseRemovesAtOnceAfterARecovery(t *testing.T) {
	withLists(t, func(l *listWorkload, home *simMachine) {
		w := l.world
		p := l.addProvider("orders", overGRPC, simGo, home)
		w.pass(simWarmUp)
		w.inject(crash, home, 8*time.Second)
		w.pass(8 * time.Second)
		if !w.awaitRecovery() {
			w.t.Fatal("the cluster has not recovered from a crash")
		}
		for range 2 {
			p.client.connect()
			p.send()
			w.pass(time.Second)
			p.client.giveUp()
		}
		p.end(true)
		w.pass(10 * time.Second)
	})
}
