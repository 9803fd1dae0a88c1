package detect

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

var randomScenarios = flag.Int("random", 8, "number of random scenarios")

// TestRandomScenarios checks two promises in each second of random scenarios: every outage is reported in time, and
// no problem says something untrue. A failure prints the scenario.
func TestRandomScenarios(t *testing.T) {
	for seed := range uint64(seedtest.Count(*randomScenarios)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 2))
			simulate(t, pick(random, 1, 1, 1, 3), func(r *rig) {
				w := &witness{scenario: &scenario{rig: r}, random: random, kind: pick(random, spring, oldSpring, overHTTP, dubboInterfaces, dubboBoth, springDubbo)}
				r.afterSecond = w.look
				w.callerKind = w.kind
				if w.service() == serviceNamed("orders") {
					w.callerKind = pick(random, w.kind, plainClient, poller)
				}
				w.do("publish orders.yaml")
				w.add(pick(random, 1, 2, 4))
				w.do("wait %s", pick(random, "5s", "2m", "11m"))
				for range 14 {
					w.step()
					w.do("wait %s", pick(random, "1s", "3s", "20s", "50s", "70s", "3m", "6m"))
				}
				w.mend()
			})
		})
	}
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// witness takes random steps with the application orders and its caller web, and knows what has really happened.
type witness struct {
	*scenario
	random *rand.Rand
	// The kinds of the processes of orders and web.
	kind, callerKind string

	started, lost int // processes of orders
	publishedAt   time.Time
	// isDeploying is true during a deployment that replaces every process, and that began without a problem.
	isDeploying bool
	stoppedAt   time.Time // of the last step that is no loss
	isMarked    bool
	// steadyAt is when clients have had their time to return after the last fault of a member.
	steadyAt time.Time

	up int // available instances
	// The last moments at which the list was served, was empty, had a caller, had none, and was served or not needed.
	servedAt, emptyAt, calledAt, uncalledAt, harmlessAt time.Time
	isCrash                                             bool // the list was needed when it lost its last instance
	emptyTime                                           time.Duration
	open                                                string // the ID of the problem at the last look
}

func (w *witness) do(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
	w.run(len(w.lines)-1, len(w.lines))
}

func (w *witness) alive(app string) int {
	return len(slices.DeleteFunc(slices.Clone(w.running), func(p *process) bool { return p.ended || p.app != app }))
}

// service returns the service of orders that web calls.
func (w *witness) service() registry.ServiceKey {
	if w.kind == dubboInterfaces || w.kind == dubboBoth {
		return serviceNamed(interfacesOf("providers:", "orders")[0])
	}
	return serviceNamed("orders")
}

func (w *witness) add(count int) {
	w.started += count
	w.do("start %d orders as=%s config=orders.yaml", count, w.kind)
}

// deploy replaces the processes one by one. Each new one starts first.
func (w *witness) deploy() {
	w.do("wait 11m")
	w.isDeploying = len(w.problems()) == 0 && w.up == w.alive("orders")
	end := pick(w.random, "stop", "kill")
	for range w.alive("orders") {
		w.add(1)
		w.do("wait %s", pick(w.random, "2s", "40s"))
		w.end(end, 1)
	}
	w.do("wait 70s")
	w.isDeploying = false
}

// end takes some of the oldest processes away.
func (w *witness) end(verb string, count int) {
	if verb == "kill" || verb == "hang" {
		w.lost += count
	} else {
		w.stoppedAt = time.Now()
	}
	w.do("%s %d orders", verb, count)
}

// poison publishes a version with which all processes crash. If that is a problem, it must name the version.
func (w *witness) poison() {
	isWhole := w.up == w.alive("orders") && time.Now().After(w.steadyAt)
	w.publishedAt = time.Now()
	w.do("publish orders.yaml")
	w.do("wait %s", pick(w.random, "1s", "50s"))
	w.end("kill", w.alive("orders"))
	w.do("wait 40s")
	problems := w.problems()
	isNamed := slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Kind == opsv1.KindHarmfulVersion })
	w.expect(isNamed || len(problems) == 0 || !isWhole, "all processes have crashed with a version")
}

func (w *witness) step() {
	providers := w.alive("orders")
	verb := pick(w.random, "start", "start", "start", "stop", "stop", "kill", "kill", "hang", "disable", "enable", "call", "call", "leave",
		"mark", "member", "publish", "poison", "deploy")
	switch {
	case verb == "call":
		w.do("start 1 web calls=orders as=%s", w.callerKind)
	case verb == "publish":
		w.publishedAt = time.Now()
		w.do("publish orders.yaml")
	case verb == "leave" && w.alive("web") > 0:
		w.do("%s web", pick(w.random, "stop", "kill"))
	case verb == "mark":
		w.do("%s orders", map[bool]string{false: "mark", true: "unmark"}[w.isMarked])
		w.isMarked = !w.isMarked
		w.harmlessAt = time.Now() // the times of the mark and of callers do not add up
	case verb == "member" && len(w.members) > 1:
		member := w.random.IntN(len(w.members))
		w.steadyAt = time.Now().Add(time.Hour)
		w.do("member %d %s", member, pick(w.random, "dies", "stops"))
		w.do("wait %s", pick(w.random, "2s", "40s"))
		w.do("member %d %s", member, pick(w.random, "returns", "returns-empty"))
		w.steadyAt = time.Now().Add(time.Minute)
	case verb == "leave" || verb == "member":
	case verb == "start" || providers == 0:
		w.add(pick(w.random, 1, 1, 3))
	case verb == "poison":
		w.poison()
	case verb == "deploy":
		w.deploy()
	default:
		w.end(verb, pick(w.random, providers, 1+w.random.IntN(providers)))
	}
}

// mend replaces everything that was lost. No problem may stay.
func (w *witness) mend() {
	w.do("wait 40s")
	w.add(w.started)
	w.do("wait 11m10s")
	w.expect(len(w.problems()) == 0, "all processes are replaced")
}

// problems returns those of orders.
func (w *witness) problems() []problem.Problem {
	return slices.DeleteFunc(w.rig.up()[0].problems(), func(p problem.Problem) bool { return p.Application != "orders" })
}

func (w *witness) expect(isTrue bool, format string, args ...any) {
	if !isTrue {
		w.t.Fatalf("after %v, %s; the list has %q\n%s", time.Since(w.began), fmt.Sprintf(format, args...), w.shown(w.rig.up()[0]), strings.Join(w.lines, "\n"))
	}
}

// look notes the state of the list, and compares the problems with it.
func (w *witness) look() {
	key := w.service()
	m := w.rig.up()[0]
	w.noteState(m.store.View(key))
	if w.servedAt.IsZero() || time.Now().Before(w.steadyAt) {
		w.open = ""
		return
	}
	problems := w.problems()
	w.checkReported(problems)
	for i := range problems {
		w.checkTrue(&problems[i])
	}
	list := m.monitor.List()
	if p := list.OfService(key); p != nil {
		w.open = p.ID()
	} else if w.open != "" {
		reason := list.Ends[w.open].Reason
		w.expect(reason != "" && (reason != problem.Recovered || time.Since(w.servedAt) < 3*time.Second), "the problem ends as %q", reason)
		w.open = ""
	}
}

func (w *witness) noteState(view *registry.View) {
	now := time.Now()
	wasUp := w.up > 0
	w.up = 0
	if view != nil {
		w.up = len(slices.DeleteFunc(slices.Clone(view.Instances), func(i *registry.Instance) bool { return !i.IsAvailable() }))
	}
	isCalled := w.alive("web") > 0
	if isCalled {
		w.calledAt = now
	} else {
		w.uncalledAt = now
	}
	if w.up > 0 || !isCalled && !w.isMarked {
		w.harmlessAt = now
	}
	if w.up > 0 {
		w.servedAt = now
		w.isCrash = false
		return
	}
	if wasUp {
		w.isCrash = now.Sub(w.stoppedAt) > 3*time.Second && (isCalled || w.isMarked)
	}
	w.emptyTime += now.Sub(slices.MaxFunc([]time.Time{w.emptyAt, w.servedAt, now.Add(-time.Second)}, time.Time.Compare))
	w.emptyAt = now
}

// checkReported checks rows 1 and 2 of the table in docs/problems.md.
func (w *witness) checkReported(problems []problem.Problem) {
	var isDown, isCritical bool
	for _, p := range problems {
		if p.Kind == opsv1.KindServiceDown && !p.Recovering {
			isDown = true
			isCritical = isCritical || p.Severity == problem.Critical
		}
	}
	suffered := time.Since(w.harmlessAt)
	w.expect(isCritical || !w.isCrash || suffered <= 2*time.Second || w.harmlessAt.After(w.servedAt), "a needed list has lost its last instance")
	w.expect(isDown || suffered <= 65*time.Second, "callers have had no instance for %v", suffered)
	w.expect(isCritical || suffered <= 305*time.Second, "callers have had no instance for %v", suffered)
}

// checkTrue checks what a problem says.
func (w *witness) checkTrue(p *problem.Problem) {
	says := func(part string) bool { return !p.Recovering && strings.Contains(p.Summary.EN, part) }
	const lag = 3 * time.Second
	w.expect(!w.isDeploying, "a deployment is a problem")
	w.expect(p.Kind != opsv1.KindHarmfulVersion || !w.publishedAt.IsZero(), "nothing was published")
	w.expect(w.lost > 0 || w.emptyTime > time.Minute-5*lag, "a problem after stops of %v", w.emptyTime)
	w.expect(w.lost > 0 || w.emptyTime > 5*time.Minute-5*lag || p.Severity != problem.Critical || !w.publishedAt.IsZero(), "critical after stops of %v", w.emptyTime)
	w.expect(p.DownTime <= w.emptyTime+5*lag, "the list was empty for %v", w.emptyTime)
	w.expect(!says("is down") || time.Since(w.emptyAt) < lag, "the list is served")
	w.expect(!says("is degraded") || time.Since(w.servedAt) < lag, "the list is empty")
	w.expect(!says("no longer provide"), "no interface was dropped")
	w.expect(!says("no callers at present") || time.Since(w.uncalledAt) < 3*lag || time.Since(w.servedAt) < lag, "the list has a caller")
	w.expect(!says("still has callers") && !says("callers get") || time.Since(w.calledAt) < 5*time.Minute+lag, "the list has no caller")
}
