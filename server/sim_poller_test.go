package server

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// simDelivery is how long a change may take to reach a listener while a majority works.
	simDelivery = 25 * time.Second
	// simGiveUp is how long a member must have been cut off before it may serve outdated content. It is a
	// little less than the minute that members wait.
	simGiveUp = 55 * time.Second
)

// simPoller listens to the counter with long polls, and knows all members. Like the Java SDK of 1.x
// it stays with a member until a request fails, or like the Go SDK of 1.x it uses the members in turn.
type simPoller struct {
	*configWorkload
	client catalog.Client
	inTurn bool
	next   int // the machine of the next request
	held   atomic.Pointer[catalog.Version]

	// These belong to the goroutine of the test: a version that the poller lacks, and since when.
	awaited int64
	waiting since
}

// request calls do with one member after the other, until it succeeds.
func (p *simPoller) request(do func(*simRun) bool) {
	machines := p.world.machines
	for range machines {
		run, _ := machines[p.next].reach(outside)
		ok := run != nil && do(run)
		if !ok || p.inTurn {
			p.next = (p.next + 1) % len(machines)
		}
		if ok {
			return
		}
	}
}

// step makes one poll, and reads the counter if it has changed.
func (p *simPoller) step() (pause time.Duration) {
	key := simKey("counter")
	var changed []catalog.Key
	p.request(func(run *simRun) bool {
		var err error
		changed, err = run.components.configs.Poll(p.world.ctx, p.client, []configs.Known{{Key: key, MD5: p.held.Load().Sum()}}, 5*time.Second)
		return err == nil
	})
	if len(changed) > 0 {
		p.request(func(run *simRun) bool {
			v, ok := p.read(run, key, &p.client)
			if ok {
				p.held.Store(v)
			}
			return ok
		})
	}
	return 100 * time.Millisecond
}

// getsChanges checks that the poller has each acknowledged version in time.
func (p *simPoller) getsChanges() error {
	have := numberOf(p.held.Load())
	if have >= p.awaited {
		p.awaited = p.lastAcknowledged("counter")
		p.waiting.set(false)
	}
	p.waiting.set(have < p.awaited)
	if p.waiting.lasts(simDelivery) && p.world.majority.lasts(simDelivery) && time.Since(p.world.changed) >= simDelivery {
		return fmt.Errorf("%s has version %d, and %d was acknowledged more than %v ago", p.client.Address, have, p.awaited, simDelivery)
	}
	return nil
}

// checkOutdated checks a read that has returned an older version than an acknowledged one. That is
// allowed only if the member fails its strict readiness, and has reason to think that no majority works.
func (c *configWorkload) checkOutdated(run *simRun, have, acknowledged int64) {
	if run.get("/readyz?strict") == "ok" {
		c.outdated.reportf("machine %d is ready, and returns version %d after %d was acknowledged", run.machine.number, have, acknowledged)
	} else if c.world.majority.lasts(simSteady) && run.machine.patient.lasts(simCatchUp) && !run.isNeededForElection() {
		c.outdated.reportf("machine %d returns version %d after %d was acknowledged, while a majority works", run.machine.number, have, acknowledged)
	}
}

// isNeededForElection reports whether no other member is current, and the others cannot elect a leader without this one.
// Nobody can then give a newer answer.
func (r *simRun) isNeededForElection() bool {
	w := r.machine.world
	others := 0
	for _, other := range w.serving() {
		if other == r || !other.machine.inMajority.Load() {
			continue
		}
		if other.get("/readyz?strict") == "ok" {
			return false
		}
		others++
	}
	return r.machine.inMajority.Load() && others <= len(w.machines)/2
}

// isCutOff reports whether the member of the machine gets no answer from a majority of the others.
func (s *simMachine) isCutOff() bool {
	silent := 0
	for _, other := range s.world.machines {
		open, _ := s.world.net.Path(s.address(), other.address())
		if run := other.run.Load(); other != s && (!open || run != nil && run.paused.isClosed()) {
			silent++
		}
	}
	return silent > len(s.world.machines)/2
}
