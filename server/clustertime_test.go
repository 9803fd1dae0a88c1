package server

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/peer/peertest"
)

// wantTime checks that the wall time of each member is ahead of the true time by ahead ± slack.
func (w *world) wantTime(when string, ahead, slack time.Duration) {
	w.t.Helper()
	w.wantClock(when, func(now command.Instant) int64 { return now.Wall }, ahead, slack)
}

// wantRevisionTime is like [world.wantTime] for the time from which services get their revisions.
func (w *world) wantRevisionTime(when string, ahead, slack time.Duration) {
	w.t.Helper()
	w.wantClock(when+", for revisions", command.Instant.RevisionTime, ahead, slack)
}

func (w *world) wantClock(when string, read func(command.Instant) int64, ahead, slack time.Duration) {
	w.t.Helper()
	for _, s := range w.machines {
		if got := time.Until(time.UnixMilli(read(s.run.Load().components.clock.Now()))); (got - ahead).Abs() > slack {
			w.t.Fatalf("%s: member %d is %v ahead, want %v", when, s.number, got, ahead)
		}
	}
}

// skewAll sets the clock error of all machines.
func (w *world) skewAll(skew time.Duration) {
	for _, s := range w.machines {
		s.skew.Store(int64(skew))
	}
}

// registerSilent registers the instance of client 0 at a machine. Nobody sends heartbeats for it.
func (w *world) registerSilent(at *simMachine) {
	w.t.Helper()
	i := registry.Instance{
		IP: "10.0.0.1", Port: 1, Cluster: registry.DefaultCluster, Metadata: `{"generation":"1"}`,
		Weight: 1, Healthy: true, Enabled: true, Ephemeral: true,
	}
	if err := at.run.Load().components.core.Register(w.ctx, command.Cause{}, naming.Registration{Service: simService(), Instance: i}); err != nil {
		w.t.Fatal(err)
	}
}

// TestStepOfOneClockIsIgnored steps the clock of each machine in turn, including the leader's.
func TestStepOfOneClockIsIgnored(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		for _, s := range w.machines {
			for _, skew := range []time.Duration{time.Hour, -time.Hour, 0} {
				s.skew.Store(int64(skew))
				w.wantTime("at a step", 0, 50*time.Millisecond)
				time.Sleep(11 * time.Second)
				w.wantTime("after a step", 0, 50*time.Millisecond)
			}
		}
	})
}

// TestNewClusterStartsWithMedianClock gives each member the correct clock in turn, so that the
// first leader mostly has a wrong one.
func TestNewClusterStartsWithMedianClock(t *testing.T) {
	skews := []time.Duration{0, time.Hour, -time.Hour, 0, time.Hour}
	for first := range 3 {
		peertest.InVirtualTime(t, func(t *testing.T) {
			newWorld(t.Context(), t, skews[first:first+3]...).wantTime("at the start", 0, 50*time.Millisecond)
		})
	}
}

func TestClusterFollowsMostClocks(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it simulates a long time")
	}
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, -3*time.Hour, -2*time.Hour, -time.Hour)
		w.skewAll(2 * time.Second)
		time.Sleep(11 * time.Second)
		w.wantTime("after a step forwards", 2*time.Second, 50*time.Millisecond)
		w.skewAll(0)
		time.Sleep(11 * time.Second)
		w.wantTime("soon after a step back", 0, 50*time.Millisecond)
		w.wantRevisionTime("soon after a step back", 2*time.Second, 250*time.Millisecond)
		time.Sleep(2 * time.Minute)
		w.wantRevisionTime("long after a step back", 0, 1050*time.Millisecond)
	})
}

// TestRestartContinuesRevisions restarts all members with clocks that are behind the latest change.
func TestRestartContinuesRevisions(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		w.registerSilent(w.machines[0])
		for _, s := range w.machines {
			s.stop()
		}
		w.skewAll(-time.Hour)
		for _, s := range w.machines {
			s.start()
		}
		w.awaitReady()
		time.Sleep(2 * time.Second)
		w.wantTime("after the restart", -time.Hour, time.Second)
		w.wantRevisionTime("after the restart", 0, time.Minute)
	})
}

// TestExpiryIgnoresClockSteps checks that a silent instance is unhealthy after 15 s and removed
// after 30 s on all members, although all clocks step by hours.
func TestExpiryIgnoresClockSteps(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w := newWorld(t.Context(), t, 0, 0, 0)
		time.Sleep(5 * time.Second)
		w.registerSilent(w.machines[1])
		begun := time.Now()
		const healthy, unhealthy, removed = 1, -1, 0 // see [simRun.view]
		for _, step := range []struct {
			skew, at time.Duration
			want     int
		}{
			{time.Hour, 14 * time.Second, healthy},
			{-time.Hour, 17 * time.Second, unhealthy},
			{5 * time.Hour, 29 * time.Second, unhealthy},
			{0, 32 * time.Second, removed},
		} {
			w.skewAll(step.skew)
			time.Sleep(time.Until(begun.Add(step.at)))
			for _, s := range w.machines {
				if got := s.run.Load().view()[0]; got != step.want {
					t.Errorf("after %v member %d shows state %d, want %d", step.at, s.number, got, step.want)
				}
			}
		}
	})
}

// TestLoneStartWithFastClock starts a member with a fast clock while it is cut off. The changes that
// it accepts must not bring its time into the log.
func TestLoneStartWithFastClock(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w, lone, heal := startAloneWithFastClock(t)
		w.registerSilent(lone)
		heal()
		w.wantRevisionInTime()
	})
}

// TestPersistentChangeWithFastClock is like TestLoneStartWithFastClock, with a persistent change that
// is waiting when the member finds a leader.
func TestPersistentChangeWithFastClock(t *testing.T) {
	peertest.InVirtualTime(t, func(t *testing.T) {
		w, lone, heal := startAloneWithFastClock(t)
		register := func() error {
			i := registry.Instance{IP: "10.0.0.1", Port: 1, Cluster: registry.DefaultCluster, Metadata: `{"generation":"1"}`, Weight: 1, Healthy: true, Enabled: true}
			return lone.run.Load().components.core.Register(w.ctx, command.Cause{}, naming.Registration{Service: simService(), Instance: i})
		}
		if err := register(); err == nil || !strings.Contains(err.Error(), "no leader") {
			t.Errorf("Register without a leader = %v, want an error that says so", err)
		}
		heal()
		w.await("the change is accepted", func() bool { return register() == nil })
		w.wantRevisionInTime()
	})
}

// startAloneWithFastClock returns a cluster, and a member of it that has started while it was cut
// off. The clock of that member is an hour ahead.
func startAloneWithFastClock(t *testing.T) (w *world, lone *simMachine, heal func()) {
	t.Helper()
	w = newWorld(t.Context(), t, 0, 0, time.Hour)
	lone = w.machines[2]
	heal = isolateMachine(w, lone, nil)
	lone.stop()
	lone.start()
	w.awaitReady()
	return w, lone, heal
}

// wantRevisionInTime waits until member 0 lists an instance, and checks that its revision is not in
// the future.
func (w *world) wantRevisionInTime() {
	w.t.Helper()
	first := w.machines[0].run.Load()
	w.await("the instance is committed", func() bool { return len(first.view()) == 1 })
	if ahead := time.Until(time.UnixMilli(first.revision())); ahead > time.Second {
		w.t.Errorf("the revision is %v ahead of the time", ahead)
	}
}
