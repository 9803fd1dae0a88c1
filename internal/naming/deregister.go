package naming

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Deregister removes an instance that was registered over HTTP or is persistent. For its override
// see [Core.keepsValues]. It does nothing when there is no such instance.
func (c *Core) Deregister(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey, ephemeral bool) error {
	_, err := c.deregister(ctx, cause, key, instance, ownerKind(ephemeral))
	return err
}

// deregister removes the registration of an HTTP client, or the persistent one. removed is false if it is known that
// there was none.
func (c *Core) deregister(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey, kind registry.OwnerKind) (removed bool, err error) {
	cmd := &registry.Deregister{Meta: c.meta(cause), Service: key, Owner: registry.Owner{Kind: kind}, Instance: instance, EndsOverride: true}
	cmd.KeepsValues = c.keepsValues(key, instance)
	var result registry.Result
	if kind == registry.OwnerDurable {
		result, err = c.deregisterPersistent(ctx, cmd)
	} else {
		result, err = c.deregisterEphemeral(ctx, cmd)
	}
	return err == nil && !result.Unknown, err
}

func (c *Core) deregisterPersistent(ctx context.Context, cmd *registry.Deregister) (registry.Result, error) {
	found := c.store.HasOwner(cmd.Service, cmd.Instance, registry.OwnerDurable)
	if err := c.syncBefore(ctx, removing(found)); err != nil {
		return registry.Result{}, err
	}
	if !c.store.HasOwner(cmd.Service, cmd.Instance, registry.OwnerDurable) {
		return registry.Result{Unknown: true}, nil // nothing to record in the durable log
	}
	return c.proposeForResult(ctx, cmd)
}

// deregisterEphemeral applies deregistrations of ephemeral instances, and returns the result of the last one.
//
// In a cluster, a deregistration and the end of its override are one entry of the log. They are two steps on a
// standalone server, whose log has no ephemeral instances.
func (c *Core) deregisterEphemeral(ctx context.Context, commands ...*registry.Deregister) (last registry.Result, err error) {
	if c.replica == nil || len(commands) == 0 {
		return c.deregisterStandalone(ctx, commands)
	}
	return c.replica.Deregister(ctx, slices.Clone(commands)) // the copy keeps the list of a standalone server on the stack
}

func (c *Core) deregisterStandalone(ctx context.Context, commands []*registry.Deregister) (last registry.Result, err error) {
	var overrides []*registry.Deregister
	for _, cmd := range commands {
		endsOverride := cmd.EndsOverride
		cmd.EndsOverride = false
		last, _ = c.store.Apply(cmd) // never fails
		if endsOverride && !last.KeepsOverride {
			overrides = append(overrides, cmd)
		}
	}
	for _, cmd := range overrides {
		if _, err := c.endOverride(ctx, cmd.DropOverride()); err != nil {
			return last, err
		}
	}
	return last, nil
}

// DeregisterAddress is [Core.Deregister] for 2.x and later, where an address identifies an
// instance regardless of its cluster. The cluster of named matters only for [Core.leaveTombstones].
func (c *Core) DeregisterAddress(ctx context.Context, cause command.Cause, key registry.ServiceKey, named registry.InstanceKey, ephemeral bool) error {
	kind := ownerKind(ephemeral)
	isOwned := func(i *registry.Instance) bool { return c.store.HasOwner(key, i.Key(), kind) }
	// Persistent instances need a leader anyway, so the member also looks for those that it lacks in other clusters.
	found := ephemeral && slices.ContainsFunc(c.store.InstancesAt(key, named.IP, named.Port), isOwned)
	if err := c.syncBefore(ctx, removing(found)); err != nil {
		return err
	}
	needsTombstone := ephemeral
	for _, i := range c.store.InstancesAt(key, named.IP, named.Port) {
		// The instance of a connection stays, but the history records the request.
		if !isOwned(i) && !(ephemeral && i.Ephemeral) {
			continue
		}
		if err := c.Deregister(ctx, cause, key, i.Key(), ephemeral); err != nil {
			return err
		}
		needsTombstone = needsTombstone && i.Cluster != named.Cluster
	}
	if needsTombstone {
		return c.leaveTombstones(ctx, cause, key, named)
	}
	return nil
}

// leaveTombstones records the deregistration of ephemeral instances that this member does not list. A member that is cut off
// may have accepted their registration earlier, and would otherwise bring them back when it returns. Their overrides stay.
func (c *Core) leaveTombstones(ctx context.Context, cause command.Cause, key registry.ServiceKey, instances ...registry.InstanceKey) error {
	if c.replica == nil {
		return nil
	}
	commands := make([]*registry.Deregister, len(instances))
	for n, instance := range instances {
		commands[n] = &registry.Deregister{Meta: c.meta(cause), Service: key, Owner: registry.Owner{Kind: registry.OwnerHTTP}, Instance: instance}
	}
	_, err := c.deregisterEphemeral(ctx, commands...)
	return err
}

// DeregisterInAnyCluster is [Core.DeregisterAddress] for clients with heartbeats. It needs no leader for an ephemeral
// instance that this member lacks: it deregisters the named one, so that a late heartbeat does not bring it back.
func (c *Core) DeregisterInAnyCluster(ctx context.Context, cause command.Cause, key registry.ServiceKey, named registry.InstanceKey, ephemeral bool) error {
	isBeating := func(i *registry.Instance) bool { return c.store.HasOwner(key, i.Key(), registry.OwnerHTTP) }
	if ephemeral && !slices.ContainsFunc(c.store.InstancesAt(key, named.IP, named.Port), isBeating) {
		return c.Deregister(ctx, cause, key, c.Locate(key, named), ephemeral)
	}
	return c.DeregisterAddress(ctx, cause, key, named, ephemeral)
}

// ownerKind returns the owner of the registrations that do not belong to a connection.
func ownerKind(ephemeral bool) registry.OwnerKind {
	if ephemeral {
		return registry.OwnerHTTP
	}
	return registry.OwnerDurable
}

// DeregisterAnyKind is [Core.Deregister] for both the ephemeral and the persistent registration of an instance that
// this member lists. An instance that is only ephemeral needs no leader.
func (c *Core) DeregisterAnyKind(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey) error {
	_, err := c.deregisterAnyKind(ctx, cause, key, instance)
	return err
}

func (c *Core) deregisterAnyKind(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey) (removed bool, err error) {
	isPersistent := c.store.HasOwner(key, instance, registry.OwnerDurable)
	if !isPersistent || c.store.HasOwner(key, instance, registry.OwnerHTTP) {
		removed, err = c.deregister(ctx, cause, key, instance, registry.OwnerHTTP)
	}
	if err != nil || !isPersistent {
		return removed, err
	}
	wasPersistent, err := c.deregister(ctx, cause, key, instance, registry.OwnerDurable)
	return removed || wasPersistent, err
}

// DeregisterAddressesOfAnyKind is [Core.DeregisterAddress] for 0.9, whose requests do not say whether an instance is
// ephemeral. The listed instances come first, because they may need no leader.
func (c *Core) DeregisterAddressesOfAnyKind(ctx context.Context, cause command.Cause, key registry.ServiceKey, addresses ...registry.InstanceKey) error {
	unknown, err := c.deregisterListed(ctx, cause, key, addresses)
	if err != nil {
		return err
	}
	if err := c.syncBefore(ctx, removing(len(unknown) == 0)); err != nil {
		return err
	}
	unknown, err = c.deregisterListed(ctx, cause, key, unknown)
	if err != nil {
		return err
	}
	return c.leaveTombstones(ctx, cause, key, unknown...)
}

// deregisterListed deregisters the instances that this member lists at addresses. It returns the addresses without any.
func (c *Core) deregisterListed(ctx context.Context, cause command.Cause, key registry.ServiceKey, addresses []registry.InstanceKey) (unknown []registry.InstanceKey, err error) {
	for _, address := range addresses {
		listed := c.store.InstancesAt(key, address.IP, address.Port)
		if len(listed) == 0 {
			unknown = append(unknown, address)
		}
		for _, i := range listed {
			if err := c.DeregisterAnyKind(ctx, cause, key, i.Key()); err != nil {
				return nil, err
			}
		}
	}
	return unknown, nil
}
