package server

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// world is one simulated cluster with its clients. Clients use only its constant and atomic fields.
// The others belong to the goroutine of the test, which also starts and ends all faults.
type world struct {
	t        *testing.T
	ctx      context.Context // ends the clients
	net      *peertest.Network
	machines []*simMachine
	busy     atomic.Bool // clients make changes
	// disturbed is set from the first fault or restart on.
	disturbed atomic.Bool
	// calm is since when all members have been current, without a fault or a redirect.
	calm since
	// While shutdowns is positive, gRPC clients end in order and stay away.
	shutdowns atomic.Int32
	// majority is since when most voters have worked and reached each other quickly.
	majority since
	// While slowDisks is set, each write to a log takes simSlowWrite.
	slowDisks atomic.Bool
	// While shortOfCPU is set, the timers of all members are late, so that they find themselves overloaded.
	shortOfCPU atomic.Bool
	// connections counts those of gRPC clients, and redirects the requests to move that they have got.
	connections, redirects atomic.Int32
	// Workloads set these before the first server starts.
	judges     []*listtest.Judge
	onEvents   []func(*simRun, *registry.Event) // get the events of all servers; they must not block
	answers    func(port int32) bool            // says how probes of persistent instances end
	writeProbe func(*simRun) bool               // see [configWorkload.writeProbe]
	// skipsProblems is that of [simulation].
	skipsProblems bool

	clients, servers sync.WaitGroup
	invariants       []invariant
	steps            []step    // sorted by time
	changed          time.Time // when the last step ran
	lastLeader       *simMachine
	faults           int  // number of faults that last
	overlapped       bool // a fault has begun during another one, and the cluster has not recovered since
}

// step is a scheduled part of a fault.
type step struct {
	at time.Time
	do func()
}

// prepareWorld returns a world whose servers do not run yet. Each machine has one of the clock errors.
// The servers stop at the end of the test, the clients when ctx ends.
func prepareWorld(ctx context.Context, t *testing.T, skews ...time.Duration) *world {
	w := &world{t: t, ctx: ctx, net: peertest.New(), answers: func(int32) bool { return true }, writeProbe: func(*simRun) bool { return false }}
	for i, skew := range skews {
		s := &simMachine{world: w, number: i, dir: w.newDir(), forMembers: hostAt(i, 1), forClients: hostAt(i, 8848)}
		s.skew.Store(int64(skew))
		w.machines = append(w.machines, s)
	}
	t.Cleanup(func() {
		for _, s := range w.machines {
			s.abandon()
		}
		w.servers.Wait()
		time.Sleep(time.Minute) // for goroutines of the Raft library that wait for a timeout
	})
	return w
}

// newWorld starts a cluster and waits until it is ready.
func newWorld(ctx context.Context, t *testing.T, skews ...time.Duration) *world {
	w := prepareWorld(ctx, t, skews...)
	formTogether(w)
	w.awaitReady()
	return w
}

func (w *world) newDir() string { return filepath.Join(w.t.TempDir(), "data") }

func (w *world) awaitReady() {
	w.t.Helper()
	w.await("all members are ready", func() bool {
		return !slices.ContainsFunc(w.machines, func(s *simMachine) bool { return s.run.Load() == nil })
	})
}

func (w *world) await(what string, is func() bool) {
	w.t.Helper()
	for range 600 {
		if is() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	w.t.Fatalf("condition not met after a minute: %s", what)
}

// simTime returns the virtual time in the format of the members' log.
func simTime() string { return clockOf(time.Now()) }

func clockOf(t time.Time) string { return t.UTC().Format("04:05.000") }

// logf describes a step in the log and in the records.
func (w *world) logf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	fmt.Fprintln(w.t.Output(), simTime(), text)
	w.record(listtest.Note{Text: text})
}

// after schedules a step.
func (w *world) after(d time.Duration, do func()) {
	w.steps = append(w.steps, step{time.Now().Add(d), do})
	slices.SortStableFunc(w.steps, func(a, b step) int { return a.at.Compare(b.at) })
}

// when schedules a step for the time at which a condition holds, or simCalm after the last fault.
func (w *world) when(is func() bool, do func()) {
	limit := time.Now().Add(simCalm)
	var look func()
	look = func() {
		if w.faults > 0 {
			limit = time.Now().Add(simCalm)
		}
		if is() || time.Now().After(limit) {
			do()
		} else {
			w.after(time.Second, look)
		}
	}
	look()
}

// spawn starts a client. It calls do again and again, each time after the pause that do has returned.
func (w *world) spawn(do func() (pause time.Duration)) {
	w.clients.Go(func() {
		for w.ctx.Err() == nil {
			time.Sleep(do())
		}
	})
}

// leader returns a machine whose member leads; nil if there is none.
func (w *world) leader() *simMachine {
	for _, s := range w.machines {
		if run := s.run.Load(); run != nil && run.components.log.IsLeader() {
			return s
		}
	}
	return nil
}

// serving returns the servers that answer clients.
func (w *world) serving() (runs []*simRun) {
	for _, s := range w.machines {
		if run := s.run.Load(); run != nil && !run.paused.isClosed() {
			runs = append(runs, run)
		}
	}
	return runs
}

// observe updates what the invariants need to know about the members.
func (w *world) observe() {
	for _, s := range w.machines {
		s.cutOff.set(s.isCutOff())
		s.patient.set(!s.cutOff.lasts(simGiveUp))
		if run := s.run.Load(); run != nil {
			run.healthy.set(!run.paused.isClosed() && run.get("/readyz") == "ok")
		}
	}
	if leader := w.leader(); leader != nil {
		w.lastLeader = leader
	}
	w.observeMajority(0)
	for _, s := range w.machines {
		if run := s.run.Load(); run != nil {
			run.current.set(w.isCurrent(run))
		}
	}
	w.calm.set(w.faults == 0 && !w.isDegraded() && !slices.ContainsFunc(w.machines, func(s *simMachine) bool {
		run := s.run.Load()
		return run == nil || !run.current.lasts(0)
	}))
	w.overlapped = w.overlapped && !w.hasRecovered()
	w.recordCluster()
}

// hasRecovered reports whether the members must behave as if there had never been a fault.
func (w *world) hasRecovered() bool { return !w.disturbed.Load() || w.calm.lasts(simRecovery) }

// awaitRecovery lets time pass until the cluster has recovered, and reports whether that has happened within simCalm.
func (w *world) awaitRecovery() bool {
	for limit := time.Now().Add(simCalm); !w.hasRecovered() && time.Now().Before(limit); {
		w.second()
	}
	return w.hasRecovered()
}

// isCurrent reports whether a member has a leader and is not behind. The member notices a fault only after
// seconds, so its own opinion is not enough: the leader that it knows must still lead, be reachable, and be able to commit.
// For example, a member with a slow link keeps sending its changes to the former leader for a while after a transfer.
func (w *world) isCurrent(run *simRun) bool {
	c := run.components
	if c.node == nil {
		return true
	}
	return run.works() && c.node.IsCurrent() && !c.log.IsLate() && slices.ContainsFunc(w.serving(), func(leader *simRun) bool {
		there, _ := w.net.Path(run.machine.address(), leader.machine.address())
		back, _ := w.net.Path(leader.machine.address(), run.machine.address())
		isItsLeader := leader.components.log.IsLeader() && leader.components.dir.ID() == c.log.Leader()
		return isItsLeader && leader.machine.inMajority.Load() && (leader == run || there && back)
	})
}

// observeMajority updates which machines belong to a majority. Those with the bits of stopping do not.
func (w *world) observeMajority(stopping uint) {
	// Try all sets of machines: there are at most 32.
	var inMajority uint
	for set := uint(1); set < 1<<len(w.machines); set++ {
		if set&stopping == 0 && w.isMajority(set) {
			inMajority |= set
		}
	}
	w.majority.set(inMajority != 0)
	for _, s := range w.machines {
		s.inMajority.Store(inMajority&(1<<s.number) != 0)
	}
}

// isMajority reports whether the machines with the bits of set are a majority of working voters that
// reach each other without delay.
func (w *world) isMajority(set uint) bool {
	var machines []*simMachine
	for _, s := range w.machines {
		if set&(1<<s.number) != 0 {
			machines = append(machines, s)
		}
	}
	if len(machines) != len(w.machines)/2+1 {
		return false
	}
	for _, a := range machines {
		if run := a.run.Load(); run == nil || !run.works() {
			return false
		}
		for _, b := range machines {
			if open, delay := w.net.Path(a.address(), b.address()); a != b && (!open || delay > 0) {
				return false
			}
		}
	}
	return true
}

// since is the time since which a condition has held. It is safe for concurrent use.
type since struct{ at atomic.Pointer[time.Time] }

func (s *since) set(holds bool) {
	if !holds {
		s.at.Store(nil)
	} else if s.at.Load() == nil {
		s.at.Store(new(time.Now()))
	}
}

// lasts reports whether the condition has held for at least d.
func (s *since) lasts(d time.Duration) bool {
	at := s.at.Load()
	return at != nil && time.Since(*at) >= d
}

// breach keeps the first violation that a client or an event has shown. It is safe for concurrent use.
type breach struct{ first atomic.Pointer[error] }

func (b *breach) reportf(format string, args ...any) {
	b.first.CompareAndSwap(nil, new(fmt.Errorf("at %s %s", simTime(), fmt.Sprintf(format, args...))))
}

func (b *breach) err() error {
	if err := b.first.Load(); err != nil {
		return *err
	}
	return nil
}
