package registry

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// TakeOutName is the name of [TakeOut] in the log.
const TakeOutName = "take-out"

// TakeOut is a durable command: a [ChangeInstances] that takes instances out of traffic. Its changes may name their
// authors, and [MaxMarks] applies to each namespace.
type TakeOut struct {
	ChangeInstances
	// Guarded lists the services that must not lose their last available instance. If one would, the command changes
	// nothing, and its result is Outdated. Only a cluster may set it: the log of a standalone server has neither
	// ephemeral instances nor health, so a replay could have another result.
	Guarded []ServiceKey `json:"guarded,omitempty"`
}

func (c *TakeOut) apply(s *Store) (Result, error) {
	if err := c.checkRestarts(s); err != nil {
		return Result{}, err
	}
	if len(s.emptied(&c.ChangeInstances, c.Guarded, false)) > 0 { // see [Store.DiscountAwaited]
		return Result{Outdated: true}, nil
	}
	return c.applyWithLimit(s, func(m *Mark) bool { return m.Namespace == c.SetMark.Namespace })
}

// checkRestarts refuses to replace the drain of another restart, unless the change names that restart in EndRestart.
func (c *TakeOut) checkRestarts(s *Store) error {
	for i := range c.Changes {
		e := &c.Changes[i]
		id := e.Set.Drain.RestartID()
		if id == "" {
			continue
		}
		o, _ := s.Override(e.Service, e.Target)
		if holder := o.Drain.RestartID(); holder != "" && holder != id && holder != e.EndRestart {
			return RestartInProgress(o.Drain)
		}
	}
	return nil
}

// TakesOut reports whether the override keeps calls away from its instance.
func (o *Override) TakesOut() bool { return o.Drain != nil || o.disables() || o.HasZeroWeight() }

func (o *Override) disables() bool { return o.Enabled != nil && !*o.Enabled }

// TakesOut reports whether the command takes anything out of traffic.
func (c *ChangeInstances) TakesOut() bool {
	return c.SetMark != nil || slices.ContainsFunc(c.Changes, func(e InstanceChange) bool { return e.Set.TakesOut() })
}

// AuthorOf returns the user of a cause, or else its address.
func AuthorOf(cause command.Cause) string {
	if cause.Actor == "" && cause.From.IsValid() {
		return cause.From.String()
	}
	return cause.Actor
}

// NewTakeOut returns a command that makes the changes of c, and records their author and time.
func NewTakeOut(c *ChangeInstances, guarded []ServiceKey) *TakeOut {
	origin := &Origin{Author: AuthorOf(c.Cause), Since: c.At.Wall}
	cmd := &TakeOut{ChangeInstances: *c, Guarded: guarded}
	cmd.Changes = slices.Clone(c.Changes)
	for i := range cmd.Changes {
		set := &cmd.Changes[i].Set
		if set.Drain != nil {
			set.Drain = new(*set.Drain)
			set.Drain.Author = origin.Author
		}
		if set.disables() {
			set.DisabledBy = origin
		}
		if set.HasZeroWeight() {
			set.ZeroedBy = origin
		}
	}
	return cmd
}

// DiscountAwaited lets the guard of a command ignore the instances that are awaited now, although the log knows no waits.
// The guard ignores each instance that a change takes out. So each awaited instance gets such a change, with a
// requirement that it does not meet, and the log skips that change after the guard.
func (s *Store) DiscountAwaited(c *TakeOut) {
	if !c.SkipMissing {
		return
	}
	for _, service := range c.Guarded {
		for key := range s.Awaited(service) {
			change := InstanceChange{Service: service, OverrideChange: OverrideChange{Target: key, Set: Override{Enabled: new(false)}}, Requires: RequirePersistent}
			if change.isMissing(s) {
				c.Changes = append(c.Changes, change)
			}
		}
	}
}

// Emptied returns those of the given services from which a command would take the last available instance. An awaited
// instance does not count as one that stays.
func (s *Store) Emptied(c *ChangeInstances, services []ServiceKey) []ServiceKey {
	return s.emptied(c, services, true)
}

func (s *Store) emptied(c *ChangeInstances, services []ServiceKey, skipsAwaited bool) (emptied []ServiceKey) {
	taken := map[InstanceRef]bool{}
	for i := range c.Changes {
		e := &c.Changes[i]
		taken[InstanceRef{e.Service, e.Target.identity()}] = e.Set.TakesOut()
	}
	for _, key := range services {
		var awaited map[InstanceKey]*Wait
		if skipsAwaited {
			awaited = s.Awaited(key)
		}
		staysAvailable := func(i *Instance) bool {
			id := i.Key().identity()
			isMarked := c.SetMark != nil && c.SetMark.Covers(key, i)
			return i.IsAvailable() && !isMarked && !taken[InstanceRef{key, id}] && awaited[id] == nil
		}
		view := s.View(key)
		if view != nil && slices.ContainsFunc(view.Instances, (*Instance).IsAvailable) && !slices.ContainsFunc(view.Instances, staysAvailable) {
			emptied = append(emptied, key)
		}
	}
	return emptied
}
