package server

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"regexp"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// The simulation runs clusters of real servers in virtual time. Each seed forms a cluster in one of
// the ways of [simFormations], and then has it suffer one of [simFaults] alone and two together.
// Meanwhile [simWorkloads] use the cluster and check their invariants. A seed reproduces the faults,
// which the test logs, but not the scheduling of goroutines:
//
//	go test ./server -run TestSimulation -sim.first 17 -sim.runs 1 -count 5 -v
var (
	simFirst = flag.Int("sim.first", 1, "first seed of the simulation")
	simRuns  = flag.Int("sim.runs", len(simFaults()), "number of simulated clusters; by default, each fault comes alone once")
	simOnly  = flag.String("sim.faults", "", "regular expression for the names of the faults to simulate")
	simLoads = flag.String("sim.workloads", "", "regular expression for the names of the workloads to run")
	simLevel = flag.Int("sim.log", int(slog.LevelWarn), "lowest level of the members' log: -4 debug, 0 info, 4 warnings")
)

const (
	// simCalm is how long a cluster may take to settle after the faults. It exceeds the longest time
	// after which a dead client is removed, including the protection from mass removals.
	simCalm = 150 * time.Second
	// simWarmUp is the time for the clients of a new cluster to register.
	simWarmUp = 20 * time.Second
	// simRecovery is how long after the faults a member may still take a close for a change of members. Members allow
	// their clients a minute to settle, and the rest is a margin.
	simRecovery = 70 * time.Second
	// simClockError is the difference between the clocks of two neighboring machines.
	simClockError = 7 * time.Minute
)

// invariant is a promise of the cluster. The functions return how it is broken; each may be nil.
type invariant struct {
	name string
	// always is called every second.
	always func() error
	// settled is called every second after the faults have ended, until those of all invariants hold
	// together. That may take simCalm.
	settled func() error
	// finally is called once, when the cluster has settled for the last time.
	finally func() error
}

// A workload starts clients with [world.spawn] and returns the invariants that they rely on. The
// clients make changes only while [world.busy] is set, so that the cluster can settle.
type workload func(w *world, random *rand.Rand) []invariant

type namedWorkload struct {
	name  string
	start workload
}

func simWorkloads() []namedWorkload {
	return []namedWorkload{
		{"ephemeral", runEphemeral},
		{"persistent", runPersistent},
		{"ledger", runLedger},
		{"namespaces", runNamespaces},
		{"configs", runConfigs},
		{"lists", runLists},
		{"maintenance", runMaintenance},
	}
}

func TestSimulation(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // saves much processor time
	only := regexp.MustCompile(*simOnly)
	faults := slices.DeleteFunc(simFaults(), func(f fault) bool { return !only.MatchString(f.name) })
	if len(faults) == 0 {
		t.Fatalf("no fault matches %q", only)
	}
	loads := regexp.MustCompile(*simLoads)
	if !slices.ContainsFunc(simWorkloads(), func(l namedWorkload) bool { return loads.MatchString(l.name) }) {
		t.Fatalf("no workload matches %q", loads)
	}
	for seed := *simFirst; seed < *simFirst+simSeeds("sim.runs", *simRuns); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			peertest.InVirtualTime(t, func(t *testing.T) { simulate(t, seed, faults, loads) })
		})
	}
}

// simSeeds returns how many seeds a simulation runs: count if the flag of that name is given, and
// otherwise fewer with -short or the race detector.
func simSeeds(name string, count int) int {
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	if given {
		return count
	}
	if testing.Short() {
		count = min(count, 2)
	}
	return seedtest.Count(count)
}

func simulate(t *testing.T, seed int, faults []fault, loads *regexp.Regexp) {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	skews := make([]time.Duration, pick(random, 3, 3, 3, 5))
	for i := range skews {
		skews[i] = time.Duration(i) * simClockError
	}
	ctx, cancel := context.WithCancel(context.Background())
	w := prepareWorld(ctx, t, skews...)
	defer w.clients.Wait()
	defer cancel()
	w.skipsProblems = !loads.MatchString("problems") // their monitor takes a fifth of the processor time
	w.invariants = watchMembers(w, fork(random))     // it always runs, because it replaces refused members
	for _, load := range simWorkloads() {
		own := fork(random) // a seed has the same faults with any selection of workloads
		if loads.MatchString(load.name) {
			w.invariants = append(w.invariants, load.start(w, own)...)
		}
	}

	formation := pick(random, simFormations()...)
	w.logf("%d members: %s", len(w.machines), formation.name)
	formation.begin(w)
	if !w.play() {
		return
	}
	// Consecutive seeds take turns with the faults, so that a few dozen seeds have each of them.
	w.schedule(faults[seed%len(faults)], 0, fork(random))
	if !w.play() {
		return
	}
	// The strict limit for a close applies again after a recovery. The wait costs processor time, so only some seeds have it.
	if seed%5 == 0 && w.awaitRecovery() {
		w.after(10*time.Second, func() {})
		if !w.play() {
			return
		}
	}
	first, second := pick(random, faults...), pick(random, faults...)
	w.schedule(first, 0, fork(random))
	if !first.excludes(second) {
		w.schedule(second, between(random, 0, 15*time.Second), fork(random))
	}
	if w.play() {
		w.check(func(i *invariant) func() error { return i.finally })
	}
}

// schedule lets a fault begin after a time. A third of the faults hit the leader on purpose.
func (w *world) schedule(f fault, after time.Duration, random *rand.Rand) {
	// The longer ones outlast the timeouts for silent clients and lost members.
	duration := pick(random, 2*time.Second, 8*time.Second, 20*time.Second, 50*time.Second, 80*time.Second, 115*time.Second)
	victim := pick(random, w.machines...)
	hitsLeader := random.IntN(3) == 0
	w.after(after, func() {
		if leader := w.leader(); hitsLeader && leader != nil {
			victim = leader
		}
		w.beginFault(f, victim, duration, random)
	})
}

// beginFault begins a fault, and schedules its end.
func (w *world) beginFault(f fault, victim *simMachine, duration time.Duration, random *rand.Rand) {
	role := "a follower"
	if victim == w.leader() {
		role = "the leader"
	}
	w.logf("begin of %q at machine %d, %s, for %v", f.name, victim.number, role, duration)
	w.overlapped = w.overlapped || w.faults > 0
	w.faults++
	w.disturbed.Store(true)
	end := f.begin(w, victim, random)
	w.after(duration, func() {
		w.logf("end of %q at machine %d", f.name, victim.number)
		w.faults--
		end()
	})
}

// play runs the scheduled steps and waits for the cluster to settle. It reports whether all
// invariants have held.
func (w *world) play() bool {
	w.busy.Store(true)
	for len(w.steps) > 0 {
		w.second()
	}
	w.busy.Store(false)
	isUnsettled := func(i invariant) bool { return i.settled != nil && i.settled() != nil }
	lagging := 0 // the invariant that did not hold a second ago
	for limit := time.Now().Add(simCalm); time.Now().Before(limit); {
		w.second()
		if isUnsettled(w.invariants[lagging]) {
			continue // saves the others, some of which compare all data
		}
		lagging = slices.IndexFunc(w.invariants, isUnsettled)
		if lagging < 0 {
			break
		}
	}
	w.check(func(i *invariant) func() error { return i.settled })
	return !w.t.Failed()
}

// pass calls [world.second] until d has passed.
func (w *world) pass(d time.Duration) {
	for range d / time.Second {
		w.second()
	}
}

// second lets a second pass. It runs the steps that are due, and checks the invariants.
func (w *world) second() {
	end := time.Now().Add(time.Second)
	for len(w.steps) > 0 && w.steps[0].at.Before(end) {
		next := w.steps[0]
		w.steps = w.steps[1:]
		time.Sleep(time.Until(next.at))
		next.do()
		w.changed = time.Now()
		w.observe()
	}
	time.Sleep(time.Until(end))
	w.observe()
	w.check(func(i *invariant) func() error { return i.always })
}

// check calls one function of each invariant. It reports an invariant only once.
func (w *world) check(which func(*invariant) func() error) {
	for n := range w.invariants {
		i := &w.invariants[n]
		if holds := which(i); holds != nil {
			if err := holds(); err != nil {
				w.t.Errorf("%s BROKEN: %s: %v", simTime(), i.name, err)
				*i = invariant{}
			}
		}
	}
}

// fork returns an independent source, so that the numbers that one part of the simulation draws do
// not depend on the timing of others.
func fork(random *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(random.Uint64(), 0)) }

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func between(random *rand.Rand, least, most time.Duration) time.Duration {
	return (least + time.Duration(random.Int64N(int64(most-least)))).Truncate(time.Millisecond)
}
