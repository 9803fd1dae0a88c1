package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestLeaderAsksThroughAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		c.members[2].state = remote
		healthy, _ := c.run(2*time.Minute, func(time.Duration) { c.members[2].beat(goAgent) })
		expectSeconds(t, "healthy", healthy, 120)
	})
}

// The member restarts between two questions of the leader, so that it never fails to answer.
func TestQuickRestartCostsNoLease(t *testing.T) {
	for phase := range 3 {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			m := c.members[2]
			c.register(registry.Owner{})
			c.run(time.Duration(60+5*phase)*time.Second, func(time.Duration) { m.beat(goAgent) })
			m.restart()
			healthy, _ := c.run(time.Minute, nil)
			if healthy < 14*time.Second || healthy > 18*time.Second {
				t.Errorf("phase %d: the instance is healthy for %v after its last heartbeat, want 15 s", phase, healthy)
			}
		})
	}
}

// Reading the log sets the times of the last heartbeats, which must not count as signs of life.
func TestCrashLoopDoesNotKeepADeadInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		m := c.members[2]
		c.register(registry.Owner{})
		healthy, _ := c.run(3*time.Minute, func(time.Duration) {
			if time.Since(m.tasks.started) >= 10*time.Second {
				m.restart()
				m.beat(goAgent)
			}
		})
		if healthy > 95*time.Second {
			t.Errorf("the instance is healthy for %v, want at most 95 s", healthy)
		}
	})
}

// A client that was sent away needs time for a heartbeat after its member has returned.
func TestExtensionOutlastsTheFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		c.members[2].state = portClosed
		healthy, _ := c.run(time.Minute, func(elapsed time.Duration) {
			if elapsed >= 22*time.Second {
				c.members[2].state = working
			}
		})
		expectSeconds(t, "healthy", healthy, 32)
	})
}

func TestMoreLeasesThanOneQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = maxQuestion + 1
		c := newTrio(t)
		c.members = c.members[:2]
		at := registry.Meta{At: c.clock.Now()}
		instance := ordersInstance()
		var registrations []registry.Command
		for instance.Port = range int32(count) {
			registrations = append(registrations, &registry.Register{Meta: at, Service: ordersKey(), Instance: instance})
		}
		if err := c.Propose(t.Context(), 1, registrations); err != nil {
			t.Fatal(err)
		}
		time.Sleep(17 * time.Second)
		at.At = c.clock.Now()
		for instance.Port = range int32(count) {
			c.members[1].store.Beat(&registry.Beat{Meta: at, Service: ordersKey(), Instance: instance.Key(), Keep: true})
		}
		leader := c.members[0].tasks
		if err := leader.Expire(t.Context()); err != nil {
			t.Fatal(err)
		}
		if asked, renewed := leader.Questions(); asked != count || renewed != count {
			t.Errorf("the leader has asked for %d leases and renewed %d, want all %d", asked, renewed, count)
		}
	})
}

// The leader learns of the heartbeat so late that it still remembers that the lease was overdue.
func TestHeartbeatRestartsTheLimitOfDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		m := c.members[1]
		c.register(registry.Owner{})
		c.members[2].state = frozen
		c.run(50*time.Second, nil)
		m.state = portClosed
		m.beat(javaAgent)
		healthy, _ := c.run(2*time.Minute, func(elapsed time.Duration) {
			if elapsed >= 9*time.Second {
				m.state = working
			}
		})
		expectSeconds(t, "healthy", healthy, 80)
	})
}

func TestFollowersRememberOverdueLeasesForAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		c.register(registry.Owner{})
		c.members[2].state = frozen
		c.run(45*time.Second, nil)
		instance := ordersInstance()
		lease := registry.Lease{Service: ordersKey(), Instance: instance.Key().Identity()}
		overdue := &c.members[1].tasks.overdue
		expectSeconds(t, "overdue", overdue.get(lease), 30)
		time.Sleep(overdueMemory)
		if got := overdue.get(lease); got != 0 {
			t.Errorf("a lease that the leader no longer mentions is overdue for %v", got)
		}
	})
}

func TestLeaderWaitsOnlyBrieflyForALostMember(t *testing.T) {
	for _, state := range []condition{frozen, killed} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			c.members[2].state = state
			c.run(2*memberSilent, nil)
			c.members[1].state = frozen // it does not forward the question
			members := c.members[0].Members()
			began := time.Now()
			_, err := c.members[0].tasks.ask(t.Context(), members, members[2], question{})
			if took := time.Since(began); took > shortTimeout || err == nil || isStopped(err) != (state == killed) {
				t.Errorf("ask = %v after %v, want the error of the direct call within %v", err, took, shortTimeout)
			}
		})
	}
}

// TCP repeats a lost heartbeat ever more rarely, so the SDK can go on waiting after the member is back.
func TestJavaClientOutlastsTheEndOfAnIsolation(t *testing.T) {
	for isolation, want := range map[time.Duration]int{26 * time.Second: 30, 40 * time.Second: 20, time.Minute: 10} {
		synctest.Test(t, func(t *testing.T) {
			c := newTrio(t)
			c.register(registry.Owner{})
			c.members[1].beat(javaAgent)
			c.run(5*time.Second, nil)
			c.members[2].state = frozen
			c.run(isolation, nil)
			c.members[2].state = working
			healthy, _ := c.run(time.Minute, nil)
			expectSeconds(t, "healthy", healthy, want)
		})
	}
}
