package server

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

var siteRuns = flag.Int("sim.sites", 1, "number of rounds in which two simulated sites have each fault once")

// TestSiteSimulation runs two sites in virtual time while clients change configurations and look up
// services. Each seed has one of [siteFaults], and half of the seeds also lose their leaders meanwhile.
func TestSiteSimulation(t *testing.T) {
	only := regexp.MustCompile(*simOnly)
	faults := siteFaults()
	for seed := *simFirst; seed < *simFirst+simSeeds("sim.sites", *siteRuns*len(faults)); seed++ {
		if f := faults[seed%len(faults)]; only.MatchString(f.name) {
			t.Run(fmt.Sprintf("seed=%d,%s", seed, f.name), func(t *testing.T) {
				inCompany(t, func(_ *testing.T, co *company) { simulateSites(co, f, rand.New(rand.NewPCG(uint64(seed), 1))) })
			})
		}
	}
}

// siteFault is something that happens to two sites. run returns when an operator has mended it.
type siteFault struct {
	name string
	// standalone is true if the primary must not be a cluster.
	standalone bool
	run        func(s *twoSites)
}

func siteFaults() []siteFault {
	return []siteFault{
		{name: "cut link", run: func(s *twoSites) { s.cut(s.east.link(s.west), s.duration()) }},
		{name: "one-way link", run: func(s *twoSites) { s.cut(pick(s.random, s.east.to(s.west), s.west.to(s.east)), s.duration()) }},
		{name: "slow link", run: func(s *twoSites) {
			defer s.co.net.Delay(between(s.random, 300*time.Millisecond, 2*time.Second), s.east.link(s.west))()
			defer s.co.net.Throttle(20<<10, s.east.link(s.west))()
			s.pass(s.duration())
		}},
		{name: "leaders killed", run: func(s *twoSites) {
			for range 3 {
				s.killLeaders()
			}
		}},
		{name: "away for longer than the history", run: func(s *twoSites) { s.cut(s.west.to(s.east), siteHistoryAge+90*time.Second) }},
		{name: "primary restored", standalone: true, run: func(s *twoSites) {
			backup := s.east.backup()
			s.pass(s.duration())
			s.settle() // a restore drops what only the primary has
			s.east.restore(backup)
			s.busy.Store(true)
			s.pass(s.duration())
			s.west.confirmIfAsked()
		}},
		{name: "both promoted", run: func(s *twoSites) {
			heal := s.co.net.Drop(s.east.link(s.west))
			s.west.promote(false)
			s.pass(s.duration())
			heal()
			s.west.awaitProblems(opsv1.KindTwoPrimaries)
			if s.random.IntN(2) == 0 {
				s.west.confirm()
				return
			}
			s.east.restart(s.settings(s.west, true))
			s.east.confirmIfAsked()
		}},
		{name: "revoked token", run: func(s *twoSites) {
			s.east.must(s.east.any().users.service.DeleteToken(context.Background(), command.Cause{}, "sites"))
			s.expectFailure("refuses the token")
			s.east.issueToken("next")
		}},
		{name: "smaller limits", run: func(s *twoSites) {
			s.west.restart(func(cfg *Config) {
				s.settings(s.east, true)(cfg)
				cfg.Configs.MaxTotal = 1
			})
			s.expectFailure("configs.max-total")
			s.west.restart(s.settings(s.east, true))
		}},
		{name: "primary of the release before", run: func(s *twoSites) {
			s.east.earlierRelease.Store(true)
			s.east.restart(s.east.configure)
			s.expectFailure("earlier release")
			s.east.earlierRelease.Store(false)
		}},
	}
}

// siteHistoryAge is how long deleted keys are kept.
const siteHistoryAge = 2 * time.Minute

// twoSites is the state of one seed.
type twoSites struct {
	co         *company
	east, west *centre
	random     *rand.Rand
	// killsLeaders adds the loss of both leaders to the fault.
	killsLeaders bool
	busy         atomic.Bool // clients make changes
	broken       breach

	mu sync.Mutex
	// acknowledged has the keys that were created once and never changed, with the time of that.
	acknowledged map[string]time.Time
}

// settings returns the settings of a site that uses the instances of the other, and may follow it.
func (s *twoSites) settings(other *centre, follows bool) func(*Config) {
	return func(cfg *Config) {
		cfg.Configs.HistoryAge = siteHistoryAge
		cfg.Configs.HistoryVersions = 5
		other.fallbackFor(cfg)
		if follows {
			other.followed(cfg)
		}
	}
}

func simulateSites(co *company, f siteFault, random *rand.Rand) {
	s := &twoSites{co: co, random: random, killsLeaders: random.IntN(2) == 0, acknowledged: map[string]time.Time{}}
	if f.standalone {
		s.east = co.add("east", 1)
	} else {
		s.east = co.add("east", pick(random, 1, 3))
	}
	s.west = co.add("west", pick(random, 1, 3))
	co.t.Logf("%d and %d members; leaders are killed too: %v", len(s.east.members), len(s.west.members), s.killsLeaders)
	s.east.configure, s.west.configure = s.settings(s.west, false), s.settings(s.east, true)
	co.net.Delay(100*time.Millisecond, s.east.link(s.west))
	s.east.start()
	s.east.issueToken("sites")
	s.east.write(publishing("stable", "1"), publishing("left", "0"), publishing("right", "0"))

	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for _, c := range co.centres {
		random := fork(random)
		clients.Go(func() { s.change(ctx, c, random) })
		clients.Go(func() { s.read(ctx, c) })
	}
	s.busy.Store(true)
	s.west.start()
	s.settle()
	s.busy.Store(true)
	f.run(s)
	time.Sleep(5 * time.Second)
	s.settle()
	if err := s.broken.err(); err != nil {
		co.t.Errorf("BROKEN: %v", err)
	}
}

// duration returns how long a fault lasts. The longer times outlast the lease of copies.
func (s *twoSites) duration() time.Duration {
	return pick(s.random, 3*time.Second, 20*time.Second, 45*time.Second)
}

// pass lets the time of a fault pass.
func (s *twoSites) pass(d time.Duration) {
	if s.killsLeaders {
		s.killLeaders()
	}
	time.Sleep(d)
}

func (s *twoSites) killLeaders() {
	for _, c := range s.co.centres {
		time.Sleep(between(s.random, 0, 3*time.Second))
		if leader := c.leader(); leader != nil {
			leader.kill()
		}
	}
	time.Sleep(between(s.random, 0, 8*time.Second))
	s.east.start()
	s.west.start()
}

// cut drops some connections between the sites for a time. A site that cannot reach the other must
// not list its instances after their lease.
func (s *twoSites) cut(connections func(from, to string) bool, d time.Duration) {
	defer s.co.net.Drop(connections)()
	s.pass(d)
	if d > 40*time.Second && connections("west0", "east0") {
		for _, server := range s.west.running() {
			wantList(s.co.t, "instances of a silent site", lookUp(server, "of-east"))
		}
	}
}

// expectFailure waits until the follower reports a cause, and lets the fault last.
func (s *twoSites) expectFailure(cause string) {
	if why := s.west.awaitLink(opsv1.LinkFailing); !strings.Contains(why, cause) {
		s.co.t.Errorf("the follower reports %q, want %q", why, cause)
	}
	s.pass(s.duration())
}

// change makes changes at a site while it is a primary.
func (s *twoSites) change(ctx context.Context, c *centre, random *rand.Rand) {
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(between(random, 0, 2*time.Second))
		servers := c.running()
		if !s.busy.Load() || len(servers) == 0 || servers[0].configs.Peek(centreKey("stable")) == nil {
			continue
		}
		// Each write includes the pair, which a follower refuses.
		value := fmt.Sprint(c.name, n)
		changes := []catalog.Change{publishing("left", value), publishing("right", value)}
		churn := fmt.Sprint("churn", random.IntN(4))
		switch random.IntN(7) {
		case 0:
			changes = append(changes, publishing(churn, value))
		case 1:
			changes = append(changes, deleting(churn), deleting(fmt.Sprint("brief", n-random.IntN(20))))
		case 2:
			changes = append(changes, catalog.Change{Key: centreKey(churn), Content: value, Gray: &catalog.Rule{Percent: 1 + random.IntN(100)}})
		case 3:
			changes = append(changes, catalog.Change{Key: centreKey(churn), Action: catalog.Delete, GrayName: "percent"})
		case 4:
			changes = append(changes, publishing(fmt.Sprint("brief", n), value))
		default:
			if c.tryWrite(append(changes, publishing(value, value))...) == nil {
				s.mu.Lock()
				s.acknowledged[value] = time.Now()
				s.mu.Unlock()
			}
			continue
		}
		if random.IntN(25) == 0 { // a copy in parts
			changes = append(changes, publishing("large", value+strings.Repeat("x", 300<<10)))
		}
		_ = c.tryWrite(changes...)
	}
}

// read checks what the clients of all servers of a site get.
func (s *twoSites) read(ctx context.Context, c *centre) {
	for ; ctx.Err() == nil; time.Sleep(300 * time.Millisecond) {
		for _, server := range c.running() {
			if answer, err := server.configs.Read(ctx, centreKey("stable"), &catalog.Client{}); err == nil && answer.Version == nil {
				s.broken.reportf("%s answers that an existing key is not found", c.name)
			}
			pair := map[string]string{}
			for _, config := range server.configs.ChangesSince(0).Configs {
				if config.Current != nil {
					pair[config.Key.DataID] = config.Current.Content
				}
			}
			if pair["left"] != pair["right"] {
				s.broken.reportf("%s has half of a change: %s and %s", c.name, pair["left"], pair["right"])
			}
			for _, service := range []string{"of-east", "of-west", "of-both"} {
				lookUp(server, service)
			}
		}
	}
}

// settle stops the changes, and waits until the sites agree and serve each other's instances.
func (s *twoSites) settle() {
	s.co.t.Helper()
	s.busy.Store(false)
	s.east.register("of-east", "10.0.0.1", 1)
	s.east.register("of-both", "10.0.0.2", 1)
	s.west.register("of-west", "10.1.0.1", 1)
	s.west.register("of-both", "10.1.0.2", 1)
	time.Sleep(3 * time.Second) // for the last change
	instances := map[*centre][]string{
		s.east: {"10.0.0.1 of east", "10.1.0.1 from west", "10.0.0.2 of east"},
		s.west: {"10.0.0.1 from east", "10.1.0.1 of west", "10.1.0.2 of west"},
	}
	s.co.await(func() error {
		want := contents(s.east.any())
		for _, c := range s.co.centres {
			for _, server := range c.running() {
				if got := contents(server); got != want {
					return fmt.Errorf("the sites do not agree:\n%s\n%s", want, got)
				}
				got := slices.Concat(lookUp(server, "of-east"), lookUp(server, "of-west"), lookUp(server, "of-both"))
				if !slices.Equal(got, instances[c]) {
					return fmt.Errorf("%s lists %q, want %q", c.name, got, instances[c])
				}
			}
		}
		return nil
	})
	s.east.awaitProblems()
	s.west.awaitProblems()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, at := range s.acknowledged {
		if !s.east.hasVersion(key, key) && !s.west.hasVersion(key, key) {
			s.co.t.Errorf("BROKEN: no site has %s, which was acknowledged at %s", key, at.Format("04:05.000"))
		}
	}
	clear(s.acknowledged)
}
