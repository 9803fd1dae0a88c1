package naming

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// View returns the current view of a service, nil when the service does not exist. It
// refuses disabled services with ServiceDisabled.
func (c *Core) View(key registry.ServiceKey) (*registry.View, error) {
	view := c.store.View(key)
	return view, c.admitLookup(key, "", view)
}

// admitLookup tells the hooks of a look-up, and refuses it if the service is disabled. view may be nil.
func (c *Core) admitLookup(key registry.ServiceKey, clusters string, view *registry.View) error {
	c.hooks.LookedUp(key, clusters, view)
	if view != nil && view.Info.Disabled {
		return command.Refuse(command.ServiceDisabled, "serviceName", view.Grouped, "service is disabled now.")
	}
	return nil
}

// Lookup returns the instances of a service. view is nil when the service does not exist.
// It refuses disabled services with ServiceDisabled.
func (c *Core) Lookup(key registry.ServiceKey, q registry.Query) (view *registry.View, sel registry.Selection, err error) {
	clusters := strings.Join(q.Clusters, ",")
	c.NoteLookup(key, clusters, "", "")
	view = c.store.View(key)
	err = c.admitLookup(key, clusters, view)
	if view == nil || err != nil {
		return view, sel, err
	}
	return view, registry.Select(view, q), nil
}

// Find returns an instance and its view. It refuses with ServiceNotFound or
// InstanceNotFound.
func (c *Core) Find(key registry.ServiceKey, instance registry.InstanceKey) (*registry.View, *registry.Instance, error) {
	view := c.store.View(key)
	if view == nil {
		return nil, nil, command.Refuse(command.ServiceNotFound, "serviceName", key.Grouped(),
			"no service %s found!", key.Grouped())
	}
	if i := view.Find(instance); i != nil {
		return view, i, nil
	}
	inCluster := func(i *registry.Instance) bool { return i.Cluster == instance.Cluster }
	if !slices.ContainsFunc(view.Instances, inCluster) {
		return view, nil, command.Refuse(command.InstanceNotFound, "clusterName", instance.Cluster,
			"no ips found for cluster %s in service %s", instance.Cluster, view.Grouped)
	}
	return view, nil, command.Refuse(command.InstanceNotFound, "ip", instance.IP, "no matched ip found!")
}

// Locate returns the key of the instance that a call of 2.x or later refers to. There an
// address has one instance in a service, so that the instance is found even if the call
// names another cluster.
func (c *Core) Locate(key registry.ServiceKey, instance registry.InstanceKey) registry.InstanceKey {
	if c.isListed(key, instance) {
		return instance
	}
	if at := c.store.InstancesAt(key, instance.IP, instance.Port); len(at) > 0 {
		return at[0].Key()
	}
	return instance
}

// Subscribe adds or renews a subscription. It refuses new ones beyond the limit with
// LimitExceeded.
func (c *Core) Subscribe(_ context.Context, cause command.Cause, s *registry.Subscriber) error {
	if err := c.admitSubscription(s); err != nil {
		return err
	}
	_, err := c.store.Apply(&registry.Subscribe{Meta: c.meta(cause), Subscriber: s})
	return err
}

// admitSubscription checks the limit. Concurrent calls may exceed it slightly.
func (c *Core) admitSubscription(s *registry.Subscriber) error {
	if err := c.admitGrowth(); err != nil && c.store.Subscriber(s.Service, s.SubscriberKey) == nil {
		return err
	}
	limit := int64(c.cfg.SubscriptionLimit)
	if limit <= 0 || c.store.Counts().Subscribers < limit || c.store.Subscriber(s.Service, s.SubscriberKey) != nil {
		return nil
	}
	c.warnOfLimit(limit)
	return command.Refuse(command.LimitExceeded, "", "",
		"the server has reached its limit of %d subscriptions; remove some subscriptions, or raise limits.subscriptions", limit)
}

// warnInterval is the shortest time between two log lines about refused subscriptions.
// Polling clients repeat their request every few seconds.
const warnInterval = time.Minute

func (c *Core) warnOfLimit(limit int64) {
	now := int64(c.clock.Now().Lease)
	last := c.warned.Load()
	if (last == 0 || now-last >= int64(warnInterval)) && c.warned.CompareAndSwap(last, max(now, 1)) {
		c.log.Warn("subscriptions are refused, because limits.subscriptions is reached", "limit", limit)
	}
}

// Unsubscribe ends a subscription.
func (c *Core) Unsubscribe(_ context.Context, cause command.Cause, key registry.ServiceKey, s registry.SubscriberKey) error {
	_, err := c.store.Apply(&registry.Unsubscribe{Meta: c.meta(cause), Service: key, Subscriber: s})
	return err
}

// Expire applies what is due; see [registry.Store.Expire]. It ends overrides through the
// durable log and returns the errors of the log; the next call tries again. It must not be called concurrently.
func (c *Core) Expire(ctx context.Context) error {
	for _, cmd := range c.store.Expire(c.clock.Now()) {
		if err := c.propose(ctx, &cmd); err != nil {
			return err
		}
	}
	return c.EndOverdueDrains(ctx)
}

// Probed sets the health of a persistent instance after a probe. In a cluster, it does not wait for the commit.
func (c *Core) Probed(key registry.ServiceKey, instance registry.InstanceKey, healthy bool, detail phrase.Phrase) error {
	cmd := &registry.SetHealth{
		Meta:    c.meta(command.Cause{Kind: command.CauseProbe}.Because(detail)),
		Service: key, Instance: instance, Healthy: healthy, Kind: registry.OwnerDurable,
	}
	if c.replica != nil {
		c.replica.Propose(cmd)
		return nil
	}
	_, err := c.store.Apply(cmd)
	return err
}
