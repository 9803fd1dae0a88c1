//go:build unix

package compat

import (
	"maps"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// beats checks that heartbeats keep an instance healthy for longer than its timeout, or a probe and its timeout.
func beats(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("beats")
	c := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	c.do("register", inst)
	eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	throughout(t, 35*time.Second, "the instance is healthy", func() bool {
		got, ok := s.candidate(p, inst.addr())
		return ok && got.Healthy
	})
	checkStored(t, s, p, inst)
	events := s.history(p, inst.addr())
	if hasEvent(events, "unhealthy", "removed") {
		t.Errorf("history:\n%s", formatEvents(events))
	}
	if got := len(s.explain(p).Candidates); got != 1 {
		t.Errorf("%d instances, want 1: a heartbeat registered another one", got)
	}
}

// silence pauses an HTTP client. Its instance must become unhealthy and be removed, and come back
// after the pause.
func silence(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("silence")
	stable := withoutHeartbeats(9001) // without a healthy instance, the protect threshold would show all as healthy
	s.register(p, stable)
	sub := b.subscribe(t, s, p, stable.addr())
	provider := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	provider.do("register", inst)
	// the times below count from the last heartbeat
	awaitBeat(t, s, p, inst)
	got, _ := s.candidate(p, inst.addr())
	lastBeat := time.Now().Add(-time.Duration(*got.SinceBeat) * time.Millisecond)
	provider.signal(syscall.SIGSTOP)

	slack := b.driver.within()
	ill := sub.awaitChange(p.service, lastBeat, 20*time.Second+slack, "it is unhealthy",
		where(inst.addr(), func(h Instance) bool { return !h.Healthy }))
	gone := sub.awaitChange(p.service, ill.at, 20*time.Second+slack, "it is gone", only(stable.addr()))
	unhealthy := ill.at.Sub(lastBeat)
	removed := gone.at.Sub(lastBeat)
	t.Logf("unhealthy %s and removed %s after the last heartbeat", unhealthy.Round(time.Millisecond), removed.Round(time.Millisecond))
	if unhealthy < 14900*time.Millisecond || unhealthy > 20*time.Second+slack {
		t.Errorf("unhealthy after %s, want 15 to 20 s", unhealthy)
	}
	if removed < 29900*time.Millisecond || removed > 35*time.Second+slack {
		t.Errorf("removed after %s, want 30 to 35 s", removed)
	}
	checkExpired(t, s.history(p, inst.addr()))

	start := time.Now()
	provider.signal(syscall.SIGCONT)
	back := sub.awaitChange(p.service, start, pollWait, "it is back", with(inst.addr(), stable.addr()))
	t.Logf("back %s after the pause", back.at.Sub(start).Round(time.Millisecond))
	checkReturned(t, s, p, inst)
}

// awaitBeat waits for a heartbeat after the registration.
func awaitBeat(t *testing.T, s *server, p place, inst Instance) {
	t.Helper()
	eventually(t, pollWait, "a beat", func() bool {
		got, ok := s.candidate(p, inst.addr())
		return ok && got.SinceBeat != nil && *got.SinceBeat < 1000 && time.Since(registeredAt(s, p, inst)) > 2*time.Second
	})
}

// registeredAt returns when an instance was registered.
func registeredAt(s *server, p place, inst Instance) time.Time {
	events := s.history(p, inst.addr())
	if len(events) == 0 {
		return time.Now()
	}
	return time.UnixMilli(events[0].Time)
}

// checkExpired checks that the instance became unhealthy and was removed because of missing
// heartbeats.
func checkExpired(t *testing.T, events []opsv1.Event) {
	t.Helper()
	for _, e := range events {
		if (e.Kind == "unhealthy" || e.Kind == "removed") && e.Cause.Kind != "beat timeout" {
			t.Errorf("%s because of %q, want a beat timeout", e.Kind, e.Cause.Text)
		}
	}
	if !hasEvent(events, "unhealthy") || !hasEvent(events, "removed") {
		t.Errorf("history:\n%s", formatEvents(events))
	}
}

// checkReturned checks that an instance that was registered again has its former values.
func checkReturned(t *testing.T, s *server, p place, want Instance) {
	t.Helper()
	got, ok := s.candidate(p, want.addr())
	if !ok {
		t.Fatalf("%s is not back; history:\n%s", want.addr(), formatEvents(s.history(p, want.addr())))
	}
	if got.Weight != want.Weight || !maps.Equal(got.Metadata, want.Metadata) || !got.Healthy {
		t.Errorf("registered again as %+v, want %+v", got.Instance, want)
	}
}

// restart kills the server and starts it again with its data. No instance may be removed or become
// unhealthy.
func restart(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("restart")
	provider := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	provider.do("register", inst)
	eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	sub := b.subscribe(t, s, p, inst.addr())
	// the list with the registration may not have arrived yet
	throughout(t, 2*time.Second, "the instance is there", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })

	killed := time.Now()
	s.kill()
	s.start()
	if _, ok := s.candidate(p, inst.addr()); !ok {
		t.Errorf("the restarted server answers without the instance")
	}
	isUnusable := func() bool {
		got, ok := s.candidate(p, inst.addr())
		return !ok || !got.Healthy
	}
	if holds(b.driver.grace(), isUnusable) {
		t.Fatalf("the instance is missing or unhealthy after the restart; history:\n%s", formatEvents(s.history(p, inst.addr())))
	}
	for _, ch := range sub.since(p.service, killed) {
		if h, ok := find(ch.hosts, inst.addr()); !ok || !h.Healthy {
			t.Errorf("after the restart the subscriber received %+v", ch.hosts)
		}
	}
	if got, _ := s.candidate(p, inst.addr()); !b.driver.grpc && (got.SinceBeat == nil || *got.SinceBeat > 11000) {
		t.Errorf("the last beat after the restart was %v ms ago", got.SinceBeat)
	}
	checkStored(t, s, p, inst)
	if events := s.history(p, inst.addr()); hasEvent(events, "unhealthy", "removed") {
		t.Errorf("history:\n%s", formatEvents(events))
	}

	other := withoutHeartbeats(9001)
	start := time.Now()
	s.register(p, other)
	got := sub.awaitChange(p.service, start, b.driver.recoveryTime(), "a change after the restart", only(inst.addr(), other.addr()))
	t.Logf("a change %s after the restart was received after %s", b.driver.grace(), got.at.Sub(start).Round(time.Millisecond))
	if b.driver.grpc { // the instance must belong to the new connection by now
		start = time.Now()
		provider.signal(syscall.SIGKILL)
		sub.awaitChange(p.service, start, pushWithin, "the end of the client", only(other.addr()))
	}
}

// grace returns how long to watch a restarted server. It keeps instances of HTTP clients for 15 s
// without a heartbeat, and those of gRPC clients for 45 s without a connection.
func (d *driver) grace() time.Duration {
	if d.grpc {
		return 50 * time.Second
	}
	return 20 * time.Second
}

// recoveryTime returns how long the SDK may take to register and subscribe again.
func (d *driver) recoveryTime() time.Duration { return max(pollWait, d.redo) }

// dataLoss kills the server and starts it without its data. The SDK must register its instance
// again with the same values.
func dataLoss(t *testing.T, b *bench) {
	s := serve(t, b.bin)
	p := b.driver.place("data-loss")
	provider := b.client(t, s, p.namespace)
	inst := b.driver.fullInstance(p, 8080)
	provider.do("register", inst)
	eventually(t, requestWait, "the registration", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	throughout(t, 7*time.Second, "the instance is there", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	sub := b.subscribe(t, s, p, inst.addr())

	s.kill()
	s.deleteData()
	start := time.Now()
	s.start()
	eventually(t, b.driver.recoveryTime(), "the client to bring the instance back", func() bool { _, ok := s.candidate(p, inst.addr()); return ok })
	events := s.history(p, inst.addr())
	t.Logf("back after %s: %s by %q", time.Since(start).Round(time.Millisecond), events[0].Kind, events[0].Cause.Text)
	checkReturned(t, s, p, inst)

	other := withoutHeartbeats(9001)
	s.register(p, other)
	sub.awaitChange(p.service, start, 2*b.driver.recoveryTime(), "the instance and a new one", with(inst.addr(), other.addr()))
}
