package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

const (
	// simSlowRate is the speed of a slow link in bytes per second: 2 Mbit/s.
	simSlowRate = 250_000
	// simBulkSize is the size of a configuration that fills a log entry and a second of a slow link.
	simBulkSize = 250_000
)

// writeBulk stores large configurations in the background, and deletes them after keep.
func (w *world) writeBulk(count int, keep time.Duration) {
	run := w.leaderOrAny()
	if run == nil {
		return
	}
	prefix := fmt.Sprint("bulk-", time.Now().UnixMilli(), "-")
	write := func(run *simRun, change catalog.Change) {
		ctx, cancel := context.WithTimeout(w.ctx, simTimeout)
		defer cancel()
		_, _ = run.components.configs.Write(ctx, configs.Request{Changes: []catalog.Change{change}}) // either outcome is allowed
	}
	for n := range count {
		key := simKey(fmt.Sprint(prefix, n))
		w.clients.Go(func() { write(run, catalog.Change{Key: key, Content: strings.Repeat("x", simBulkSize)}) })
		w.after(keep, func() {
			if run := w.leaderOrAny(); run != nil {
				w.clients.Go(func() { write(run, catalog.Change{Key: key, Action: catalog.Delete}) })
			}
		})
	}
}

// leaderOrAny returns the server of the leader, or else any that serves; nil if there is none.
func (w *world) leaderOrAny() *simRun {
	if s := w.leader(); s != nil {
		return s.run.Load()
	}
	if runs := w.serving(); len(runs) > 0 {
		return runs[0]
	}
	return nil
}

// slowLink lets large entries keep a member seconds behind, although it has a leader all the time.
func slowLink(w *world, s *simMachine, _ *rand.Rand) (end func()) {
	restore := w.net.Throttle(simSlowRate, s.withOtherMembers())
	w.writeBulk(14, time.Second)
	return restore
}

// interruptJoin replaces a member by a new one that copies large data over a slow link, and is
// stopped at random moments.
func interruptJoin(w *world, s *simMachine, random *rand.Rand) (end func()) {
	restore := w.net.Throttle(simSlowRate, s.withOtherMembers())
	start := wipeDisk(w, s, random)
	w.after(2*time.Second, func() { w.writeBulk(4, 20*time.Second) })
	w.after(5*time.Second, start)
	w.after(7*time.Second, func() { w.writeBulk(6, 20*time.Second) })
	w.faults++
	at := 5 * time.Second
	for range 3 {
		at += between(random, 0, 9*time.Second)
		orderly := random.IntN(2) == 0
		w.after(at, func() {
			run := s.process
			if run != nil && run.ended.Load() {
				return // replaceRefused reports it
			}
			if orderly && run != nil && s.run.Load() == nil {
				s.stop()
			}
			s.crash()()
		})
	}
	w.after(at, func() { w.faults-- })
	return restore
}

// votersHaveData checks that a server that began with an empty directory votes only when it has
// applied the log up to the entry that adds it.
func (w *world) votersHaveData() error {
	synctest.Wait() // a starting server has applied its own log
	leader := w.leader()
	for _, s := range w.machines {
		if !s.wiped || leader == nil || s.process == nil || s.process.components == nil || s.process.ended.Load() {
			continue
		}
		own := s.process.components
		votes := slices.ContainsFunc(leader.run.Load().components.log.Members(), func(m consensus.MemberStatus) bool {
			return m.ID == own.dir.ID() && m.Role != consensus.RoleObserver
		})
		if votes && !slices.ContainsFunc(own.log.Members(), func(m consensus.MemberStatus) bool { return m.Self }) {
			return fmt.Errorf("machine %d votes while it copies the data", s.number)
		}
	}
	return nil
}

// shutDownInPartition isolates a member. Its gRPC clients move to the others, and end there in order
// before the member returns.
func shutDownInPartition(w *world, s *simMachine, random *rand.Rand) (end func()) {
	w.faults++
	w.after(between(random, 20*time.Second, 40*time.Second), isolateMember(w, s, random))
	w.after(15*time.Second, func() { w.shutdowns.Add(1) })
	w.after(50*time.Second, func() {
		w.shutdowns.Add(-1)
		w.faults--
	})
	return func() {}
}
