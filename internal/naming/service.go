package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// CreateService creates a service, which stays when it is empty. check checks the name;
// nil means the rule of 1.x.
func (c *Core) CreateService(ctx context.Context, cause command.Cause, key registry.ServiceKey, info registry.ServiceInfo, check func(registry.ServiceKey) error) error {
	if check == nil {
		check = registry.CheckServiceV1
	}
	if err := check(key); err != nil {
		return err
	}
	if err := c.limits().CheckMetadata(info.Metadata); err != nil {
		return err
	}
	if c.store.View(key) == nil {
		if err := c.admitService(key.Namespace); err != nil {
			return err
		}
	}
	return c.propose(ctx, &registry.CreateService{Meta: c.meta(cause), Service: key, Info: info})
}

// UpdateService changes the settings of a service. It refuses with ServiceNotFound.
func (c *Core) UpdateService(ctx context.Context, cause command.Cause, key registry.ServiceKey, change registry.ServiceChange) error {
	view := c.store.View(key)
	if view == nil {
		return NoServiceToUpdate(key)
	}
	info := *view.Info
	change.Apply(&info)
	if err := c.admitMetadata(view.Info.Metadata, info.Metadata); err != nil {
		return err
	}
	change.Kind = info.Kind // a service of ephemeral instances has its kind outside of the log
	return c.propose(ctx, &registry.ChangeService{Meta: c.meta(cause), Service: key, Change: change})
}

// DeleteService removes a service and its settings. It refuses with ServiceNotEmpty
// while the service has instances: their clients would not register them again.
func (c *Core) DeleteService(ctx context.Context, cause command.Cause, key registry.ServiceKey) error {
	return c.propose(ctx, &registry.DeleteService{Meta: c.meta(cause), Service: key, IfEmpty: true})
}

// SetCluster changes the settings of a cluster, which is created when it does not exist.
// It refuses with ServiceNotFound.
func (c *Core) SetCluster(ctx context.Context, cause command.Cause, key registry.ServiceKey, name string, change registry.ClusterChange) error {
	view := c.store.View(key)
	if view == nil {
		return NoServiceForCluster(key)
	}
	was := view.Cluster(name)
	if was == nil {
		if err := registry.CheckCluster(name); err != nil {
			return err
		}
		was = registry.NewCluster(name)
	}
	cluster := *was
	change.Apply(&cluster)
	if err := registry.CheckProbe(&cluster); err != nil {
		return err
	}
	if err := c.admitMetadata("", cluster.Metadata); err != nil {
		return err
	}
	return c.propose(ctx, &registry.ChangeCluster{Meta: c.meta(cause), Service: key, Cluster: name, Change: change})
}

// SetHealth sets the health of an instance for an operator. It refuses with HealthChecked
// when the cluster has a probe. It does nothing when the instance does not exist.
func (c *Core) SetHealth(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey, healthy bool) error {
	view := c.store.View(key)
	if view == nil {
		return command.Refuse(command.ServiceNotFound, "serviceName", key.Grouped(), "service not found: %s", key.Grouped())
	}
	cluster := view.Cluster(instance.Cluster)
	if cluster == nil {
		return command.Refuse(command.ClusterNotFound, "clusterName", instance.Cluster, "cluster not found: %s", instance.Cluster)
	}
	if cluster.Checker.Type != registry.CheckNone {
		return command.Refuse(command.HealthChecked, "healthy", key.Grouped(), "health check is still working, service: %s", key.Grouped())
	}
	return c.setHealth(ctx, &registry.SetHealth{
		Meta: c.meta(cause), Service: key, Instance: instance, Healthy: healthy, All: true,
	})
}

// SetPersistentHealth is [Core.SetHealth] for persistent instances in 2.x and later. It does
// nothing if the instance is not persistent.
func (c *Core) SetPersistentHealth(ctx context.Context, cause command.Cause, key registry.ServiceKey, instance registry.InstanceKey, healthy bool) error {
	if err := c.syncBefore(ctx, comparing); err != nil {
		return err
	}
	view := c.store.View(key)
	var cluster *registry.Cluster
	if view != nil {
		cluster = view.Cluster(instance.Cluster)
	}
	if cluster == nil || cluster.Checker.Type != registry.CheckNone {
		return command.Refuse(command.HealthChecked, "healthy", key.Grouped(),
			"health check is still working, service: %s, cluster: %s", key.Grouped(), instance.Cluster)
	}
	instance = c.Locate(key, instance)
	if !c.store.HasOwner(key, instance, registry.OwnerDurable) {
		return nil
	}
	return c.setHealth(ctx, &registry.SetHealth{
		Meta: c.meta(cause), Service: key, Instance: instance, Healthy: healthy, Kind: registry.OwnerDurable,
	})
}

// setHealth sets the health of an instance. In a cluster, it waits for the commit.
func (c *Core) setHealth(ctx context.Context, cmd *registry.SetHealth) error {
	if c.replica != nil {
		return c.propose(ctx, cmd)
	}
	_, err := c.store.Apply(cmd)
	return err
}

// SetSwitch sets a switch. With inMemory it is set for this server only, until the next
// start.
func (c *Core) SetSwitch(ctx context.Context, cause command.Cause, entry, value string, inMemory bool) error {
	if err := c.store.CheckSwitch(entry, value); err != nil {
		return err
	}
	cmd := &registry.SetSwitch{Meta: c.meta(cause), Entry: entry, Value: value, Local: inMemory}
	var err error
	if inMemory && c.replica == nil {
		_, err = c.store.Apply(cmd)
	} else {
		err = c.propose(ctx, cmd)
	}
	return err
}
