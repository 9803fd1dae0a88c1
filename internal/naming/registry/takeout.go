package registry

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// TakeOutName is the name of [TakeOut] in the log.
const TakeOutName = "take-out"

// TakeOut is a durable command that takes instances out of traffic: it drains or disables them, or sets their weight to
// 0. Unlike a plain [ChangeInstances], it can guard the last available instance of a service, its changes may name
// their authors, and [MaxMarks] applies to each namespace separately.
type TakeOut struct {
	ChangeInstances
	// Guarded lists the services that must not lose their last available instance. If one would, the command changes
	// nothing, and its result is Outdated. For example, if two operators each drain one of a service's two instances at
	// the same time, the command that is second in the log fails.
	//
	// Guarded may be set only in a cluster. The log of a standalone server has neither ephemeral instances nor health,
	// so a replay could have another result.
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

// checkRestarts returns an error if a restart would replace the drain that another restart holds. A change may do that
// only if it names the other restart in EndRestart.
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

// AuthorOf returns the user of a cause. If there is no user, it returns the address of the request, or "".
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

// DiscountAwaited modifies c so that its guard does not count the currently awaited instances as ones that stay
// available. It does nothing unless c.SkipMissing is set.
//
// The guard cannot look at waits itself, because they are not in the log. But it does not count an instance that one of
// the changes takes out. So DiscountAwaited adds a dummy change that disables each awaited instance, with a requirement
// that the instance does not meet. The guard sees that change, and the command then skips it.
//
// For example, a service has the instances A and B, and B is awaited. A drain of A gets a dummy change for B, so the
// guard finds that no instance would stay, and rejects the command.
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

// Emptied returns those of the given services that would lose their last available instance if c were applied. An
// awaited instance does not count as one that stays available.
func (s *Store) Emptied(c *ChangeInstances, services []ServiceKey) []ServiceKey {
	return s.emptied(c, services, true)
}

// emptied implements [Store.Emptied]. skipsAwaited must be false when a log entry is applied, because its effect must
// not depend on waits.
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
