package compat

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/listtest"
)

var (
	faultsFor  = flag.Duration("faults-for", 0, "how long TestRandomFaults begins new faults; 0 skips it")
	faultsSeed = flag.Uint64("faults-seed", 0, "seed of the random faults; 0 chooses one")
	faultsOnly = flag.String("faults", "", "regular expression for the names of the random faults")
)

// TestRandomFaults lets three members suffer random faults while real SDKs use them, and judges
// the lists and configurations that they get. `make test-faults` runs it.
func TestRandomFaults(t *testing.T) {
	if *faultsFor == 0 {
		t.Skip("no duration given: run `make test-faults`")
	}
	inOwnNetwork(t, func() prepared { return prepareFaults(t) }, func(programs prepared) { newFaultRun(t, programs).play() })
}

// prepareFaults builds the server and the drivers. A missing tool fails the test, because a run
// without some clients would prove less than it seems to.
func prepareFaults(t *testing.T) prepared {
	if tool := (&driver{tools: []string{"ip", "nft", "haproxy", "nginx"}}).missing(); tool != "" {
		t.Fatalf("the faults need %s, which is not installed; run scripts/install-tools.sh system long haproxy nginx", tool)
	}
	for _, d := range chosen(t) {
		if tool := d.missing(); tool != "" {
			t.Fatalf("%s needs %s, which is not installed; install it, or choose other SDKs", d.name, tool)
		}
		if !d.logsIn {
			t.Fatalf("%s cannot log in; choose other SDKs", d.name)
		}
	}
	return prepare(t, chosen(t))
}

// faultRun is one run of TestRandomFaults.
type faultRun struct {
	*lab
	seed uint64
	// The faults and the crashes have sources of their own, so that they depend only on the seed.
	plan, crashes, load *rand.Rand
	deck                []labFault // the faults that have not had their turn
	programs            []*program
	quiet               []*quietProvider
	crash               *crash     // of this round; may be nil
	guests              int        // how many ports [faultRun.guestPort] has returned
	lookups             []*lookups // of all processes, oldest first
	current             map[*labHost]*lookups
	editor              *editor
	looking             sync.WaitGroup // for the look-ups and the editor
	began               time.Time
	faults              map[string]int // how often each has begun
	reported            map[listtest.Finding]bool
	removed             map[string]bool            // the removals that the record has from histories
	broken              map[listtest.Guarantee]int // how often each was
	delays              map[string][]time.Duration // of each round, by the kind of observer
}

// newFaultRun starts the cluster and the clients, and waits until all lists are complete.
func newFaultRun(t *testing.T, programs prepared) *faultRun {
	seed := *faultsSeed
	if seed == 0 {
		seed = 1 + rand.Uint64N(1_000_000)
	}
	t.Logf("seed %d", seed)
	r := &faultRun{
		lab: newLab(t, programs, labMembers, proxyProtocolFlags()...), seed: seed,
		plan: rand.New(rand.NewPCG(seed, 0)), load: rand.New(rand.NewPCG(seed, 1)), crashes: rand.New(rand.NewPCG(seed, 3)),
		current: map[*labHost]*lookups{}, faults: map[string]int{}, delays: map[string][]time.Duration{},
		reported: map[listtest.Finding]bool{}, removed: map[string]bool{}, broken: map[listtest.Guarantee]int{},
	}
	r.editor = newEditor(r.lab)
	r.looking.Go(func() { r.editor.run(t.Context(), rand.New(rand.NewPCG(seed, 2))) })
	t.Cleanup(r.looking.Wait)
	for _, d := range chosen(t) {
		for range copies(d) {
			r.programs = append(r.programs, newProgram(r.lab, len(r.programs)+1, d))
		}
		for range quietCopies(d) {
			r.quiet = append(r.quiet, newQuietProvider(r.lab, len(r.quiet)+1, d))
		}
	}
	first := r.programs[0]
	for _, service := range append(r.quietServices(), changingService) { // some SDKs ignore an empty list
		first.enter(labInstance(service, first.steady.IP, 2))
	}
	for _, h := range r.hosts {
		r.watch(h)
		h.onStart = func() { r.watch(h) }
	}
	for _, p := range r.programs {
		if p.driver.grpc {
			p.subscribe(r.services())
		} else { // it polls each service, and would wait for a hung member once for each
			p.subscribe([]string{steadyService, changingService})
		}
	}
	start := r.newRecovery()
	start.unbounded = true
	if wrong := start.settle(); wrong != "" {
		t.Fatalf("before the first fault: %s", wrong)
	}
	for _, p := range r.programs {
		r.record.Add(listtest.Steady{Provider: p.steady.provider()})
	}
	r.began = time.Now()
	return r
}

// copies returns how many clients use a driver. Those with gRPC move between members,
// and those in Go cost little.
func copies(d *driver) int {
	switch {
	case d.name == "go-v2":
		return 8
	case d.name == "go-v1", d.grpc:
		return 2
	}
	return 1
}

func (r *faultRun) quietServices() (names []string) {
	for _, q := range r.quiet {
		names = append(names, q.Service)
	}
	return names
}

func (r *faultRun) services() []string {
	return append(r.quietServices(), steadyService, changingService)
}

// guestPort returns a new port for providers that run for one round.
func (r *faultRun) guestPort() int {
	r.guests++
	return 1000 + r.guests
}

// watch begins to record the look-ups of the next process of a host.
func (r *faultRun) watch(h *labHost) {
	if before := r.current[h]; before != nil {
		before.stop()
	}
	ctx, cancel := context.WithCancel(r.t.Context())
	name := fmt.Sprintf("%s (process %d)", h.name, len(r.lookups)+1)
	r.record.Add(listtest.Observer{Name: name, Machine: h.name, Ordered: true, Services: r.services()})
	o := &lookups{host: h, name: name, record: r.record, stop: cancel, seen: map[string][]listtest.Entry{}}
	r.current[h] = o
	r.lookups = append(r.lookups, o)
	quiet := r.quietServices()
	r.looking.Go(func() { o.run(ctx, quiet) })
}

// play runs rounds of faults until the time is over.
func (r *faultRun) play() {
	defer r.printCounts()
	defer func() {
		if r.t.Failed() {
			r.keepLogs()
		}
	}()
	for time.Since(r.began) < *faultsFor {
		r.pass(r.seconds(1, 2, 3))
		r.disturb()
		r.record.Add(listtest.Calm{})
		if wrong := r.newRecovery().measure(); wrong != "" {
			r.reportFindings()
			r.reportf(clusterRecovers, "the run ends after %v: %s", settleLimit, wrong)
			return
		}
		r.recordRemovals()
		r.reportFindings()
	}
}

// disturb runs the faults of one round. A third of the rounds have two faults that overlap, and in a
// quarter a provider crashes.
func (r *faultRun) disturb() {
	victims := r.plan.Perm(labMembers)
	if r.nextFault().round != nil {
		f := r.takeFault()
		r.t.Logf("%s round of %q", time.Now().Format(timeOfDay), f.name)
		f.round(r)
		return
	}
	if r.crashes.IntN(4) == 0 {
		r.crash = r.newCrash()
	}
	ends := []func(){r.begin(r.hosts[victims[0]])}
	if r.crash != nil {
		r.crash.due = time.Now().Add(randomTime(r.crashes, 0, 8*time.Second))
	}
	if r.plan.IntN(3) == 0 {
		r.pass(r.seconds(1, 5, 15))
		if r.nextFault().round == nil {
			ends = append(ends, r.begin(r.hosts[victims[1]]))
		}
	}
	// The longer times outlast the timeouts for lost members and for clients that were sent away.
	r.pass(r.seconds(4, 12, 25, 40, 60))
	for n, end := range ends {
		if n > 0 {
			r.pass(r.seconds(0, 3, 10))
		}
		end()
	}
	for _, q := range r.quiet {
		q.changes = nil
	}
	if r.crash != nil {
		r.kill()
	}
}

func (r *faultRun) seconds(choices ...int) time.Duration {
	return time.Duration(choices[r.plan.IntN(len(choices))]) * time.Second
}

// nextFault returns the fault whose turn it is. Each has its turn before one is repeated.
func (r *faultRun) nextFault() labFault {
	if len(r.deck) == 0 {
		only, err := regexp.Compile(*faultsOnly)
		r.must(err)
		r.deck = slices.DeleteFunc(labFaults(), func(f labFault) bool { return !only.MatchString(f.name) })
		if len(r.deck) == 0 {
			r.t.Fatalf("-faults: no fault matches %q", only)
		}
		r.plan.Shuffle(len(r.deck), func(a, b int) { r.deck[a], r.deck[b] = r.deck[b], r.deck[a] })
	}
	return r.deck[0]
}

// takeFault returns the next fault, and ends its turn.
func (r *faultRun) takeFault() labFault {
	f := r.nextFault()
	r.deck = r.deck[1:]
	r.faults[f.name]++
	return f
}

// begin starts the next fault.
func (r *faultRun) begin(victim *labHost) (end func()) {
	f := r.takeFault()
	r.t.Logf("%s begin of %q at %s", time.Now().Format(timeOfDay), f.name, victim.name)
	r.record.Add(listtest.Fault{What: f.name + " at " + victim.name})
	endFault := f.begin(r.lab, victim)
	for _, q := range r.quiet {
		q.schedule(r.load)
	}
	return func() {
		r.t.Logf("%s end of %q at %s", time.Now().Format(timeOfDay), f.name, victim.name)
		r.record.Add(listtest.Note{Text: "end of " + f.name + " at " + victim.name})
		endFault()
	}
}

// pass lets the clients work for a time.
func (r *faultRun) pass(d time.Duration) {
	holds(d, func() bool {
		r.work(true)
		return false
	})
}

// work lets the clients make the calls that are due. Without busy, no new change begins.
func (r *faultRun) work(busy bool) {
	r.editor.paused.Store(!busy)
	for _, p := range r.programs {
		p.step(r.load, busy)
	}
	for _, q := range r.quiet {
		q.step(r.load)
	}
	if r.crash != nil && time.Now().After(r.crash.due) {
		r.kill()
	}
}
