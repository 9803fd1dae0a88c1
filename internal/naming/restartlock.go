package naming

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// The drain of a restart is also a lock: an instance has at most one such drain. Otherwise one restart could return a
// process to traffic just before another restart stops it.
//
// The drain must outlive a restart program that fails or is killed, but the lock must not. So the program sends
// keep-alives to any member, and a new restart takes over the drain when they have stopped. The log decides who holds the
// drain. Keep-alives stay in memory, so they need no leader.

const (
	// keepAliveTimeout is how long a new restart waits for a keep-alive of the restart that holds the drain.
	keepAliveTimeout = 3 * time.Second
	// keepAlivePoll is the pause between two checks during that wait.
	keepAlivePoll = 250 * time.Millisecond
	// callKeepAlives is the path of the call that asks another member for its keep-alives.
	callKeepAlives = "restart-keep-alives"
)

// keepAlives has the latest keep-alive of each restart at this server. The zero value is ready for use.
type keepAlives struct {
	mu   sync.Mutex
	byID map[string]keepAlive
}

type keepAlive struct {
	at     time.Time
	isLast bool
}

// KeepRestartAlive records that a restart is still running or, with isLast, that it has exited. It ignores a restart that
// holds no drain. id must not be request memory.
func (c *Core) KeepRestartAlive(id string, isLast bool) {
	holdsDrain := map[string]bool{}
	c.store.EachOverride(func(_ registry.ServiceKey, _ registry.InstanceKey, o *registry.Override) {
		if holder := o.Drain.RestartID(); holder != "" {
			holdsDrain[holder] = true
		}
	})
	k := &c.keepAlives
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byID == nil {
		k.byID = map[string]keepAlive{}
	}
	k.byID[id] = keepAlive{at: time.Now(), isLast: isLast || k.byID[id].isLast}
	maps.DeleteFunc(k.byID, func(id string, _ keepAlive) bool { return !holdsDrain[id] })
}

// planRestart plans the drain of a restart. It takes over the drains of abandoned restarts, which can take
// [keepAliveTimeout]. It refuses with [registry.RestartInProgress] if another restart is still running.
func (c *Core) planRestart(ctx context.Context, order Order, a Address, mayChange Permit) (*Plan, error) {
	plan, err := c.planAddress(ctx, order, a, mayChange)
	if err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(c.restartDrainsAt(a, plan.Targets(), mayChange), func(d restartDrain) bool { return d.drain.RestartID() == order.Restart })
	if len(others) == 0 {
		return plan, nil
	}
	if err := c.awaitAbandoned(ctx, others); err != nil {
		return nil, err
	}
	plan, err = c.planAddress(ctx, order, a, mayChange) // the instances may have changed during the wait
	if err != nil {
		return nil, err
	}
	for _, abandoned := range others {
		c.addTakeover(plan, abandoned)
	}
	return plan, nil
}

// addTakeover lets a plan replace the drain of an abandoned restart. The plan also takes over the drain of an absent
// instance, which would otherwise stay drained when it returns.
func (c *Core) addTakeover(plan *Plan, abandoned restartDrain) {
	key := abandoned.Instance.Key()
	for n := range plan.command.Changes {
		if e := &plan.command.Changes[n]; e.Service == abandoned.Service && e.Target.Identity() == key {
			e.EndRestart = abandoned.drain.RestartID()
			return
		}
	}
	if o, _ := c.store.Override(abandoned.Service, key); o.Drain.RestartID() == abandoned.drain.RestartID() {
		change := registry.OverrideChange{Target: key, Set: registry.Override{Drain: plan.drain()}, EndRestart: abandoned.drain.RestartID()}
		plan.command.Changes = append(plan.command.Changes, registry.InstanceChange{Service: abandoned.Service, OverrideChange: change})
	}
}

// awaitAbandoned waits until the restarts that hold some drains have exited or timed out. It returns an error as soon
// as one of these restarts sends a keep-alive.
func (c *Core) awaitAbandoned(ctx context.Context, drains []restartDrain) error {
	pending := map[string]*registry.Drain{}
	for _, d := range drains {
		pending[d.drain.RestartID()] = d.drain
	}
	began := time.Now()
	for len(pending) > 0 {
		waited := time.Since(began)
		report := c.recentKeepAlives(ctx, keepAliveQuestion{IDs: slices.Sorted(maps.Keys(pending)), Within: waited})
		for _, id := range report.Exited {
			delete(pending, id)
		}
		for _, id := range report.Running {
			if drain := pending[id]; drain != nil {
				return registry.RestartInProgress(drain)
			}
		}
		if len(pending) == 0 || waited >= keepAliveTimeout || !sleep.For(ctx, keepAlivePoll) {
			break
		}
	}
	return ctx.Err()
}

// keepAliveQuestion asks which restarts have sent a keep-alive within a time, and which have exited.
type keepAliveQuestion struct {
	IDs    []string      `json:"ids"`
	Within time.Duration `json:"within"`
}

// keepAliveReport answers a [keepAliveQuestion] with IDs.
type keepAliveReport struct {
	Running []string `json:"running,omitempty"`
	Exited  []string `json:"exited,omitempty"`
}

// recentKeepAlives answers a question with the keep-alives at all members that reply.
func (c *Core) recentKeepAlives(ctx context.Context, q keepAliveQuestion) keepAliveReport {
	report := c.keepAlives.report(q)
	if c.others == nil {
		return report
	}
	question, err := json.Marshal(q)
	if err != nil {
		panic("naming: strings must encode: " + err.Error())
	}
	for _, reply := range c.others.Ask(ctx, callKeepAlives, question) {
		var theirs keepAliveReport
		if reply.Err == nil && json.Unmarshal(reply.Answer, &theirs) == nil {
			report.Running = append(report.Running, theirs.Running...)
			report.Exited = append(report.Exited, theirs.Exited...)
		}
	}
	return report
}

func (k *keepAlives) report(q keepAliveQuestion) (report keepAliveReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, id := range q.IDs {
		switch latest, isKnown := k.byID[id]; {
		case latest.isLast:
			report.Exited = append(report.Exited, id)
		case isKnown && time.Since(latest.at) < q.Within:
			report.Running = append(report.Running, id)
		}
	}
	return report
}

// answerKeepAlives answers a [keepAliveQuestion] of another member.
func (c *Core) answerKeepAlives(_ context.Context, question []byte) ([]byte, error) {
	var q keepAliveQuestion
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, fmt.Errorf("cannot decode the query from another member: %w", err)
	}
	return json.Marshal(c.keepAlives.report(q))
}
