package main

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// A small fleet starts and is redeployed, and every process ends with exactly the right lists.
func TestSmallFleet(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it puts a server under load")
	}
	t.Parallel()
	for name, gzip := range map[string]bool{"gzip": true, "plain": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(options{
				servers: []netip.AddrPort{netip.MustParseAddrPort(servertest.New(t).Addr())},
				gzip:    gzip, scale: 0.004, hotSize: 10, rounds: 1, kills: 2, seed: 1,
				startTime: time.Second, patience: 2 * time.Minute,
			})
			if err := f.prepare(t.Context()); err != nil {
				t.Fatal(err)
			}
			defer func() {
				for _, p := range f.running {
					if p != nil {
						p.stop()
						<-p.ended
					}
				}
			}()
			for _, p := range []phase{{"start", f.start}, {"redeploy", f.redeploy}, {"publish", f.publishCommon}} {
				if p.run() == never {
					f.stats().printErrors(p.name)
					f.printIncomplete(p.name)
					t.Fatalf("%s: %d processes stayed incomplete", p.name, f.incomplete(len(f.running)))
				}
			}
			s := f.stats()
			// A client that reconnects loses its instances. On a starved machine its own health checks time out.
			if n := s.falseRemovals.Load(); n > 0 && s.reconnects.Load() == 0 {
				t.Errorf("%d lists lacked a running instance", n)
			}
			if f.survive("true") == never || len(f.listsWithKilled()) > 0 || s.killed.Load() != 2 || s.departures.count() == 0 {
				t.Errorf("%d killed providers have left %d lists, and are still in %d", s.killed.Load(), s.departures.count(), len(f.listsWithKilled()))
			}
			if wire, lists := s.bytes.Load(), s.listBytes.Load(); gzip != (wire < lists/2) {
				t.Errorf("%d bytes were sent for %d bytes of lists", wire, lists)
			}
		})
	}
}

// A connection that was given up may deliver a list after its successor has delivered a newer one.
func TestOlderListIsIgnored(t *testing.T) {
	f := newFleet(options{servers: make([]netip.AddrPort, 1), scale: 0.004})
	first, second := f.newProcess(&role{}), f.newProcess(&role{})
	s := &subscription{process: first, service: &service{name: "orders"}}
	s.service.change(second, true)
	s.receive([]byte(`{"hosts":["~1"],"lastRefTime":7}`))
	const want = "its list of orders with lastRefTime 7: missing [127.64.0.3], surplus [127.64.0.2], unhealthy false"
	if got := s.difference().Error(); s.complete() || got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	s.receive([]byte(`{"hosts":["~2"],"lastRefTime":9}`))
	s.receive([]byte(`{"hosts":[],"lastRefTime":8}`))
	if !s.complete() {
		t.Error(s.difference())
	}
}

// A list is right with a killed provider, also if that is unhealthy. The time until it leaves is measured apart.
func TestKilledProviderIsNoWrongList(t *testing.T) {
	f := newFleet(options{servers: make([]netip.AddrPort, 1), scale: 0.004})
	orders := &service{name: "orders"}
	running := f.newProcess(&role{})
	killed := f.newProcess(&role{})
	f.lastID = healthSample - 1
	f.running[0] = f.newProcess(&role{subscribes: []*service{orders}})
	s := f.running[0].subscriptions[orders.name]
	orders.change(running, true)
	orders.change(killed, true)
	s.receive([]byte(`{"hosts":["~1","~2"]}`))
	killed.leaving.Store(true)
	f.noteKilled(killed, []*service{orders})
	if !s.complete() || len(f.listsWithKilled()) != 1 {
		t.Errorf("after the kill, %d lists have the provider: %v", len(f.listsWithKilled()), s.difference())
	}
	for _, tt := range []struct {
		hosts    string
		complete bool
		stale    int
	}{
		{`{"healthy":true,"pod":"~1"},{"healthy":false,"pod":"~2"}`, true, 1},
		{`{"healthy":false,"pod":"~2"},{"healthy":true,"pod":"~1"}`, true, 1},
		{`{"healthy":false,"pod":"~2"},{"healthy":false,"pod":"~1"}`, false, 1},
		{`{"healthy":true,"pod":"~1"}`, true, 0},
	} {
		list := []byte(`"hosts":[` + tt.hosts + `],"lastRefTime":1,"checksum":"` + strings.Repeat("0", 32) + `"}`)
		for _, body := range [][]byte{list, condense(list)} {
			s.receive(body)
			if s.complete() != tt.complete || len(f.listsWithKilled()) != tt.stale {
				t.Errorf("%s: complete %t, and %d lists have the provider; want %t and %d", body, s.complete(), len(f.listsWithKilled()), tt.complete, tt.stale)
			}
		}
	}
	if got := f.stats(); got.departures.count() != 1 || got.falseRemovals.Load() != 0 {
		t.Errorf("got %d departures and %d false removals, want 1 and 0", got.departures.count(), got.falseRemovals.Load())
	}
}

// A running provider must not be unhealthy or missing for a moment, unless the phase has stalled it. A killed one must leave.
func TestWrongListsAreJudged(t *testing.T) {
	const healthy, unhealthy = `{"healthy":true,"pod":"~1"}`, `{"healthy":false,"pod":"~1"}`
	for name, tt := range map[string]struct {
		lists           []string
		stalled, killed bool
		want            listtest.Guarantee
	}{
		"right":              {lists: []string{"", healthy}},
		"unhealthy":          {lists: []string{unhealthy, healthy}, want: listtest.MoveMakesNoGap},
		"missing":            {lists: []string{healthy, "", healthy}, want: listtest.MoveMakesNoGap},
		"stalled":            {lists: []string{unhealthy, "", healthy}, stalled: true},
		"killed":             {lists: []string{healthy, unhealthy, ""}, killed: true},
		"killed, but listed": {lists: []string{healthy}, killed: true, want: listtest.StoppedLeave},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(options{servers: make([]netip.AddrPort, 1), scale: 0.004})
			orders := &service{name: "orders"}
			provider := f.newProcess(&role{})
			provider.excused.Store(tt.stalled)
			orders.change(provider, true)
			if tt.killed {
				provider.leaving.Store(true)
				f.noteKilled(provider, []*service{orders})
			}
			f.lastID = healthSample - 1
			f.running[0] = f.newProcess(&role{subscribes: []*service{orders}})
			for _, hosts := range tt.lists {
				f.running[0].subscriptions[orders.name].receive([]byte(`{"hosts":[` + hosts + `]}`))
			}
			f.awaitDepartures()
			var got listtest.Guarantee
			for _, finding := range f.record.Findings() {
				got += finding.Guarantee
			}
			if got != tt.want {
				t.Errorf("%s: got the findings %q, want %q", name, got, tt.want)
			}
		})
	}
}
