//go:build unix

package compat

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// pushWithin limits the time from a change until an SDK with pushes reports it, on a busy machine.
// pollWithin is the limit for SDKs that poll.
const (
	pushWithin = 2 * time.Second
	pollWithin = 4 * time.Second
)

// within returns the limit for the SDK.
func (d *driver) within() time.Duration {
	if d.pushed {
		return pushWithin
	}
	return pollWithin
}

// subscribe starts a client that subscribes to a service, and waits until it has the instance
// known.
func (b *bench) subscribe(t *testing.T, s *server, p place, known string) *client {
	t.Helper()
	return b.subscribeAt(t, s, s.addr, p, known)
}

// subscribeAt does the same with the address of a server or a proxy.
func (b *bench) subscribeAt(t *testing.T, s *server, addr string, p place, known string) *client {
	t.Helper()
	c := b.clientAt(t, addr, p.namespace)
	c.do("subscribe", Instance{Service: p.service, Group: p.group})
	c.lookup(p.service, p.group, requestWait, known, with(known))
	if b.driver.pushed {
		eventually(t, requestWait, "the subscription", func() bool { return len(s.explain(p).Subscribers) > 0 })
		for _, sub := range s.explain(p).Subscribers {
			if sub.Refused != "" {
				t.Errorf("the subscription of %s is refused: %s", sub.Agent, sub.Refused)
			}
		}
	}
	return c
}

// changes subscribes to a service and changes it with the same SDK and over HTTP.
func changes(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("changes")
	first := withoutHeartbeats(9001)
	s.register(p, first)
	sub := b.subscribe(t, s, p, first.addr())
	provider := b.client(t, s, p.namespace)

	added := b.driver.fullInstance(p, 8080)
	start := time.Now()
	provider.do("register", added)
	got := sub.awaitChange(p.service, start, requestWait, "the SDK's registration", with(added.addr()))
	checkShown(t, got.hosts, added)

	start = time.Now()
	provider.do("deregister", added)
	sub.awaitChange(p.service, start, requestWait, "the SDK's deregistration", only(first.addr()))

	delays := b.changesOverHTTP(t, s, p, sub, first)
	slices.Sort(delays)
	t.Logf("received changes over HTTP after %s to %s, median %s", delays[0], delays[len(delays)-1], delays[len(delays)/2])
	// An SDK that cannot use pushes gets every change late, with its next poll. A busy machine delays only some changes.
	if limit := b.driver.within(); delays[len(delays)/2] > limit {
		t.Errorf("most changes took longer than %s: %v", limit, delays)
	}

	b.changeAfterSilence(t, s, p, sub)
	b.emptyService(t, s, p, sub)
	if b.driver.pushed {
		checkAcknowledged(t, s, p)
	}
}

// changeDuringSubscription changes each of many services once, while the SDK subscribes to it. Whether the SDK
// first handles the answer or the push, its listener must get the new list last.
func changeDuringSubscription(t *testing.T, b *bench) {
	const services = 400
	s := serve(t, b.bin)
	first, added := withoutHeartbeats(9001), withoutHeartbeats(9002)
	var places []place
	for n := range services {
		places = append(places, b.driver.place(fmt.Sprint("early-", n)))
		s.register(places[n], first)
	}
	c := b.client(t, s, places[0].namespace)
	for n, p := range places {
		changed := make(chan struct{})
		time.AfterFunc(time.Duration(n%20)*100*time.Microsecond, func() {
			defer close(changed)
			s.register(p, added)
		})
		c.do("subscribe", Instance{Service: p.service, Group: p.group})
		<-changed
	}
	for _, p := range places {
		c.awaitChange(p.service, time.Time{}, requestWait, "the new instance", with(added.addr()))
	}
	for _, p := range places {
		got := c.since(p.service, time.Time{})
		if !with(added.addr())(got[len(got)-1].hosts) {
			t.Errorf("%s: the listener got the old list last: %s", p.service, describe(got))
		}
	}
}

// checkAcknowledged checks that the SDK has acknowledged every push. SDKs write the number of a
// push in different ways; if the server misreads it, it sends the push again.
func checkAcknowledged(t *testing.T, s *server, p place) {
	t.Helper()
	var pushes opsv1.Pushes
	s.ask("/rollcall/v1/pushes", p.params(), &pushes)
	for _, push := range pushes.Pushes {
		if push.Kind != "acknowledged" {
			t.Errorf("%s of revision %d: %s", push.Kind, push.Revision, push.Problem)
		}
	}
	if len(pushes.Pushes) == 0 {
		t.Error("the server sent no pushes")
	}
	t.Logf("%d pushes", len(pushes.Pushes))
}

// changesOverHTTP registers, changes and deregisters instances over HTTP v1, and returns the time
// until the subscriber received each change.
func (b *bench) changesOverHTTP(t *testing.T, s *server, p place, sub *client, first Instance) []time.Duration {
	t.Helper()
	var delays []time.Duration
	await := func(what string, act func(), right func([]Instance) bool) {
		t.Helper()
		start := time.Now()
		act()
		got := sub.awaitChange(p.service, start, requestWait, what, right)
		delays = append(delays, got.at.Sub(start).Round(time.Millisecond))
	}
	for i := range 5 {
		inst := withoutHeartbeats(9100 + i)
		await("a registration", func() { s.register(p, inst) }, only(first.addr(), inst.addr()))
		inst.Weight = 7
		inst.Metadata["round"] = fmt.Sprint(i)
		await("a change", func() { s.call(http.MethodPut, "/nacos/v1/ns/instance", s.instanceParams(p, inst)) },
			where(inst.addr(), func(h Instance) bool { return h.Weight == 7 && h.Metadata["round"] == fmt.Sprint(i) }))
		await("a deregistration", func() { s.deregister(p, inst) }, only(first.addr()))
	}
	return delays
}

// changeAfterSilence changes the service after a time in which a subscription expires if the SDK
// does not renew it.
func (b *bench) changeAfterSilence(t *testing.T, s *server, p place, sub *client) {
	t.Helper()
	quiet := time.Now()
	throughout(t, 23*time.Second, "no list without a change", func() bool {
		return len(sub.since(p.service, quiet)) == 0
	})
	if b.driver.pushed && len(s.explain(p).Subscribers) == 0 {
		t.Error("the subscription has expired")
	}
	inst := withoutHeartbeats(9200)
	start := time.Now()
	s.register(p, inst)
	got := sub.awaitChange(p.service, start, requestWait, "a change after silence", with(inst.addr()))
	t.Logf("received after %s, when nothing had changed for %s", got.at.Sub(start).Round(time.Millisecond), start.Sub(quiet).Round(time.Second))
	start = time.Now()
	s.deregister(p, inst)
	sub.awaitChange(p.service, start, requestWait, "its end", func(hosts []Instance) bool { return !with(inst.addr())(hosts) })
}

// emptyService removes the last instance. Some SDKs ignore empty lists on purpose, but must accept
// the next list that is not empty.
func (b *bench) emptyService(t *testing.T, s *server, p place, sub *client) {
	t.Helper()
	start := time.Now()
	s.deregister(p, withoutHeartbeats(9001))
	if !b.driver.keepsLast {
		sub.awaitChange(p.service, start, requestWait, "an empty list", only())
	}
	inst := withoutHeartbeats(9300)
	start = time.Now()
	s.register(p, inst)
	sub.awaitChange(p.service, start, requestWait, "the next instance", only(inst.addr()))
}
