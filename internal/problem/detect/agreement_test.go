package detect

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/test/seedtest"
)

// Applications and their callers come and go while members die, lose their disks and are cut off for longer than
// facts are kept.
func TestMembersAgreeAfterAMinuteOfContact(t *testing.T) {
	seeds := 40
	if testing.Short() {
		seeds = 6
	}
	for seed := range uint64(seedtest.Count(seeds)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			simulate(t, 3, func(r *rig) {
				random := rand.New(rand.NewPCG(seed, 1))
				for range 4 {
					suffer(r, random)
					r.pass(time.Minute)
					r.wantAgreement()
				}
			})
		})
	}
}

// suffer gives one member a fault, changes applications meanwhile, and ends the fault.
func suffer(r *rig, random *rand.Rand) {
	m := r.members[random.IntN(len(r.members))]
	isCut := random.IntN(3) > 0
	r.locked(func() { m.isCut = isCut })
	if !isCut {
		m.kill()
	}
	for range 10 {
		changeApplications(r, random)
		r.pass(time.Duration(1+random.IntN(25)) * time.Second)
	}
	r.locked(func() { m.isCut = false })
	if !isCut {
		if random.IntN(2) == 0 {
			m.saved = nil
		}
		m.start()
	}
}

func changeApplications(r *rig, random *rand.Rand) {
	name := func() string { return string(rune('a' + random.IntN(4))) }
	app := name()
	running := slices.DeleteFunc(slices.Clone(r.running), func(p *process) bool { return p.ended || p.app != app })
	switch {
	case len(running) == 0:
		r.start(1+random.IntN(2), app, map[string]string{"calls": name()})
	case random.IntN(3) == 0:
		r.stop(running)
	default:
		for _, p := range running {
			p.kill()
		}
	}
}

// wantAgreement checks that all members list the same problems. A problem that is due in this very second gets
// the time that facts need to travel.
func (r *rig) wantAgreement() {
	r.t.Helper()
	var lists []string
	for range 4 {
		lists = nil
		for _, m := range r.members {
			var states []string
			for _, p := range m.problems() {
				states = append(states, fmt.Sprint(p.ID(), " ", p.Severity, " ", p.Recovering))
			}
			slices.Sort(states)
			lists = append(lists, fmt.Sprint(states))
		}
		if len(slices.Compact(slices.Clone(lists))) == 1 {
			return
		}
		r.pass(time.Second)
	}
	r.t.Fatalf("after %v, the members list %q", time.Since(r.began), lists)
}

// Each member counts the minute after a stop on its own rounds.
func TestMembersShowOneBeginning(t *testing.T) {
	simulate(t, 3, func(r *rig) {
		orders := r.start(1, "orders", nil)
		r.start(1, "gateway", map[string]string{"calls": "orders"})
		r.pass(time.Minute)
		r.stop(orders)
		r.pass(90 * time.Second)
		want := r.members[0].problems()[0].Since
		for _, m := range r.members {
			if got := m.problems()[0].Since; !got.Equal(want) {
				t.Errorf("%s has %v, want %v", m.name, got, want)
			}
		}
	})
}

// A member may hear late of what another reports, and may start long after a problem that all find has begun.
func TestLateMembersShowTheSameBeginning(t *testing.T) {
	login := problem.Problem{Kind: opsv1.KindLogin, Subject: "clients", Local: true}
	filter := problem.Problem{Kind: opsv1.KindNotifyFailing, Subject: "chat (filter)"}
	limit := problem.Problem{Kind: opsv1.KindConfigLimit, Subject: "count"}
	simulate(t, 3, func(r *rig) {
		owner, restarted, cut := r.members[0], r.members[1], r.members[2]
		report := func(m *member, problems ...problem.Problem) { r.locked(func() { m.own = problems }) }
		wantBeginning := func(want time.Time, count int) {
			t.Helper()
			r.pass(5 * time.Second)
			for _, m := range r.members {
				problems := m.problems()
				differs := func(p problem.Problem) bool { return !p.Since.Equal(want) }
				if len(problems) != count || slices.ContainsFunc(problems, differs) {
					t.Fatalf("%s lists %+v, want %d problems since %v", m.name, problems, count, want)
				}
			}
		}
		nextRound := func() time.Time { return time.Now().Add(roundTime) }

		restarted.kill()
		r.locked(func() { cut.isCut = true })
		r.pass(time.Second)
		began := nextRound()
		report(owner, login, filter, limit)
		r.pass(time.Minute)
		report(restarted, limit)
		report(cut, limit)
		restarted.start()
		r.locked(func() { cut.isCut = false })
		wantBeginning(began, 3)

		// The problem ends and opens again, while one member still lists the first.
		report(restarted)
		report(cut)
		report(owner, login)
		wantBeginning(began, 1)
		r.locked(func() { cut.isCut = true })
		report(owner)
		r.pass(time.Minute)
		began = nextRound()
		report(owner, login)
		r.pass(time.Minute)
		r.locked(func() { cut.isCut = false })
		wantBeginning(began, 1)
	})
}
