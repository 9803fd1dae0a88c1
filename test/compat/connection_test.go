//go:build unix

package compat

import (
	"net"
	"syscall"
	"testing"
	"time"
)

// If the server receives nothing on a connection for 20 s, it sends a detection request, which must
// be answered within 5 s. It checks its connections every 3 s. SDKs send a health check after 5 to
// 10 s, so the last message of a client may be that old when it is paused.
const (
	idleAtMost  = 10 * time.Second
	probeAfter  = 20 * time.Second
	probeEvery  = 3 * time.Second
	probeWithin = 5 * time.Second
)

// paused pauses a client. The server closes its connection, and after the pause the client
// registers again.
func paused(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("paused")
	stable := withoutHeartbeats(9001)
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	provider := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	provider.do("register", inst)
	eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	sub.awaitChange(p.service, time.Time{}, pushWithin, "the instance", with(inst.addr()))

	stopped := time.Now()
	provider.signal(syscall.SIGSTOP)
	latest := probeAfter + probeEvery + probeWithin + pushWithin
	gone := sub.awaitChange(p.service, stopped, latest, "it is gone", only(stable.addr()))
	silent := gone.at.Sub(stopped)
	t.Logf("removed %s after the client was paused", silent.Round(time.Millisecond))
	if earliest := probeAfter + probeWithin - idleAtMost; silent < earliest {
		t.Errorf("removed after %s, want at least %s", silent, earliest)
	}
	events := s.history(p, inst.addr())
	t.Logf("history:\n%s", formatEvents(events))
	if last := events[len(events)-1]; last.Kind != "removed" || last.Cause.Kind != "connection closed" {
		t.Errorf("the last event is %q by %q, want removed by a closed connection", last.Kind, last.Cause.Kind)
	}

	start := time.Now()
	provider.signal(syscall.SIGCONT)
	back := sub.awaitChange(p.service, start, b.driver.recoveryTime(), "it is back", with(inst.addr(), stable.addr()))
	t.Logf("back %s after the pause", back.at.Sub(start).Round(time.Millisecond))
	checkReturned(t, s, p, inst)
}

// killed kills a client. Its instances are removed at once.
func killed(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("killed")
	stable := withoutHeartbeats(9001)
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	for i := range 3 {
		provider := b.client(t, s, p.namespace)
		inst := b.driver.fullInstance(p, 8080+i)
		provider.do("register", inst)
		eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
		sub.awaitChange(p.service, time.Time{}, pushWithin, "the instance", with(inst.addr()))
		start := time.Now()
		provider.signal(syscall.SIGKILL)
		gone := sub.awaitChange(p.service, start, pushWithin, "its end", only(stable.addr()))
		t.Logf("removed %s after the kill", gone.at.Sub(start).Round(time.Millisecond))
		events := s.history(p, inst.addr())
		if last := events[len(events)-1]; last.Kind != "removed" || last.Cause.Kind != "connection closed" {
			t.Errorf("the last event is %q by %q, want removed by a closed connection", last.Kind, last.Cause.Kind)
		}
	}
}

// several registers several instances of a service with one client, one after the other. Over HTTP
// all of them are listed. A gRPC connection has one registration per service, so only the last one
// is.
func several(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("several")
	stable := withoutHeartbeats(9001)
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	one := b.client(t, s, p.namespace)
	two := b.client(t, s, p.namespace)
	first := b.driver.fullInstance(p, 8080)
	second := b.driver.fullInstance(p, 8081)
	third := b.driver.fullInstance(p, 8082)
	one.do("register", first)
	two.do("register", third)
	want := []string{stable.addr(), first.addr(), third.addr()}
	sub.awaitChange(p.service, time.Time{}, b.driver.within(), "one instance of each client", only(want...))
	one.do("register", second)
	if b.driver.grpc {
		want = []string{stable.addr(), second.addr(), third.addr()}
	} else {
		want = append(want, second.addr())
	}
	sub.awaitChange(p.service, time.Time{}, b.driver.within(), "the second of one client", only(want...))
	two.do("deregister", third)
	one.do("deregister", second)
	if !b.driver.grpc {
		one.do("deregister", first)
	}
	sub.awaitChange(p.service, time.Time{}, b.driver.within(), "the end of all", only(stable.addr()))
}

// batch registers several instances in one call, replaces them by another batch, and kills the
// client.
func batch(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("batch")
	stable := withoutHeartbeats(9001)
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	provider := b.client(t, s, p.namespace)
	members := []Instance{b.driver.fullInstance(p, 8080), b.driver.fullInstance(p, 8081), b.driver.fullInstance(p, 8082)}
	provider.batch(p, members...)
	got := sub.awaitChange(p.service, time.Time{}, requestWait, "the batch", only(stable.addr(), members[0].addr(), members[1].addr(), members[2].addr()))
	for _, inst := range members {
		checkStored(t, s, p, inst)
		checkShown(t, got.hosts, inst)
	}
	provider.batch(p, members[2])
	sub.awaitChange(p.service, got.at, requestWait, "the smaller batch", only(stable.addr(), members[2].addr()))
	start := time.Now()
	provider.signal(syscall.SIGKILL)
	sub.awaitChange(p.service, start, requestWait, "the end of the client", only(stable.addr()))
}

// persistent checks that a persistent instance stays without its client and after a restart of the
// server, and that another client can remove it.
func persistent(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("persistent")
	provider := b.client(t, s, p.namespace)
	l, err := net.Listen("tcp", "127.0.0.1:0") // the server probes persistent instances
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	inst := b.driver.fullInstance(p, l.Addr().(*net.TCPAddr).Port)
	inst.IP = "127.0.0.1"
	inst.Persistent = true
	provider.do("register", inst)
	there := func() bool {
		got, ok := s.candidate(p, inst.addr())
		return ok && !got.Ephemeral && got.Weight == inst.Weight && got.Cluster == inst.Cluster
	}
	eventually(t, requestWait, "the persistent instance", there)
	sub := b.subscribe(t, s, p, inst.addr())
	provider.signal(syscall.SIGKILL)
	throughout(t, 3*time.Second, "the instance stays without its client", there)
	s.kill()
	s.start()
	throughout(t, 3*time.Second, "the instance stays after a restart of the server", there)
	other := b.client(t, s, p.namespace)
	other.do("deregister", inst)
	eventually(t, requestWait, "the deregistration", func() bool { return !there() })
	if b.driver.keepsLast {
		return
	}
	sub.awaitChange(p.service, time.Time{}, b.driver.recoveryTime(), "the deregistration", only())
}
