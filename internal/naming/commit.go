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

// commit sends an operator's action through the log as one entry. It returns a [*LastInstancesError] if the action
// would take the last available instance from one of the guarded services.
func (c *Core) commit(ctx context.Context, cmd *registry.ChangeInstances, guarded ...registry.ServiceKey) error {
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
