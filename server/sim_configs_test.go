package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// simSetKeys is the number of keys that are always written together.
	simSetKeys = 4
	// simLargeWrites is the number of writes of a seed that are stored in parts.
	simLargeWrites = 2
)

// configWorkload changes three kinds of configurations at random members: a counter with
// compare-and-set, a set of keys that are written together, and a key that gets all other changes.
type configWorkload struct {
	world  *world
	random *rand.Rand // for the goroutine of the test
	large  int        // large writes so far

	stale, outdated, missing, unordered, sentBack, loops breach

	mu           sync.Mutex
	serial       int              // makes contents unique
	acknowledged map[string]int64 // the highest acknowledged version by data ID
	counts       map[int64]string // the content of each version of the counter that anybody has seen
	attempts     map[int64]int    // compare-and-sets that may have an effect, by the version that they replace
	currentReads int
}

func simKey(dataID string) catalog.Key { return catalog.Key{Group: "DEFAULT_GROUP", DataID: dataID} }

// simConfigLimits returns other limits for each machine.
func simConfigLimits(machine int) configs.Config {
	c := configs.DefaultConfig()
	c.HistoryVersions = 2 + 3*machine
	c.HistoryAge = time.Duration(1+machine) * time.Minute
	c.HistorySize = 8 << 10 << machine
	return c
}

func runConfigs(w *world, random *rand.Rand) []invariant {
	c := &configWorkload{world: w, random: fork(random), acknowledged: map[string]int64{}, counts: map[int64]string{}, attempts: map[int64]int{}}
	for _, change := range []func(*simRun, *rand.Rand){c.increment, c.increment, c.writeSet, c.churn} {
		random := fork(random)
		w.spawn(func() time.Duration {
			if run := w.anyMember(random); run != nil && w.busy.Load() {
				change(run, random)
			}
			return between(random, 0, 10*time.Second)
		})
	}
	w.writeProbe = c.writeProbe
	listeners := []*simListener{newSimListener(c, 0, fork(random)), newSimListener(c, 1, fork(random))}
	w.spawn(listeners[0].connect)
	w.spawn(listeners[1].poll)
	loyal := &simPoller{configWorkload: c, client: catalog.Client{Address: "10.2.1.1"}, next: random.IntN(len(w.machines))}
	rotating := &simPoller{configWorkload: c, client: catalog.Client{Address: "10.2.1.2"}, inTurn: true}
	w.spawn(loyal.step)
	w.spawn(rotating.step)
	return []invariant{
		{name: "a member serves outdated content only as a last resort", always: c.outdated.err},
		{name: "changes reach HTTP listeners", always: func() error { return errors.Join(loyal.getsChanges(), rotating.getsChanges()) }},
		{name: "no acknowledged publish is lost", settled: c.allHaveAll},
		{name: "a change of several keys is whole or absent", always: c.setsAreWhole},
		{name: "a read that syncs sees every acknowledged write", always: c.stale.err, finally: c.wasUsed},
		{name: "an existing configuration is never reported as missing", always: c.missing.err},
		{name: "compare-and-set is linearizable", always: c.unordered.err},
		{name: "a listener is not sent back to older content", always: c.sentBack.err},
		{name: "listeners do not loop", always: c.loops.err},
		{name: "listeners end with the last content", settled: func() error { return errors.Join(listeners[0].hasLast(), listeners[1].hasLast()) }},
		{name: "members have the same versions", settled: c.snapshotsAgree},
		{always: c.writeLargeBeforeFault},
		{always: c.probeAfterSteps},
	}
}

// anyMember returns the server of a random machine for a client at another one, or nil if it does not
// answer.
func (w *world) anyMember(random *rand.Rand) *simRun {
	run, _ := pick(random, w.machines...).reach(random.IntN(len(w.machines)))
	return run
}

func (c *configWorkload) newContent() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serial++
	return fmt.Sprint("content ", c.serial)
}

// write stores changes. The error is ConfigConflict only if the member has answered so.
func (c *configWorkload) write(run *simRun, changes ...catalog.Change) ([]catalog.Outcome, error) {
	ctx, cancel := context.WithTimeout(c.world.ctx, simTimeout)
	defer cancel()
	outcomes, err := run.components.configs.Write(ctx, configs.Request{Changes: changes})
	if run.ended.Load() {
		return nil, errors.New("the member has crashed")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range outcomes {
		c.acknowledged[o.Key.DataID] = max(c.acknowledged[o.Key.DataID], numberOf(o.Version))
	}
	return outcomes, err
}

func numberOf(v *catalog.Version) int64 {
	if v == nil {
		return 0
	}
	return v.Number
}

func (c *configWorkload) lastAcknowledged(dataID string) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acknowledged[dataID]
}

// read reads a key and checks the answer, unless the key may have been deleted.
func (c *configWorkload) read(run *simRun, key catalog.Key, client *catalog.Client) (v *catalog.Version, ok bool) {
	store := run.components.configs
	least := c.lastAcknowledged(key.DataID)
	wasBehind := store.Stats().Behind
	answer, err := store.Read(c.world.ctx, key, client)
	if err != nil || run.ended.Load() || c.world.ctx.Err() != nil {
		return nil, false
	}
	v = answer.Version
	switch {
	case key.DataID == "churn":
	case v == nil && least > 0:
		c.missing.reportf("machine %d does not find %s", run.machine.number, key)
	case wasBehind || store.Stats().Behind:
		if numberOf(v) < least {
			c.checkOutdated(run, numberOf(v), least)
		}
	case numberOf(v) < least:
		c.stale.reportf("machine %d returns version %d of %s after %d was acknowledged", run.machine.number, v.Number, key, least)
	default:
		c.mu.Lock()
		c.currentReads++
		c.mu.Unlock()
	}
	return v, true
}

// increment replaces the counter if it is still as it was read. That is linearizable if each version
// has one content, a success follows the latest version, and a conflict has a cause.
func (c *configWorkload) increment(run *simRun, random *rand.Rand) {
	change := catalog.Change{Key: simKey("counter"), Content: c.newContent()}
	before, ok := c.read(run, change.Key, &catalog.Client{})
	time.Sleep(between(random, 0, 2*time.Second)) // for conflicts
	run = c.world.anyMember(random)
	if !ok || run == nil {
		return
	}
	base := numberOf(before)
	if before != nil && random.IntN(2) == 0 {
		change.IfMD5 = before.MD5.String()
	} else {
		change.IfVersion = &base
	}
	c.mu.Lock()
	c.noteCount(before)
	c.attempts[base]++
	latest := c.acknowledged["counter"]
	c.mu.Unlock()

	outcomes, err := c.write(run, change)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.noteCount(outcomes[0].Version)
		if outcomes[0].Version.Number != base+1 || base < latest {
			c.unordered.reportf("machine %d replaced version %d by %d after %d was acknowledged", run.machine.number, base, outcomes[0].Version.Number, latest)
		}
	} else if refusal, ok := errors.AsType[*command.Error](err); ok && refusal.Code == command.ConfigConflict {
		c.attempts[base]--
		if c.attempts[base] == 0 {
			c.unordered.reportf("machine %d reports a conflict, but nobody else has replaced version %d", run.machine.number, base)
		}
	}
}

// noteCount records a version of the counter. The caller holds mu.
func (c *configWorkload) noteCount(v *catalog.Version) {
	if v == nil {
		return
	}
	if other, ok := c.counts[v.Number]; ok && other != v.Content {
		c.unordered.reportf("version %d is both %q and %q", v.Number, other, v.Content)
	}
	c.counts[v.Number] = v.Content
}

func setKey(n int) catalog.Key { return simKey(fmt.Sprint("set-", n)) }

// setChanges gives all keys of the set one new content.
func (c *configWorkload) setChanges(padding int) (changes []catalog.Change) {
	content := c.newContent() + strings.Repeat(" ", padding)
	for n := range simSetKeys {
		changes = append(changes, catalog.Change{Key: setKey(n), Content: content})
	}
	return changes
}

func (c *configWorkload) writeSet(run *simRun, _ *rand.Rand) {
	_, _ = c.write(run, c.setChanges(0)...) // either outcome is allowed
}

// writeLargeBeforeFault begins a write of two parts just before the next step of a fault, which may
// then come between the parts.
func (c *configWorkload) writeLargeBeforeFault() error {
	w := c.world
	if w.faults == 0 || len(w.steps) == 0 || time.Until(w.steps[0].at) > time.Second || c.large == simLargeWrites {
		return nil
	}
	if run := w.anyMember(c.random); run != nil && c.random.IntN(2) == 0 {
		c.large++
		wait := time.Until(w.steps[0].at) - between(c.random, 0, 10*time.Millisecond)
		w.clients.Go(func() {
			time.Sleep(wait)
			_, _ = c.write(run, c.setChanges(260<<10/simSetKeys)...) // either outcome is allowed
		})
	}
	return nil
}

// churn makes any change of one key. Many are refused, such as a promotion without a gray version.
func (c *configWorkload) churn(run *simRun, random *rand.Rand) {
	change := pick(random,
		catalog.Change{Content: c.newContent()},
		catalog.Change{Content: c.newContent(), Gray: &catalog.Rule{Tag: "canary"}},
		catalog.Change{Action: catalog.Rollback}, catalog.Change{Action: catalog.Promote}, catalog.Change{Action: catalog.Delete},
	)
	change.Key = simKey("churn")
	_, _ = c.write(run, change)
}

func (c *configWorkload) setsAreWhole() error {
	synctest.Wait() // no command is being applied
	for _, run := range c.world.serving() {
		first := run.components.configs.Peek(setKey(0)).Live("")
		for n := range simSetKeys {
			if v := run.components.configs.Peek(setKey(n)).Live(""); v.Sum() != first.Sum() {
				return fmt.Errorf("machine %d has version %d of %s and %d of %s", run.machine.number, numberOf(first), setKey(0), numberOf(v), setKey(n))
			}
		}
	}
	return nil
}

func (c *configWorkload) allHaveAll() error {
	for _, run := range c.world.serving() {
		if run.components.configs.Stats().Behind {
			return fmt.Errorf("machine %d cannot sync", run.machine.number)
		}
		for _, key := range []catalog.Key{simKey("counter"), setKey(0)} {
			if have, want := numberOf(run.components.configs.Peek(key).Live("")), c.lastAcknowledged(key.DataID); have < want {
				return fmt.Errorf("machine %d has version %d of %s, but %d was acknowledged", run.machine.number, have, key, want)
			}
		}
	}
	return nil
}

func (c *configWorkload) snapshotsAgree() error {
	var first []byte
	for n, run := range c.world.serving() {
		var snapshot bytes.Buffer
		if write := run.components.configs.Comparable(); write != nil {
			if err := write(&snapshot); err != nil {
				return err
			}
		}
		if n == 0 {
			first = snapshot.Bytes()
		} else if !bytes.Equal(first, snapshot.Bytes()) {
			return fmt.Errorf("machine %d has\n%s\nand another one\n%s", run.machine.number, &snapshot, first)
		}
	}
	return nil
}

func (c *configWorkload) wasUsed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.currentReads == 0 || len(c.acknowledged) == 0 {
		return fmt.Errorf("only %d reads have synced, and %d keys were written", c.currentReads, len(c.acknowledged))
	}
	return nil
}
