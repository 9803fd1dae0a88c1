package server_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// TestEndsOfRandomFleets rolls contents out to several applications at one or two sites. A content that has ended a client
// must not be promoted, because no control ends. A harmless one must be, also through deployments with drains, autoscaling
// and single reconnections. The name of a run is its seed.
func TestEndsOfRandomFleets(t *testing.T) {
	seeds := seedtest.Count(24)
	if testing.Short() {
		seeds = 2
	}
	for seed := range uint64(seeds) {
		for name, check := range map[string]func(*fleet){"switch": (*fleet).harmAtSwitch, "start": (*fleet).harmAtStart, "harmless": (*fleet).ordinaryDay} {
			random := rand.New(rand.NewPCG(seed, uint64(len(name))))
			column := circumstance{route: oneOf[route](random, direct, behindProxy), isCluster: random.IntN(4) == 0}
			c := &cell{column: column, kind: programKind{javaModel(), 1}, serverRollsOut: seed%2 == 0}
			c.row.check = func(c *cell) {
				f := &fleet{primary: c, random: random, hold: randomTime(random, 20*time.Second, time.Minute).Round(time.Second)}
				f.install(c)
				if random.IntN(2) == 0 {
					check(f)
					return
				}
				c.withFollower(false, func(west *cell) {
					f.install(west)
					check(f)
				})
			}
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) { peertest.InVirtualTime(t, c.run) })
		}
	}
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// fleet has the programs of one run.
type fleet struct {
	primary *cell
	random  *rand.Rand
	hold    time.Duration
	// apps has the programs of each application at each site. hosts counts the hosts of all.
	apps  [][]*modelProgram
	hosts int
}

// install adds up to three applications to a site. No content harms them yet.
func (f *fleet) install(site *cell) {
	for n := range 1 + f.random.IntN(3) {
		var app []*modelProgram
		for range oneOf(f.random, 1, 2, 3, 6, 12) {
			app = append(app, f.newProgram(site, fmt.Sprint("app-", n)))
		}
		f.apps = append(f.apps, app)
	}
}

func (f *fleet) newProgram(site *cell, name string) *modelProgram {
	f.hosts++
	p := site.newProvider(f.hosts)
	p.provideOnly(name)
	p.survives, p.firstMember = forever, f.hosts
	return p
}

func (f *fleet) start() {
	for _, p := range slices.Concat(f.apps...) {
		p.start(forever)
	}
	time.Sleep(10 * time.Second)
}

func (f *fleet) rollOut(content string) endsResult {
	return f.primary.outcomeOf(oneOf(f.random, "10,50", "25", "50", "90"), f.hold, content)
}

// wantNoPromotionAfterCrash allows for the moment between the last look at the clients and the promotion.
func (f *fleet) wantNoPromotionAfterCrash(got endsResult, frail []*modelProgram) {
	for _, p := range frail {
		if at := p.firstCrash.Load(); got.state == opsv1.RolloutPromoted && at != 0 && at < got.ended-2000 {
			f.primary.t.Errorf("the content was promoted %d ms after it had ended %s", got.ended-at, p.addresses.own)
		}
	}
}

// crashLoop returns how long a harmed process runs, and when it is restarted: never, at once, within a hold, or later.
func (f *fleet) crashLoop() (survives, restartAfter time.Duration) {
	within, later := randomTime(f.random, time.Second, f.hold), randomTime(f.random, f.hold, 6*f.hold)
	survives = oneOf(f.random, 10*time.Millisecond, randomTime(f.random, time.Second, f.hold), f.hold-100*time.Millisecond)
	return survives, oneOf(f.random, 0, 200*time.Millisecond, within, later)
}

// harmAtSwitch lets the content kill some processes of one application, whenever they have got it.
func (f *fleet) harmAtSwitch() {
	app := oneOf(f.random, f.apps...)
	frail := app[:1+f.random.IntN(len(app))]
	survives, restartAfter := f.crashLoop()
	for _, p := range frail {
		p.survives, p.restartAfter = survives, restartAfter
	}
	f.start()
	got := f.rollOut(deadlyContent)
	f.wantNoPromotionAfterCrash(got, frail)
	if got.state == opsv1.RolloutPromoted && len(frail) == len(app) {
		f.primary.t.Errorf("the content was promoted, although it kills all %d processes of %s", len(app), app[0].name)
	}
}

// harmAtStart lets the content kill only the processes that start during the rollout. Some of them do not get as far as listening.
func (f *fleet) harmAtStart() {
	f.start()
	model := oneOf(f.random, f.apps...)[0]
	listens := f.random.IntN(2) == 0
	survives, restartAfter := f.crashLoop()
	var frail []*modelProgram
	for range 1 + f.random.IntN(6) {
		p := f.newProgram(model.cell, model.name)
		p.survives, p.restartAfter = survives, restartAfter
		if !listens {
			p.jobs = []connectionJob{p.reading()}
		}
		frail = append(frail, p)
		p.cell.after(randomTime(f.random, time.Second, f.hold), func() { p.start(forever) })
	}
	f.wantNoPromotionAfterCrash(f.rollOut(deadlyContent), frail)
}

// ordinaryDay has its reconnections in the first two holds, so they cannot fill four.
func (f *fleet) ordinaryDay() {
	f.start()
	var events sync.WaitGroup
	defer events.Wait()
	soon := func(event func()) {
		delay := randomTime(f.random, 0, 2*f.hold)
		events.Go(func() {
			time.Sleep(delay)
			event()
		})
	}
	for _, app := range f.apps {
		site := app[0].cell
		for _, p := range app {
			if f.random.IntN(4) == 0 {
				soon(p.drop)
			}
		}
		if len(app) > 1 && f.random.IntN(2) == 0 {
			soon(func() {
				for _, p := range app {
					site.deploy(p, forever)
				}
			})
		}
		for range f.random.IntN(3) {
			p, stays := f.newProgram(site, app[0].name), randomTime(f.random, 5*time.Second, 2*f.hold)
			soon(func() {
				p.start(forever)
				time.Sleep(stays)
				site.command("drain", "--wait", "0s", p.address())
				p.terminate()
			})
		}
	}
	if got := f.rollOut(harmlessContent); got.state != opsv1.RolloutPromoted {
		f.primary.t.Errorf("the rollout is %s (%s), want a promotion", got.state, got.text)
	}
}
