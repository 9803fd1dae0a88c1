package server

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/linearizable"
)

// The simulation runs clusters in virtual time with random faults of the network, the
// members and the clients. A seed reproduces the faults, but not the scheduling of
// goroutines:
//
//	go test ./server -run TestSimulation -sim.first 17 -sim.runs 1 -v
var (
	simFirst = flag.Int("sim.first", 1, "first seed of the simulation")
	simRuns  = flag.Int("sim.runs", defaultSimRuns, "number of simulated clusters")
	simTime  = flag.Duration("sim.time", 5*time.Minute, "virtual time with faults in each of them")
)

const (
	simClients = 24
	// simCalm is the time without faults before the members are compared. It exceeds the
	// longest time after which a dead client is removed, including mass removal protection.
	simCalm = 150 * time.Second
	// simSteady is how long after a partition clients may be missing from lists.
	simSteady = 10 * time.Second
	// simClockError is the difference between the clocks of two neighboring sites.
	simClockError = 7 * time.Minute
	// simRevisions is how far the revisions of members may differ. When they are ahead of the time,
	// because a clock was wrong, each change raises them by one, and members make some changes alone.
	simRevisions = 1000
)

func TestSimulation(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // saves a third of the processor time
	for seed := *simFirst; seed < *simFirst+*simRuns; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { simulate(t, uint64(seed)) })
		})
	}
}

// world is one simulated cluster with its clients.
type world struct {
	t       *testing.T
	net     *peertest.Network
	sites   []*site
	join    []string // addresses of all members
	clients []*simClient
	ctx     context.Context
	faulty  atomic.Bool
	began   time.Time
	history linearizable.History

	mu  sync.Mutex // guards cut
	cut map[[2]int]bool

	revision int64 // the highest that any member has shown

	looks, missed, dead, stale int // number of checks of live and dead clients, and of the wrong results of each
}

// site is a location with one member and some clients. Clients reach the members of other
// sites over the same links as the members do.
type site struct {
	world  *world
	number int
	dir    string
	run    atomic.Pointer[simRun] // nil while the member is down or starts
	skew   atomic.Int64           // error of the machine's clock, in nanoseconds
	// connected is since when the site has had links to a majority of the members, and led
	// since when its member has had a leader; zero if it has none. Only [world.observe]
	// uses them.
	connected, led time.Time
	epochs         int
	stop           func()
}

// simRun is one run of a member.
type simRun struct {
	parts *parts
	ended atomic.Bool
}

func simAddress(site int) string { return fmt.Sprintf("site%d:1", site) }

// newWorld starts a cluster and waits until it is ready. Each site has one of the clock errors. The
// members stop at the end of the test, the clients when ctx ends.
func newWorld(ctx context.Context, t *testing.T, skews ...time.Duration) *world {
	w := &world{t: t, net: peertest.New(), ctx: ctx, cut: map[[2]int]bool{}, began: time.Now()}
	for i := range skews {
		w.join = append(w.join, simAddress(i))
	}
	for i, skew := range skews {
		s := &site{world: w, number: i, dir: filepath.Join(t.TempDir(), "data")}
		s.skew.Store(int64(skew))
		w.sites = append(w.sites, s)
		s.start()
	}
	t.Cleanup(func() {
		for _, s := range w.sites {
			if s.stop != nil {
				s.stop()
			}
		}
	})
	w.awaitReady()
	return w
}

func (w *world) awaitReady() {
	w.t.Helper()
	w.await("all members are ready", func() bool { return !slices.ContainsFunc(w.sites, func(s *site) bool { return s.run.Load() == nil }) })
}

func simulate(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	ctx, cancel := context.WithCancel(context.Background())
	size := []int{3, 3, 5}[random.IntN(3)]
	skews := make([]time.Duration, size)
	for i := range skews {
		skews[i] = time.Duration(i) * simClockError
	}
	w := newWorld(ctx, t, skews...)
	w.faulty.Store(true)
	var running sync.WaitGroup
	for i := range simClients {
		c := &simClient{world: w, number: i, random: rand.New(rand.NewPCG(seed, uint64(i+1)))}
		w.clients = append(w.clients, c)
		running.Go(c.live)
	}
	for i := range 3 {
		running.Go(func() { w.operate(i, rand.New(rand.NewPCG(seed, uint64(100+i)))) })
	}
	for second := range int(simTime.Seconds()) {
		w.fault(random)
		time.Sleep(time.Second)
		if second > 30 {
			w.observe()
		}
	}
	w.faulty.Store(false)
	w.heal()
	for _, s := range w.sites {
		if s.stop == nil {
			s.start()
		}
	}
	time.Sleep(simCalm)
	w.compare()
	w.compareRevisions()
	w.readNamespaces()
	t.Logf("%d members; %d changes and reads of namespaces; live instances missing in %d of %d checks, dead instances still listed after 90 s in %d of %d", size, w.history.Check(t), w.missed, w.looks, w.stale, w.dead)
	cancel()
	running.Wait()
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

// start runs the member of a site.
func (s *site) start() {
	w := s.world
	s.epochs++
	cfg := DefaultConfig()
	cfg.DataDir = s.dir
	cfg.Cluster = ClusterConfig{Listen: simAddress(s.number), Join: w.join, Expect: len(w.join), Secret: "none"}
	log := slog.New(slog.NewTextHandler(w.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("on", s.number)
	server, err := New(cfg, log)
	if err != nil {
		w.t.Fatal(err)
	}
	server.network = w.net.Host(simAddress(s.number))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	run := &simRun{}
	go func() {
		defer close(ended)
		if err := s.serve(ctx, server, run); err != nil {
			w.t.Errorf("site %d, start %d: %v", s.number, s.epochs, err)
		}
	}()
	s.stop = func() {
		run.ended.Store(true)
		s.run.Store(nil)
		cancel()
		<-ended
		s.stop = nil
	}
}

// serve does the same as [Server.Run], but without client sockets.
func (s *site) serve(ctx context.Context, server *Server, run *simRun) error {
	dir, err := datadir.Open(server.cfg.DataDir, server.log)
	if err != nil {
		return err
	}
	defer dir.Close()
	p, err := server.assemble(dir)
	if err != nil {
		return err
	}
	p.clock.Skew(func() time.Duration { return time.Duration(s.skew.Load()) })
	group := newPartGroup()
	defer func() { _ = group.stop() }() // may fail, because a crash cuts the network
	if err := server.load(ctx, group, p); err != nil || ctx.Err() != nil {
		return ignoreCancel(err)
	}
	group.start(part{"expiry", p.expirer.Run})
	run.parts = p
	if !run.ended.Load() {
		s.run.Store(run)
	}
	return group.wait(ctx)
}

func ignoreCancel(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// linked reports whether traffic flows between two sites.
func (w *world) linked(a, b int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return a == b || !w.cut[[2]int{min(a, b), max(a, b)}]
}

// nearMajority reports whether a site has links to most members.
func (w *world) nearMajority(site int) bool {
	n := 0
	for _, s := range w.sites {
		if s.run.Load() != nil && w.linked(site, s.number) {
			n++
		}
	}
	return n > len(w.sites)/2
}

// isPartial reports whether two sites that both have a link to a third have none to each
// other.
func (w *world) isPartial() bool {
	for a := range w.sites {
		for b := range w.sites {
			for c := range w.sites {
				if w.linked(a, b) && w.linked(b, c) && !w.linked(a, c) {
					return true
				}
			}
		}
	}
	return false
}

func (w *world) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.cut)
	w.net.HealAll()
}

// separate cuts the links for which is returns true, and restores the others.
func (w *world) separate(is func(a, b int) bool) {
	w.heal()
	w.mu.Lock()
	defer w.mu.Unlock()
	for a := range w.sites {
		for b := a + 1; b < len(w.sites); b++ {
			if is(a, b) {
				w.cut[[2]int{a, b}] = true
				w.net.Cut(simAddress(a), simAddress(b))
			}
		}
	}
}

// fault randomly cuts or restores links, steps a clock, or crashes a member.
func (w *world) fault(random *rand.Rand) {
	switch chance := random.Float64(); {
	case chance < .02:
		w.separate(func(int, int) bool { return random.Float64() < .35 })
	case chance < .03:
		alone := random.IntN(len(w.sites))
		w.separate(func(a, b int) bool { return a == alone || b == alone })
	case chance < .06:
		w.heal()
	case chance < .08:
		w.sites[random.IntN(len(w.sites))].skew.Add(int64(random.IntN(5)-2) * int64(simClockError))
	}
	s := w.sites[random.IntN(len(w.sites))]
	crash, downtime := random.Float64() < .012, []time.Duration{time.Second, 3 * time.Second, 10 * time.Second, time.Minute, 2 * time.Minute}[random.IntN(5)]
	up := 0
	for _, other := range w.sites {
		if other.run.Load() != nil {
			up++
		}
	}
	if crash && s.run.Load() != nil && up > len(w.sites)/2+1 {
		s.crash()
		time.AfterFunc(downtime, func() {
			if w.faulty.Load() {
				s.start()
			}
		})
	}
}

// crash stops a member without notifying the others.
func (s *site) crash() {
	w := s.world
	w.loseProvisional(s.run.Load())
	w.mu.Lock()
	for other := range w.sites {
		if other != s.number {
			w.net.Cut(simAddress(s.number), simAddress(other))
		}
	}
	w.mu.Unlock()
	s.stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	for other := range w.sites {
		if other != s.number && !w.cut[[2]int{min(s.number, other), max(s.number, other)}] {
			w.net.Heal(simAddress(s.number), simAddress(other))
		}
	}
}

// loseProvisional marks the clients whose latest registration no other member has when a
// member crashes: it was acknowledged without a leader, so it may be lost.
func (w *world) loseProvisional(run *simRun) {
	if run.parts.replica.Pending() == 0 {
		return
	}
	known := map[[2]int]bool{} // client and generation
	for _, s := range w.sites {
		if other := s.run.Load(); other != nil && other != run {
			for client, generation := range other.view() {
				known[[2]int{client, max(generation, -generation)}] = true
			}
		}
	}
	for _, c := range w.clients {
		if c.answeredBy.Load() == run && !known[[2]int{c.number, c.state.Load().generation}] {
			c.lost.Store(true)
		}
	}
}

func simService() registry.ServiceKey {
	return registry.ServiceKey{Namespace: registry.DefaultNamespace, Group: registry.DefaultGroup, Name: "orders"}
}

// view returns the generation of each listed instance by client number. It is negative if
// the instance is unhealthy.
func (r *simRun) view() map[int]int {
	shown := map[int]int{}
	view, _ := r.parts.core.View(simService())
	if view == nil {
		return shown
	}
	for _, i := range view.Instances {
		generation, _ := i.Metadata.Get("generation")
		n, _ := strconv.Atoi(generation)
		if !i.Healthy {
			n = -n
		}
		shown[int(i.Port)-1] = n
	}
	return shown
}

// observe checks that members that have a leader list all live clients that can reach a
// majority of the members. It considers only what has been so for simSteady, and no partial
// partitions: a member that cannot reach the leader gets no entries of the log, even if
// others can reach both.
func (w *world) observe() {
	now := time.Now()
	since := func(at *time.Time, is bool) {
		if !is {
			*at = time.Time{}
		} else if at.IsZero() {
			*at = now
		}
	}
	partial := w.isPartial()
	for _, s := range w.sites {
		run := s.run.Load()
		since(&s.connected, !partial && w.nearMajority(s.number))
		since(&s.led, !partial && run != nil && run.parts.log.HasLeader())
	}
	for _, s := range w.sites {
		run := s.run.Load()
		if run == nil {
			continue
		}
		w.revision = max(w.revision, run.revision())
		if !steady(s.led) {
			continue
		}
		view := run.view()
		for _, c := range w.clients {
			state := c.state.Load()
			_, listed := view[c.number]
			switch age := time.Since(state.since); {
			case state.alive && age > 15*time.Second && steady(w.sites[c.site].connected):
				w.looks++
				if !listed {
					w.missed++
					w.t.Errorf("after %v, site %d does not list live client %d of site %d", now.Sub(w.began), s.number, c.number, c.site)
				}
			case !state.alive && age > 90*time.Second:
				w.dead++
				if listed {
					w.stale++
				}
			}
		}
	}
}

// steady reports whether a state that began at a time has lasted for simSteady.
func steady(since time.Time) bool { return !since.IsZero() && time.Since(since) > simSteady }

// compare checks that every member lists exactly the live clients, each with its latest
// generation.
func (w *world) compare() {
	want := map[int]int{}
	for _, c := range w.clients {
		if state := c.state.Load(); state.alive {
			want[c.number] = state.generation
		}
	}
	for _, s := range w.sites {
		run := s.run.Load()
		if run == nil {
			w.t.Errorf("site %d is not ready", s.number)
			continue
		}
		var wrong []string
		view := run.view()
		for number := range simClients {
			if c := w.clients[number]; view[number] != want[number] && c.lost.Load() {
				w.t.Logf("site %d lists client %d with generation %d, want %d: the member that acknowledged it crashed without a leader", s.number, number, view[number], want[number])
			} else if view[number] != want[number] {
				wrong = append(wrong, fmt.Sprintf("client %d: %d, want %d", number, view[number], want[number]))
			}
		}
		if len(wrong) > 0 {
			w.t.Errorf("site %d lists wrong generations (negative: unhealthy, 0: not listed): %s", s.number, strings.Join(wrong, "; "))
		}
		if n := run.parts.replica.Pending(); n > 0 {
			w.t.Errorf("site %d has %d provisional changes", s.number, n)
		}
	}
}

// revision returns the revision of the service that clients get; 0 if it does not exist.
func (r *simRun) revision() int64 {
	if view, _ := r.parts.core.View(simService()); view != nil {
		return view.Revision
	}
	return 0
}

// compareRevisions changes the service. No member may then show a much lower revision than any of
// them has shown before: a client that has changed to another member would ignore its lists for
// minutes.
func (w *world) compareRevisions() {
	for _, s := range w.sites {
		if run := s.run.Load(); run != nil {
			w.revision = max(w.revision, run.revision())
		}
	}
	before, changer := w.revision, w.sites[0].run.Load()
	if changer == nil {
		return // reported by compare
	}
	i := registry.Instance{IP: "10.0.0.2", Port: 1, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true, Ephemeral: true}
	if err := changer.parts.core.Register(w.ctx, command.Cause{}, naming.Registration{Service: simService(), Instance: i}); err != nil {
		w.t.Error(err)
	}
	time.Sleep(time.Second)
	for _, s := range w.sites {
		if run := s.run.Load(); run != nil && run.revision() <= before-simRevisions {
			w.t.Errorf("site %d shows revision %d after a change, and a member has shown %d before", s.number, run.revision(), before)
		}
	}
}

// near returns the sites with a running member that can be reached from a site.
func (w *world) near(from int) (list []int) {
	for _, s := range w.sites {
		if s.run.Load() != nil && w.linked(from, s.number) {
			list = append(list, s.number)
		}
	}
	return list
}
