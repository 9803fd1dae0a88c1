//go:build unix

package compat

import (
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/test/faulttest"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// evictedWithin limits the time until the server closes a connection on which it receives nothing.
const evictedWithin = probeAfter + probeEvery + probeWithin + pushWithin

// stage is the setup of the scenarios with broken networks: a provider and a subscriber, each
// behind its own proxy, and an observer without a proxy.
type stage struct {
	*server
	place
	stable, inst       Instance // registered over HTTP, and by the provider
	provider, sub, obs *client
	toProvider, toSub  *proxy
}

// stage creates a stage. latency is the delay of the proxies in each direction, and piece the
// number of bytes that they write at once.
func (b *bench) stage(t *testing.T, name string, latency time.Duration, piece int) *stage {
	t.Helper()
	s := serve(t, b.bin)
	st := &stage{server: s, place: b.driver.place(name), stable: withoutHeartbeats(9001)}
	st.inst = b.driver.fullInstance(st.place, 8080)
	st.toProvider = between(t, s)
	st.toSub = between(t, s)
	st.proxies(func(p *faulttest.Proxy) { p.Delay(latency, piece) })
	s.register(st.place, st.stable)
	st.obs = b.subscribe(t, s, st.place, st.stable.addr())
	st.sub = b.subscribeAt(t, s, st.toSub.addr, st.place, st.stable.addr())
	st.provider = b.clientAt(t, st.toProvider.addr, st.namespace)
	st.provider.do("register", st.inst)
	eventually(t, requestWait, "the registration", st.there) // some SDKs register in the background
	st.obs.awaitChange(st.service, time.Time{}, pushWithin, "the instance", st.both())
	st.sub.awaitChange(st.service, time.Time{}, pushWithin+latency, "the instance", st.both())
	return st
}

// both returns a condition: a list has both instances, and maybe others.
func (st *stage) both() func([]Instance) bool { return with(st.stable.addr(), st.inst.addr()) }

// there reports whether the server has the provider's instance, and it is healthy.
func (st *stage) there() bool {
	got, ok := st.candidate(st.place, st.inst.addr())
	return ok && got.Healthy
}

// awaitStable waits until only the current connections of the three clients are left and the
// instance is healthy. Then it checks that changes arrive.
func (st *stage) awaitStable(t *testing.T, within time.Duration) {
	t.Helper()
	alone := func() bool { return st.there() && len(st.connections()) == 3 }
	if !holds(within, alone) {
		t.Fatalf("after %s the server has the connections %v, want 3; history:\n%s",
			within, st.connections(), formatEvents(st.history(st.place, st.inst.addr())))
	}
	checkStored(t, st.server, st.place, st.inst)
	start := time.Now()
	other := withoutHeartbeats(9002)
	st.register(st.place, other)
	all := only(st.stable.addr(), st.inst.addr(), other.addr())
	// a subscriber that missed a change may get it only with its next query
	st.sub.awaitChange(st.service, time.Time{}, within, "the instance and one more", all)
	st.obs.awaitChange(st.service, start, pushWithin, "the instance and one more", all)
	start = time.Now()
	st.deregister(st.place, other)
	st.sub.awaitChange(st.service, start, pushWithin, "its end", only(st.stable.addr(), st.inst.addr()))
	t.Logf("history:\n%s", formatEvents(st.history(st.place, st.inst.addr())))
}

// connections returns the sorted IDs of the connections with a registration or a subscription.
// Python 3.2 may leave others open: if the server answers late, it forgets a new connection without
// closing it.
func (st *stage) connections() []string {
	st.t.Helper()
	var clients opsv1.Clients
	st.ask("/rollcall/v1/clients", url.Values{"protocol": {"grpc"}}, &clients)
	var ids []string
	for _, c := range clients.Clients {
		if c.Registered+c.Subscribed > 0 && !c.Recalled {
			ids = append(ids, c.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// cut resets the connections of the provider, and then those of the subscriber, three times each.
func cut(t *testing.T, b *bench) {
	st := b.stage(t, "cut", 0, 0)
	for range 3 {
		before := st.connections()
		start := time.Now()
		st.toProvider.each((*faulttest.Proxy).Reset)
		// An SDK that is back before the server has ruled out the end of a proxy leaves no gap in the list.
		eventually(t, b.driver.recoveryTime(), "the instance on a new connection", func() bool {
			now := st.connections()
			return len(now) == len(before) && !slices.Equal(now, before) && st.there()
		})
		t.Logf("back %s after its connection was reset", time.Since(start).Round(time.Millisecond))
		eventually(t, pushWithin, "the instance in the observer's last list", func() bool {
			lists := st.obs.since(st.service, time.Time{})
			return st.both()(lists[len(lists)-1].hosts)
		})
	}
	for i := range 3 {
		other := withoutHeartbeats(9100 + i)
		start := time.Now()
		st.toSub.each((*faulttest.Proxy).Reset)
		st.register(st.place, other)
		got := st.sub.awaitChange(st.service, start, b.driver.recoveryTime(), "the change during the reset", with(other.addr(), st.inst.addr()))
		t.Logf("a subscriber whose connection was reset received a change after %s", got.at.Sub(start).Round(time.Millisecond))
		st.deregister(st.place, other)
	}
	st.awaitStable(t, b.driver.recoveryTime())
}

// refused refuses all connections for 20 s, which is longer than SDKs retry at once.
func refused(t *testing.T, b *bench) {
	st := b.stage(t, "refused", 0, 0)
	start := time.Now()
	st.proxies((*faulttest.Proxy).Close)
	st.toProvider.each((*faulttest.Proxy).Reset)
	st.obs.awaitChange(st.service, start, pushWithin, "it is gone", only(st.stable.addr()))
	st.toSub.each((*faulttest.Proxy).Reset)
	throughout(t, 20*time.Second, "it cannot come back", func() bool { return !st.there() })
	start = time.Now()
	st.proxies(func(p *faulttest.Proxy) { p.Open(t) })
	back := st.obs.awaitChange(st.service, start, 2*b.driver.recoveryTime(), "it is back", st.both())
	t.Logf("back %s after the server could be reached", back.at.Sub(start).Round(time.Millisecond))
	st.awaitStable(t, 2*b.driver.recoveryTime())
}

// halfOpen drops all data of the open connections, like a firewall that has forgotten them. Client
// and server must both notice it. When the server closes the old connection, the instance that was
// registered on the new one must stay.
func halfOpen(t *testing.T, b *bench) {
	st := b.stage(t, "half-open", 0, 0)
	old := st.connections()
	start := time.Now()
	st.proxies((*faulttest.Proxy).Freeze)
	eventually(t, evictedWithin+b.driver.recoveryTime(), "the end of the old connections, and new ones", func() bool {
		now := st.connections()
		stale := slices.DeleteFunc(slices.Clone(now), func(id string) bool { return !slices.Contains(old, id) })
		return len(now) == len(old) && len(stale) == 1 && st.there() // the observer's
	})
	t.Logf("only new connections after %s", time.Since(start).Round(time.Millisecond))
	st.awaitStable(t, b.driver.recoveryTime())
	st.logAbsences(t, start)
	throughout(t, evictedWithin, "the instance stays", st.there)
}

// logAbsences logs when, and for how long, the observer's list did not have the instance.
func (st *stage) logAbsences(t *testing.T, since time.Time) {
	t.Helper()
	var left time.Time
	for _, ch := range st.obs.since(st.service, since) {
		switch _, ok := find(ch.hosts, st.inst.addr()); {
		case !ok && left.IsZero():
			left = ch.at
		case ok && !left.IsZero():
			t.Logf("missing after %s, for %s", left.Sub(since).Round(time.Millisecond), ch.at.Sub(left).Round(time.Millisecond))
			left = time.Time{}
		}
	}
}

// partition holds the data of old and new connections for longer than the timeout of the server,
// and then delivers all of it at once.
func partition(t *testing.T, b *bench) {
	st := b.stage(t, "partition", 0, 0)
	start := time.Now()
	st.proxies(func(p *faulttest.Proxy) { p.Set(faulttest.BlackHole) })
	gone := st.obs.awaitChange(st.service, start, evictedWithin, "it is gone", only(st.stable.addr()))
	t.Logf("removed after %s", gone.at.Sub(start).Round(time.Millisecond))
	other := withoutHeartbeats(9100)
	st.register(st.place, other)
	throughout(t, 15*time.Second, "it cannot come back", func() bool { return !st.there() })

	start = time.Now()
	st.proxies(func(p *faulttest.Proxy) { p.Set(faulttest.Healthy) })
	back := st.obs.awaitChange(st.service, start, 2*b.driver.recoveryTime(), "it is back", st.both())
	t.Logf("back %s after the end of the partition", back.at.Sub(start).Round(time.Millisecond))
	got := st.sub.awaitChange(st.service, start, 2*b.driver.recoveryTime(), "what changed meanwhile", with(other.addr(), st.inst.addr()))
	t.Logf("the subscriber received the change %s after the end of the partition", got.at.Sub(start).Round(time.Millisecond))
	st.deregister(st.place, other)
	st.awaitStable(t, 2*b.driver.recoveryTime())
	st.logAbsences(t, back.at)
}

// The delay of the slow network in each direction, and how many bytes it delivers at once.
const (
	slowLatency = 400 * time.Millisecond
	slowPiece   = 7
)

// slow checks that no connection is lost in a slow network, and that changes arrive.
func slow(t *testing.T, b *bench) {
	st := b.stage(t, "slow", slowLatency, slowPiece)
	old := st.connections()
	for i := range 3 {
		other := withoutHeartbeats(9100 + i)
		start := time.Now()
		st.register(st.place, other)
		got := st.sub.awaitChange(st.service, start, pushWithin+slowLatency, "a change", with(other.addr()))
		t.Logf("received after %s", got.at.Sub(start).Round(time.Millisecond))
		start = time.Now()
		st.deregister(st.place, other)
		st.sub.awaitChange(st.service, start, pushWithin+slowLatency, "its end", only(st.stable.addr(), st.inst.addr()))
	}
	throughout(t, 45*time.Second, "the connections stay open", func() bool { return st.there() && slices.Equal(st.connections(), old) })
	if events := st.history(st.place, st.inst.addr()); hasEvent(events, "unhealthy", "removed") {
		t.Errorf("history:\n%s", formatEvents(events))
	}
}
