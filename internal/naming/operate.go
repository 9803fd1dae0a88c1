package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// ChangeInstances changes several instances of a service, and returns their keys. If one of them does not exist or
// cannot be changed in this way, it changes none. An instance without a cluster is the one in the default
// cluster, or else in the only cluster that has its address.
//
// An absent instance counts as existing while its override is remembered, so a change may come during its restart.
func (c *Core) ChangeInstances(ctx context.Context, cause command.Cause, key registry.ServiceKey, change Change, instances []registry.InstanceKey) ([]registry.InstanceKey, error) {
	if err := c.syncBefore(ctx, comparing); err != nil {
		return nil, err
	}
	targets, err := c.FindInstances(key, instances, true)
	if err != nil {
		return nil, err
	}
	keys := make([]registry.InstanceKey, len(targets))
	for n, t := range targets {
		keys[n] = t.Key()
	}
	return keys, c.change(ctx, cause, key, change, keepForRemembered, keys...)
}

// FindInstances returns instances of a service, or an error if one is not registered. With orRemembered, it also accepts
// an absent instance that still has an override. That instance has only its address and cluster.
func (c *Core) FindInstances(key registry.ServiceKey, instances []registry.InstanceKey, orRemembered bool) ([]*registry.Instance, error) {
	targets := make([]*registry.Instance, len(instances))
	for n, instance := range instances {
		instance = c.WithCluster(key, instance)
		_, hasOverride := c.store.Override(key, instance)
		switch listed := c.instance(key, instance); {
		case listed != nil:
			targets[n] = listed
		case orRemembered && hasOverride:
			targets[n] = &registry.Instance{IP: instance.IP, Port: instance.Port, Cluster: instance.Cluster}
		default:
			return nil, registry.InstanceMissing(key, instance)
		}
	}
	return targets, nil
}

// isRemembered reports whether an instance is absent, but still has an override.
func (c *Core) isRemembered(key registry.ServiceKey, instance registry.InstanceKey) bool {
	_, hasOverride := c.store.Override(key, instance)
	return hasOverride && !c.isListed(key, instance)
}

// WithCluster completes a key without a cluster: with the only cluster that has its address, or else the default one.
func (c *Core) WithCluster(key registry.ServiceKey, instance registry.InstanceKey) registry.InstanceKey {
	if instance.Cluster != "" {
		return instance
	}
	instance.Cluster = registry.DefaultCluster
	if clusters := c.clustersAt(key, instance.Identity()); len(clusters) == 1 {
		instance.Cluster = clusters[0]
	}
	return instance
}

// clustersAt returns the clusters that have an instance at an address, or else those that remember its override.
func (c *Core) clustersAt(key registry.ServiceKey, address registry.InstanceKey) (clusters []string) {
	for _, i := range c.store.InstancesAt(key, address.IP, address.Port) {
		clusters = append(clusters, i.Cluster)
	}
	if len(clusters) > 0 {
		return clusters
	}
	c.store.EachOverride(func(service registry.ServiceKey, target registry.InstanceKey, _ *registry.Override) {
		if service == key && target.IP == address.IP && target.Port == address.Port {
			clusters = append(clusters, target.Cluster)
		}
	})
	return clusters
}

// Remove deregisters an instance, whoever registered it. removed is false if a
// connected client keeps it registered; such an instance is left as it is. An awaited instance keeps its
// override, because its client may still return.
func (c *Core) Remove(ctx context.Context, cause command.Cause, key registry.ServiceKey, target registry.InstanceKey) (removed bool, err error) {
	if err := c.syncBefore(ctx, removing(c.instance(key, target) != nil)); err != nil {
		return false, err
	}
	if c.instance(key, target) == nil {
		return false, registry.InstanceMissing(key, target)
	}
	if connections := c.store.ConnectionsOf(key, target); len(connections) > 0 {
		err := c.endWaits(ctx, cause, registry.InstanceRef{Service: key, Instance: target.Identity()}, connections)
		if err != nil || c.store.HasOwner(key, target, registry.OwnerConnection) {
			return false, err
		}
		if !c.isListed(key, target) {
			return true, nil
		}
	}
	removed, err = c.deregisterAnyKind(ctx, cause, key, target)
	if err == nil && !removed { // another request was faster
		return false, registry.InstanceMissing(key, target)
	}
	return removed, err
}

// endWaits deregisters an instance for its connections, if all of their clients are awaited.
func (c *Core) endWaits(ctx context.Context, cause command.Cause, ref registry.InstanceRef, connections []registry.Owner) error {
	var commands []*registry.Deregister
	for _, owner := range connections {
		if c.store.WaitOf(owner.Client) == nil {
			return nil
		}
		commands = append(commands, &registry.Deregister{Meta: c.meta(cause), Service: ref.Service, Instance: ref.Instance, Owner: owner})
	}
	_, err := c.deregisterEphemeral(ctx, commands...)
	return err
}
