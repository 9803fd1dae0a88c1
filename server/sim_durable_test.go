package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/linearizable"
)

const (
	// simTimeout is how long clients wait for an answer.
	simTimeout = 3 * time.Second
	// simStale is how long a member may lack a change without reporting a problem.
	simStale = 15 * time.Second
	// simStall is how long a working majority may store no change.
	simStall = 25 * time.Second
)

// ledger has the namespaces whose creation was acknowledged. They are never changed again.
type ledger struct {
	world   *world
	mu      sync.Mutex
	entries []ledgerEntry // oldest first
	active  since         // the clients write
}

type ledgerEntry struct {
	id string
	at time.Time
}

// runLedger keeps creating namespaces at each machine.
func runLedger(w *world, random *rand.Rand) []invariant {
	l := &ledger{world: w}
	for _, s := range w.machines {
		random := fork(random)
		serial := 0
		w.spawn(func() time.Duration {
			if run, _ := s.reach(s.number); run != nil && w.busy.Load() {
				serial++
				l.create(run, fmt.Sprintf("ledger-%d-%d", s.number, serial))
			}
			return between(random, time.Second, 6*time.Second)
		})
	}
	return []invariant{
		{name: "no acknowledged change is lost", settled: l.allHaveAll},
		{name: "no member serves stale data while it reports health", always: l.healthyAreCurrent},
		{name: "a majority stores changes", always: l.grows},
	}
}

func (l *ledger) create(run *simRun, id string) {
	if answer, void := run.changeNamespace(l.world.ctx, id, linearizable.Call{Op: linearizable.Create, Name: id}); !void && !answer.Unknown {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.entries = append(l.entries, ledgerEntry{id, time.Now()})
	}
}

// olderThan returns the entries that have at least an age.
func (l *ledger) olderThan(age time.Duration) []ledgerEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := slices.IndexFunc(l.entries, func(e ledgerEntry) bool { return time.Since(e.at) < age }); n >= 0 {
		return l.entries[:n]
	}
	return l.entries
}

func (r *simRun) hasAll(entries []ledgerEntry) error {
	for _, e := range entries {
		if _, ok := r.components.core.NamespaceByID(e.id); !ok {
			return fmt.Errorf("machine %d lacks %s, which was acknowledged %v ago", r.machine.number, e.id, time.Since(e.at).Round(time.Second))
		}
	}
	return nil
}

func (l *ledger) allHaveAll() error {
	for _, run := range l.world.serving() {
		if err := run.hasAll(l.olderThan(0)); err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) healthyAreCurrent() error {
	entries := l.olderThan(simStale)
	for _, run := range l.world.serving() {
		if !run.healthy.lasts(simCatchUp) {
			continue
		}
		if err := run.hasAll(entries[max(len(entries)-5, 0):]); err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) grows() error {
	l.active.set(l.world.busy.Load())
	if l.active.lasts(simStall) && l.world.majority.lasts(simStall) && len(l.olderThan(simStall)) == len(l.olderThan(0)) {
		return fmt.Errorf("none was acknowledged for %v", simStall)
	}
	return nil
}

// runNamespaces lets three operators change the same few namespaces at random members.
func runNamespaces(w *world, random *rand.Rand) []invariant {
	history := &linearizable.History{}
	for number := range 3 {
		random := fork(random)
		serial := 0
		w.spawn(func() time.Duration {
			if run, _ := pick(random, w.machines...).reach(random.IntN(len(w.machines))); run != nil && w.busy.Load() {
				// New namespaces every 30 s keep the histories short.
				id := fmt.Sprintf("n%d-%d", time.Now().Unix()/30, random.IntN(2))
				call := linearizable.Call{Op: pick(random, linearizable.Changes()...)}
				serial++
				if call.Op != linearizable.Delete {
					call.Name = fmt.Sprintf("%d-%d", number, serial)
				}
				history.Record(number, id, call, func() (linearizable.Answer, bool) { return run.changeNamespace(w.ctx, id, call) })
			}
			return between(random, 0, 3*time.Second)
		})
	}
	return []invariant{{name: "durable changes are linearizable", finally: func() error {
		for _, run := range w.serving() {
			for _, id := range history.IDs() {
				history.Record(run.machine.number, id, linearizable.Call{Op: linearizable.Read}, func() (linearizable.Answer, bool) {
					n, _ := run.components.core.NamespaceByID(id)
					return linearizable.Answer{Name: n.Name}, false
				})
			}
		}
		if history.Check(w.t) == 0 {
			return errors.New("there were none")
		}
		return nil
	}}}
}

// changeNamespace makes a change. void: it had no effect, and will have none.
func (r *simRun) changeNamespace(ctx context.Context, id string, call linearizable.Call) (answer linearizable.Answer, void bool) {
	ctx, cancel := context.WithTimeout(ctx, simTimeout+time.Second)
	defer cancel()
	cause := command.Cause{Kind: command.CauseRequest}
	n := registry.Namespace{ID: id, Name: call.Name}
	var err error
	switch call.Op {
	case linearizable.Create:
		err = r.components.core.CreateNamespace(ctx, cause, n)
	case linearizable.Rename:
		err = r.components.core.UpdateNamespace(ctx, cause, n)
	default:
		err = r.components.core.DeleteNamespace(ctx, cause, id)
	}
	refusal, _ := errors.AsType[*command.Error](err)
	switch {
	case r.ended.Load(): // the member crashed, so nobody got an answer
		return linearizable.Answer{Unknown: true}, false
	case err == nil:
		return linearizable.Answer{}, false
	case refusal == nil || strings.Contains(refusal.Error(), "may still take effect"):
		return linearizable.Answer{Unknown: true}, false
	case refusal.Code == command.NamespaceExists || refusal.Code == command.NamespaceNotFound:
		return linearizable.Answer{Refused: true}, false
	}
	return linearizable.Answer{}, true
}

// runPersistent registers persistent instances, which sometimes stop or begin to answer probes. Half
// of them do not answer at first.
func runPersistent(w *world, random *rand.Rand) []invariant {
	service := simService()
	service.Name = "db"
	var up [6]atomic.Bool // by port, from 1
	var registered atomic.Int32
	for n := range len(up) / 2 {
		up[n].Store(true)
	}
	w.answers = func(port int32) bool { return up[port-1].Load() }
	w.spawn(func() time.Duration {
		if runs := w.serving(); len(runs) > 0 && int(registered.Load()) < len(up) {
			ctx, cancel := context.WithTimeout(w.ctx, simTimeout)
			defer cancel()
			i := registry.Instance{IP: "10.0.0.3", Port: registered.Load() + 1, Cluster: registry.DefaultCluster, Weight: 1, Healthy: true, Enabled: true}
			if runs[0].components.core.Register(ctx, command.Cause{}, naming.Registration{Service: service, Instance: i}) == nil {
				registered.Add(1)
				return 0
			}
		}
		if one := &up[random.IntN(len(up))]; random.IntN(20) == 0 && w.busy.Load() {
			one.Store(!one.Load())
		}
		return time.Second
	})
	return []invariant{{name: "members know the health of persistent instances", settled: func() error {
		for _, run := range w.serving() {
			view, _ := run.components.core.View(service)
			if view == nil || len(view.Instances) != len(up) {
				return fmt.Errorf("machine %d does not list all of them", run.machine.number)
			}
			for _, i := range view.Instances {
				if i.Healthy != w.answers(i.Port) {
					return fmt.Errorf("machine %d lists the one at port %d with healthy=%t", run.machine.number, i.Port, i.Healthy)
				}
			}
		}
		return nil
	}}}
}
