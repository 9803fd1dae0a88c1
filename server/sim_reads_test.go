package server

import (
	"math/rand/v2"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// A wrong confirmation of a read shows only for moments, and only to a read that follows a write at once.
// The probes and faults in this file aim at those moments.

// simProbeTime is for how long probes follow each step of a fault. It covers an election.
const simProbeTime = 6 * time.Second

// simSlowWrite is short enough for an election to end before a read gives up.
const simSlowWrite = 60 * time.Millisecond

// probeAfterSteps is called every second. A probe reads at all members, and again right after a write. The
// second reads must not use the confirmations of the first, which may still be under way.
func (c *configWorkload) probeAfterSteps() error {
	w := c.world
	if w.faults == 0 || time.Since(w.changed) > simProbeTime {
		return nil
	}
	runs := w.serving()
	if len(runs) == 0 {
		return nil
	}
	writer := pick(c.random, runs...)
	pause := between(c.random, 0, 700*time.Millisecond)
	w.clients.Go(func() {
		c.readProbeEverywhere()
		time.Sleep(pause)
		if !writer.paused.isClosed() && c.writeProbe(writer) {
			c.readProbeEverywhere()
		}
	})
	return nil
}

// writeProbe changes the key of the probes, and reports whether that was acknowledged.
func (c *configWorkload) writeProbe(run *simRun) bool {
	_, err := c.write(run, catalog.Change{Key: simKey("probe"), Content: c.newContent()})
	return err == nil
}

func (c *configWorkload) readProbeEverywhere() {
	for _, run := range c.world.serving() {
		c.world.clients.Go(func() { c.read(run, simKey("probe"), &catalog.Client{}) })
	}
}

// deposeUnnoticed isolates the leader while its library waits for the disk. It then takes itself for the
// leader until the disk counts as hanging, which is seconds after the others have replaced it.
func deposeUnnoticed(w *world, _ *simMachine, _ *rand.Rand) (end func()) {
	leader := w.leader()
	if leader == nil {
		return func() {}
	}
	run := leader.run.Load()
	release := run.hung.close()
	w.clients.Go(func() { w.writeProbe(run) })
	reconnect := isolateMember(w, leader, nil)
	return func() {
		release()
		reconnect()
	}
}

// crashAfterCommit kills the leader when it has acknowledged a write, before the others learn of the commit.
// Their disks are slow, so the successor leads for a moment without a commit of its own.
func crashAfterCommit(w *world, _ *simMachine, _ *rand.Rand) (end func()) {
	leader := w.leader()
	if leader == nil {
		return func() {}
	}
	undelay := w.net.Delay(20*time.Millisecond, leader.withOtherMembers())
	w.writeProbe(leader.run.Load())
	start := leader.crash()
	undelay()
	w.slowDisks.Store(true)
	w.after(simProbeTime, func() { w.slowDisks.Store(false) })
	return start
}
