package server

import (
	"errors"
	"fmt"
	"slices"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// simRecord tells the judge of a workload what the members list. The clients add their own facts.
type simRecord struct {
	*listtest.Judge
	world    *world
	services []registry.ServiceKey
	// entries returns the entries of an instance.
	entries func(*registry.Instance) []listtest.Entry
	// sampleClients is called every second while nothing else runs. It returns the connections that carry messages.
	sampleClients func() []int

	views map[*simRun][]*registry.View // of the previous second, for each service
}

// start begins the record, and returns the guarantees for lists as invariants.
func (r *simRecord) start() []invariant {
	w := r.world
	r.Judge = listtest.New()
	w.judges = append(w.judges, r.Judge)
	w.onEvents = append(w.onEvents, r.noteEvent)
	w.t.Cleanup(func() { r.Keep(w.t.Failed(), w.t.Logf) })
	all := []invariant{{always: r.sample}, {name: "lists are right after the faults", settled: r.difference}}
	for _, g := range listtest.Guarantees() {
		all = append(all, invariant{name: "a guarantee for lists", always: func() error { return r.finding(g) }})
	}
	return all
}

// wrongList builds its text only when it is reported. While a cluster settles, most errors are dropped.
type wrongList struct {
	judge   *listtest.Judge
	finding listtest.Finding
}

func (e wrongList) Error() string { return e.judge.Explain(e.finding) }

func (r *simRecord) finding(g listtest.Guarantee) error {
	for _, f := range r.Findings() {
		if f.Guarantee == g {
			return wrongList{r.Judge, f}
		}
	}
	return nil
}

// difference returns the first difference for each guarantee.
func (r *simRecord) difference() (err error) {
	seen := map[listtest.Guarantee]bool{}
	for _, d := range r.Differences() {
		if !seen[d.Guarantee] {
			seen[d.Guarantee] = true
			err = errors.Join(err, wrongList{r.Judge, d.Finding})
		}
	}
	return err
}

// noteEvent records each change of a member's list, even if it is undone at once.
func (r *simRecord) noteEvent(run *simRun, event *registry.Event) {
	if run.isReturn(event) {
		r.Add(listtest.Return{Instance: fmt.Sprint(event.Service, event.Instance.Key(), " at ", run.name())})
	}
	if event.Instance == nil || !event.ChangesView() || !slices.Contains(r.services, event.Service) {
		return
	}
	change := listtest.Change{Member: run.name(), Service: event.Service.Name, Cause: fmt.Sprintf("%s: %s", event.Kind, event.Cause.String())}
	if event.Kind == registry.InstanceRemoved {
		change.Before = r.entries(event.Instance)
	} else {
		change.After = r.entries(event.Instance)
	}
	if event.Before != nil {
		change.Before = r.entries(event.Before)
	}
	r.Add(change)
}

// isReturn reports whether an event shows that a new connection has taken over an awaited instance.
func (r *simRun) isReturn(e *registry.Event) bool {
	isTakeover := e.Kind == registry.OwnerRemoved && e.Cause.Op != "deregister"
	return isTakeover && r.machine.run.Load() == r && r.components.store.WaitOf(e.Owner.Client) != nil
}

// sample records the lists that have changed, and has all lists judged.
func (r *simRecord) sample() error {
	synctest.Wait() // no member is in the middle of a change
	check := listtest.Check{Logs: map[string]listtest.Log{}, Carrying: r.sampleClients()}
	views := map[*simRun][]*registry.View{}
	for _, run := range r.world.serving() {
		check.Logs[run.name()] = run.logState()
		for n, service := range r.services {
			view, _ := run.components.core.View(service) // no service is disabled
			views[run] = append(views[run], view)
			if known := r.views[run]; known == nil || known[n] != view {
				r.Add(listtest.List{Observer: run.name(), Service: service.Name, Entries: r.entriesOf(view)})
			}
		}
	}
	r.views = views
	r.Add(check)
	return nil
}

func (r *simRecord) entriesOf(view *registry.View) (all []listtest.Entry) {
	if view == nil {
		return nil
	}
	for _, i := range view.Instances {
		all = append(all, r.entries(i)...)
	}
	return all
}

// name names the process in a record.
func (r *simRun) name() string {
	return fmt.Sprintf("machine %d (start %d)", r.machine.number, r.number)
}

// logState returns the state of a member's log. It is not known for a standalone server, or while the disk is blocked.
func (r *simRun) logState() listtest.Log {
	if r.components.replica == nil || r.paused.isClosed() || r.hung.isClosed() || r.machine.world.slowDisks.Load() || r.ended.Load() {
		return listtest.Log{Provisional: true}
	}
	provisional := r.components.replica.Pending() > 0
	return listtest.Log{Applied: r.components.log.Stats().Applied, Provisional: provisional}
}

// record adds a fact to the records of all workloads.
func (w *world) record(fact listtest.Fact) {
	for _, j := range w.judges {
		j.Add(fact)
	}
}

// recordCluster records what [world.observe] has found.
func (w *world) recordCluster() {
	c := listtest.Cluster{
		Majority: w.majority.lasts(0), Throttled: w.isQuorumThrottled(), Degraded: w.isDegraded(),
		Disturbed: !w.hasRecovered(), Overlapped: w.overlapped, Changed: w.changed,
	}
	for _, s := range w.machines {
		c.Silent = c.Silent || s.isSilent()
		if w.lastLeader != nil {
			open, _ := w.net.Path(w.lastLeader.address(), s.address())
			c.Unreached = c.Unreached || !open
		}
		if s == w.lastLeader {
			c.Leader = fmt.Sprint("machine ", s.number)
		}
		if run := s.run.Load(); run != nil {
			c.Members = append(c.Members, listtest.Member{
				Name: run.name(), Started: run.started, Ready: run.healthy.lasts(0), Current: run.current.lasts(0), Leads: run.components.log.IsLeader(),
				HasLeader: run.components.log.HasLeader(), Late: run.logState().Provisional || run.components.configs.IsBehind(), Isolated: s.isIsolated(),
			})
		}
	}
	w.record(c)
}

// isIsolated reports whether all links between the member of the machine and the others are cut in both directions.
func (s *simMachine) isIsolated() bool {
	return !slices.ContainsFunc(s.world.machines, func(other *simMachine) bool {
		there, _ := s.world.net.Path(s.address(), other.address())
		back, _ := s.world.net.Path(other.address(), s.address())
		return other != s && (there || back)
	})
}

// isDegraded returns the field Degraded of [listtest.Cluster]. It looks only at the injected faults, and asks no member.
func (w *world) isDegraded() bool {
	var linked []string
	for _, s := range w.machines {
		switch run := s.process; {
		case run == nil:
		case run.hasOwnFault():
			return true
		case !s.isIsolated():
			linked = append(linked, s.address())
		}
	}
	for _, from := range linked {
		for _, to := range linked {
			if open, delay := w.net.Path(from, to); from != to && (!open || delay > 0 || w.net.IsThrottled(from, to)) {
				return true
			}
		}
	}
	return w.slowDisks.Load()
}

// isQuorumThrottled reports whether no member can reach a majority without a slow link.
func (w *world) isQuorumThrottled() bool {
	return !slices.ContainsFunc(w.machines, func(from *simMachine) bool {
		quick := 0
		for _, to := range w.machines {
			open, delay := w.net.Path(from.address(), to.address())
			if to.inMajority.Load() && (to == from || open && delay == 0 && !w.net.IsThrottled(from.address(), to.address())) {
				quick++
			}
		}
		return from.inMajority.Load() && quick > len(w.machines)/2
	})
}
