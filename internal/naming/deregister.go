package naming

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Deregister removes an instance that was registered over HTTP or is persistent. It also
// ends its override. It does nothing when there is no such instance.
func (c *Core) Deregister(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey, ephemeral bool) error {
	kind := ownerKind(ephemeral)
	if !ephemeral && !c.store.HasOwner(key, instance, kind) {
		if err := c.Sync(ctx); err != nil {
			return err
		}
		if !c.store.HasOwner(key, instance, kind) {
			return nil // nothing to record in the durable log
		}
	}
	cmd := &registry.Deregister{
		Meta: c.meta(cause), Service: key, Owner: registry.Owner{Kind: kind}, Instance: instance,
	}
	var err error
	switch {
	case ephemeral && c.replica != nil:
		err = c.replica.change(ctx, cmd)
	case ephemeral:
		_, err = c.store.Apply(cmd)
	default:
		err = c.propose(ctx, cmd)
	}
	if err != nil {
		return err
	}
	_, err = c.endOverride(ctx, cause, key, instance)
	return err
}

// DeregisterAddress is [Core.Deregister] for 2.x and later, where an address identifies an
// instance regardless of its cluster.
func (c *Core) DeregisterAddress(ctx context.Context, cause command.Cause, key registry.ServiceKey, ip string, port int32, ephemeral bool) error {
	kind := ownerKind(ephemeral)
	isOwned := func(i *registry.Instance) bool { return c.store.HasOwner(key, i.Key(), kind) }
	if !ephemeral || !slices.ContainsFunc(c.store.InstancesAt(key, ip, port), isOwned) {
		if err := c.Sync(ctx); err != nil {
			return err
		}
	}
	return c.deregisterEach(ctx, cause, key, registry.InstanceKey{IP: ip, Port: port}, kind, func(string) bool { return true })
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
	if err := c.Deregister(ctx, cause, key, instance, true); err != nil {
		return err
	}
	if !c.store.HasOwner(key, instance, registry.OwnerDurable) {
		return nil
	}
	return c.Deregister(ctx, cause, key, instance, false)
}

// DeregisterAddressesOfAnyKind is [Core.DeregisterAddress] for 0.9, whose requests do not say whether an instance is
// ephemeral. The clusters of the addresses are ignored. The listed instances come first, because they may need no leader.
func (c *Core) DeregisterAddressesOfAnyKind(ctx context.Context, cause command.Cause, key registry.ServiceKey, addresses ...registry.InstanceKey) error {
	unknown, err := c.deregisterListed(ctx, cause, key, addresses)
	if err != nil || len(unknown) == 0 {
		return err
	}
	if err := c.Sync(ctx); err != nil {
		return err
	}
	_, err = c.deregisterListed(ctx, cause, key, unknown)
	return err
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

// deregisterEach deregisters the instances with an address whose cluster matches.
func (c *Core) deregisterEach(ctx context.Context, cause command.Cause, key registry.ServiceKey, address registry.InstanceKey, kind registry.OwnerKind, in func(cluster string) bool) error {
	for _, i := range c.store.InstancesAt(key, address.IP, address.Port) {
		if !in(i.Cluster) || !c.store.HasOwner(key, i.Key(), kind) {
			continue
		}
		if err := c.Deregister(ctx, cause, key, i.Key(), kind != registry.OwnerDurable); err != nil {
			return err
		}
	}
	return nil
}
