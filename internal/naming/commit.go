package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// ifRegistered returns a change that the log applies only while its instance is registered. A change that overlaps
// a deregistration would otherwise apply to the next registration.
func (c *Core) ifRegistered(key registry.ServiceKey, change registry.OverrideChange) registry.InstanceChange {
	e := registry.InstanceChange{Service: key, OverrideChange: change}
	switch {
	case c.IsClustered():
		e.Requires = registry.RequireAny
	case c.store.HasOwner(key, change.Target, registry.OwnerDurable):
		e.Requires = registry.RequirePersistent
	}
	return e
}

// PrepareChange returns the part of a command for [Core.Commit] that makes an operator's change. The part is zero if the
// override would stay the same. The caller has called [Core.Sync].
func (c *Core) PrepareChange(key registry.ServiceKey, target registry.InstanceKey, change *Change) (registry.InstanceChange, error) {
	override, err := c.overrideChange(key, target, change)
	return c.IfListed(key, override), err
}

// IfListed returns a change that applies only while its instance is registered, unless it only ends the override of an
// instance that is gone.
func (c *Core) IfListed(key registry.ServiceKey, change registry.OverrideChange) registry.InstanceChange {
	if !c.isListed(key, change.Target) && change.Set.IsZero() {
		return registry.InstanceChange{Service: key, OverrideChange: change}
	}
	return c.ifRegistered(key, change)
}

// Commit sends an operator's action through the log as one entry. It returns a [*LastInstancesError] if the action
// would take the last available instance from one of the guarded services.
func (c *Core) Commit(ctx context.Context, cmd *registry.ChangeInstances, guarded ...registry.ServiceKey) error {
	if len(cmd.Changes) == 0 && cmd.SetMark == nil && len(cmd.EndMarks) == 0 {
		return nil
	}
	var unjudged []registry.InstanceChange
	for _, e := range cmd.Changes {
		if e.Requires == "" && c.isListed(e.Service, e.Target) {
			unjudged = append(unjudged, e)
		}
	}
	if err := c.proposeGuarded(ctx, cmd, guarded); err != nil {
		return err
	}
	return c.undoForDeparted(ctx, cmd.Cause, unjudged)
}

// undoForDeparted ends the overrides of the instances that have left while their change was stored. It is for the
// ephemeral instances of a standalone server, of which the log knows nothing. The result is that of a change
// that came just before the deregistration.
func (c *Core) undoForDeparted(ctx context.Context, cause command.Cause, changes []registry.InstanceChange) error {
	for _, e := range changes {
		if c.isListed(e.Service, e.Target) {
			continue
		}
		drop := &registry.DropOverride{Meta: c.meta(cause), Service: e.Service, Target: e.Target, KeepsValues: c.keepsValues(e.Service, e.Target)}
		if _, err := c.endOverride(ctx, drop); err != nil {
			return err
		}
	}
	return nil
}

func (c *Core) isListed(key registry.ServiceKey, target registry.InstanceKey) bool {
	return c.store.Presence(key, target).Instance
}

// proposeGuarded proposes a change unless it empties one of the guarded services. Of two concurrent changes that
// would do so together, it refuses one: a cluster checks when it applies the entry, and a standalone server holds a lock.
func (c *Core) proposeGuarded(ctx context.Context, cmd *registry.ChangeInstances, guarded []registry.ServiceKey) error {
	if !cmd.TakesOut() {
		return c.propose(ctx, cmd)
	}
	takeOut := registry.NewTakeOut(cmd, guarded)
	if !c.IsClustered() && len(guarded) > 0 {
		takeOut.Guarded = nil
		c.takingOut.Lock()
		defer c.takingOut.Unlock()
	}
	if emptied := c.store.Emptied(cmd, guarded); len(emptied) > 0 {
		return &LastInstancesError{Services: emptied}
	}
	c.store.DiscountAwaited(takeOut)
	result, err := c.proposeForResult(ctx, takeOut)
	if err != nil || !result.Outdated {
		return err
	}
	emptied := c.store.Emptied(cmd, guarded)
	if len(emptied) == 0 { // this member lists an instance that the log did not have
		emptied = guarded
	}
	return &LastInstancesError{Services: emptied}
}

// LastInstancesError refuses a change that would leave guarded services without an available instance.
type LastInstancesError struct{ Services []registry.ServiceKey }

func (e *LastInstancesError) Error() string {
	return "a service would lose its last available instance"
}
