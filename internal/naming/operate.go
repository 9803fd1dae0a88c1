package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// ChangeInstances changes several instances of a service. If one of them does not exist or
// cannot be changed in this way, it changes none.
func (c *Core) ChangeInstances(ctx context.Context, cause command.Cause, key registry.ServiceKey, change Change, targets []registry.InstanceKey) error {
	if err := c.Sync(ctx); err != nil {
		return err
	}
	for _, target := range targets {
		if c.instance(key, target) == nil {
			return instanceMissing(key, target)
		}
	}
	return c.change(ctx, cause, key, change, targets...)
}

// Remove deregisters an instance, whoever registered it. removed is false if a
// connected client keeps it registered; such an instance is left as it is.
func (c *Core) Remove(ctx context.Context, cause command.Cause, key registry.ServiceKey, target registry.InstanceKey) (removed bool, err error) {
	if c.instance(key, target) == nil {
		if err := c.Sync(ctx); err != nil {
			return false, err
		}
	}
	if c.instance(key, target) == nil {
		return false, instanceMissing(key, target)
	}
	if c.store.HasOwner(key, target, registry.OwnerConnection) {
		return false, nil
	}
	if err := c.DeregisterAnyKind(ctx, cause, key, target); err != nil {
		return false, err
	}
	return true, nil
}

func instanceMissing(key registry.ServiceKey, target registry.InstanceKey) error {
	return command.Refusal(command.InstanceNotFound, "instance", target.IP,
		phrase.New("instance-not-found", "there is no instance %{ip}s, port %{port}d, in cluster %s of %s, namespace %s", target.IP, target.Port, target.Cluster, key.Grouped(), key.Namespace))
}
