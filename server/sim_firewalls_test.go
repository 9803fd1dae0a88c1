package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// The tests in this file play fixed sequences of a firewall with a second fault, and of harmless faults that look alike.

// firewall blocks connections until restore is called.
type firewall func(*peertest.Network, peertest.Match) (restore func())

func simFirewalls() map[string]firewall {
	return map[string]firewall{"drop": (*peertest.Network).Drop, "reject": (*peertest.Network).Reject}
}

// withProviders runs a test in virtual time with a cluster of the given size. machines begins with the leader. providers has one
// for each of them, which registers there once its steps run.
func withProviders(t *testing.T, size int, test func(w *world, machines []*simMachine, providers []*simProvider)) {
	if testing.Short() {
		t.Skip("simulates a cluster for more than a minute")
	}
	peertest.InVirtualTime(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(context.Background())
		w := prepareWorld(ctx, t, make([]time.Duration, size)...)
		defer w.clients.Wait()
		defer cancel()
		w.skipsProblems = true
		l := newListWorkload(w)
		w.invariants = l.record.start()
		formTogether(w)
		w.awaitReady()
		w.pass(10 * time.Second)
		first := w.leader().number
		machines := slices.Concat(w.machines[first:], w.machines[:first])
		var providers []*simProvider
		for _, s := range machines {
			providers = append(providers, l.addProvider(fmt.Sprint("service-", s.number), overGRPC, simGo, s))
		}
		test(w, machines, providers)
	})
}

func (w *world) startProviders(providers []*simProvider) {
	for _, p := range providers {
		w.spawn(p.step)
	}
}

// lacksAny reports whether the member of the machine does not list one of the providers as healthy.
func (s *simMachine) lacksAny(providers []*simProvider) bool {
	return slices.ContainsFunc(providers, func(p *simProvider) bool {
		view, _ := s.run.Load().components.core.View(p.key) // no service is disabled
		return view == nil || !slices.ContainsFunc(view.Instances, func(i *registry.Instance) bool { return i.Healthy })
	})
}

// The leader lacks a majority of reports here, so it keeps handing over.
func TestBlockedFollowersAreFoundDespiteElections(t *testing.T) {
	for name, tt := range map[string]struct{ size, blocked, stopped int }{
		"the other follower is down": {size: 3, blocked: 1, stopped: 1},
		"both followers":             {size: 3, blocked: 2},
		"two leaders can take turns": {size: 5, blocked: 2, stopped: 1},
	} {
		for kind, block := range simFirewalls() {
			t.Run(name+", "+kind, func(t *testing.T) {
				withProviders(t, tt.size, func(w *world, machines []*simMachine, providers []*simProvider) {
					leader, blocked, providers := machines[0], machines[1:1+tt.blocked], providers[1:1+tt.blocked]
					for _, s := range machines[tt.size-tt.stopped:] {
						s.stop()
					}
					restore := block(w.net, func(from, to string) bool {
						return slices.ContainsFunc(blocked, func(s *simMachine) bool { return s.dialsOut(from, to) })
					})
					w.startProviders(providers)
					w.pass(22 * time.Second) // the manual's 15 s, two elections, and the move
					for range 30 {
						w.second()
						if leader.lacksAny(providers) {
							w.t.Fatalf("%s the leader lacks a provider that has started at a blocked member", simTime())
						}
						for _, s := range blocked {
							s.wantOneWay()
						}
					}
					restore()
					w.await("the members are current again", func() bool {
						return !slices.ContainsFunc(blocked, func(s *simMachine) bool { return !s.run.Load().components.node.IsCurrent() })
					})
				})
			})
		}
	}
}

// wantOneWay checks that the member of the machine tells load balancers and operators that it cannot dial out.
func (s *simMachine) wantOneWay() {
	run := s.run.Load()
	if answer := run.get("/readyz"); !strings.HasPrefix(answer, "503") {
		s.world.t.Fatalf("%s machine %d passes /readyz: %s", simTime(), s.number, answer)
	}
	var kinds []string
	for _, m := range run.components.node.Known().Members {
		for _, p := range m.Problems {
			if m.Self {
				kinds = append(kinds, p.Kind)
			}
		}
	}
	if !slices.Contains(kinds, "link") {
		s.world.t.Fatalf("%s machine %d has the problems %v, want link", simTime(), s.number, kinds)
	}
}

// isDialed matches the connections that other members open to the member of the machine.
func (s *simMachine) isDialed(from, to string) bool { return to == s.address() && from != to }

func TestBlockedMemberOfABusyClusterMovesItsClients(t *testing.T) {
	for name, tt := range map[string]struct {
		victim int
		blocks func(s *simMachine, from, to string) bool
	}{
		"a follower's port":          {1, (*simMachine).isDialed},
		"the leader's port":          {0, (*simMachine).isDialed},
		"a follower cannot dial out": {1, (*simMachine).dialsOut},
	} {
		for kind, block := range simFirewalls() {
			t.Run(name+", "+kind, func(t *testing.T) {
				withProviders(t, 3, func(w *world, machines []*simMachine, providers []*simProvider) {
					w.startProviders(providers)
					w.shortOfCPU.Store(true)
					w.pass(10 * time.Second)
					defer block(w.net, func(from, to string) bool { return tt.blocks(machines[tt.victim], from, to) })()
					for range 60 {
						w.second()
						if machines[2].lacksAny(providers) {
							w.t.Fatalf("%s a member outside the firewall has lost a running provider", simTime())
						}
					}
					if got := w.redirects.Load(); got != 1 {
						w.t.Errorf("%d clients were redirected, want only that of the blocked member", got)
					}
				})
			})
		}
	}
}

// stutter stalls connections for a time in each period, like a process that gets no processor time meanwhile.
func (w *world) stutter(stall, period time.Duration, match peertest.Match) {
	w.spawn(func() time.Duration {
		defer w.net.Stall(match)()
		time.Sleep(stall)
		return period - stall
	})
}

func TestBusyClusterWithoutAFirewallKeepsItsClients(t *testing.T) {
	everywhere := func(from, to string) bool { return from != to && strings.HasSuffix(to, ":1") }
	for name, tt := range map[string]struct {
		begin func(w *world, machines []*simMachine)
		// maxTerms limits the rise of the Raft term in a minute. Each stall, handover or outage may cause an election, and votes can split.
		maxTerms uint64
	}{
		"throttled members": {begin: func(w *world, _ []*simMachine) { w.stutter(90*time.Millisecond, 120*time.Millisecond, everywhere) }},
		"stalls of seconds": {maxTerms: 24, begin: func(w *world, _ []*simMachine) { w.stutter(3*time.Second, 5*time.Second, everywhere) }},
		"a follower that stays behind": {begin: func(w *world, machines []*simMachine) {
			w.t.Cleanup(w.net.Throttle(simSlowRate, machines[1].withOtherMembers()))
			w.writeBulk(30, time.Hour)
		}},
		"a follower that stalls": {begin: func(w *world, machines []*simMachine) {
			w.stutter(8*time.Second, 9*time.Second, machines[1].withOtherMembers())
		}},
		"late reports while a follower is down": {maxTerms: 24, begin: func(w *world, machines []*simMachine) {
			machines[2].stop()
			w.stutter(40*time.Second, 45*time.Second, machines[1].dialsOut)
		}},
		"a leader that keeps crashing": {maxTerms: 12, begin: func(w *world, machines []*simMachine) {
			machines[2].stop()
			for n := range 4 {
				w.after(time.Duration(n*14)*time.Second, func() { w.after(time.Duration(2*n+2)*time.Second, machines[0].crash()) })
			}
		}},
		"a leader that keeps pausing": {maxTerms: 12, begin: func(w *world, machines []*simMachine) {
			machines[2].stop()
			for n := range 5 {
				w.after(time.Duration(n*10)*time.Second, func() { w.after(time.Duration(n+2)*time.Second, pause(w, machines[0], nil)) })
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withProviders(t, 3, func(w *world, machines []*simMachine, providers []*simProvider) {
				w.startProviders(providers[1:2])
				w.shortOfCPU.Store(true)
				w.pass(10 * time.Second)
				log := machines[1].run.Load().components.log
				before := log.Stats().Term
				tt.begin(w, machines)
				for range 60 {
					w.second()
					if log.IsOneWay() {
						w.t.Fatalf("%s the follower blames a firewall", simTime())
					}
				}
				redirects, terms := w.redirects.Load(), log.Stats().Term-before
				w.logf("%d redirects and %d terms", redirects, terms)
				if redirects > 0 || terms > tt.maxTerms {
					w.t.Errorf("got %d redirects and %d terms, want none and at most %d", redirects, terms, tt.maxTerms)
				}
			})
		})
	}
}
