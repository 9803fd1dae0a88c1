package naming

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Instances of other sites are registered as copies by an internal client of each member. The ID of
// that client tells them from local instances; no gRPC client can get such an ID.

// CopierPrefix begins the ID of a client that registers copies from other sites.
const CopierPrefix = "site:"

// IsCopier reports whether an owner registers copies from other sites.
func IsCopier(owner registry.Owner) bool {
	return strings.HasPrefix(string(owner.Client), CopierPrefix)
}

// SubscribedClusters returns the different values of [registry.SubscriberKey.Clusters] among the
// subscribers of a service at this server, in any order.
func (c *Core) SubscribedClusters(key registry.ServiceKey) []string {
	seen := map[string]bool{}
	for _, s := range c.store.Audience(key) {
		seen[s.Clusters] = true
	}
	return slices.Collect(maps.Keys(seen))
}

// dropSiteMark removes the mark of a copy from an instance that a client registers. Clients may send
// back the metadata that they have listed.
func dropSiteMark(i *registry.Instance) {
	if strings.Contains(string(i.Metadata), registry.SiteKey) {
		i.Metadata = i.Metadata.Without(registry.SiteKey)
	}
}

// PublishCopies replaces the copies that a client registers of a service, and marks each with its entry in sites.
// Unlike [Core.Publish], it never restricts local instances: it gives the service no kind, ends no
// other registration, and keeps a tenth of limits.instances free.
func (c *Core) PublishCopies(ctx context.Context, cause command.Cause, sites []string, s Slot) error {
	for n := range s.Instances {
		if err := c.checkSlot(&s.Instances[n]); err != nil {
			return err
		}
		s.Instances[n].Metadata = s.Instances[n].Metadata.With(registry.NewMetadata(map[string]string{registry.SiteKey: sites[n]}))
	}
	if err := groupEntries(&s); err != nil {
		return err
	}
	if err := c.admitSlot(&s); err != nil {
		return err
	}
	counts := c.store.Counts()
	added := len(s.Instances) - len(c.store.InstancesOf(s.Client, s.Service))
	if limit := c.cfg.InstanceLimit; limit > 0 && added > 0 && int(counts.Ephemeral+counts.Persistent)+added > limit-limit/10 {
		return command.Refuse(command.LimitExceeded, "", "", "fallback instances are refused above 90%% of limits.instances; the rest is reserved for local instances")
	}
	cmd := &registry.Publish{Meta: c.meta(cause), Service: s.Service, Client: s.Client, Instances: s.Instances, Kind: registry.KindAny}
	var err error
	if c.replica != nil {
		_, err = c.replica.Publish(ctx, cmd, false)
	} else {
		_, err = c.store.Apply(cmd)
	}
	return err
}

// Copiers returns the owners of all copies. It scans all instances.
func (c *Core) Copiers() map[registry.Owner]bool {
	owners := map[registry.Owner]bool{}
	c.store.EachOwnership(func(o registry.Ownership) {
		if IsCopier(o.Owner) {
			owners[o.Owner] = true
		}
	})
	return owners
}

// DropAbandonedCopies removes the copies of an owner whose server has stopped or does not answer.
// Unlike a gRPC client, it will not reconnect. It reports whether the owner has no copies any more.
func (c *Core) DropAbandonedCopies(ctx context.Context, owner registry.Owner) (gone bool) {
	copies := c.store.ClientInstances(owner.Client)
	if len(copies) == 0 {
		return true
	}
	if c.stateOf(ctx, owner, false) != ConnectionGone {
		return false
	}
	cause := command.Cause{Kind: command.CauseDisconnect}.Because(
		phrase.New("copier-down", "the server that copied this instance from another site is down",
			"从其他站点复制此实例的节点已失联"))
	if c.replica == nil {
		c.Close(cause, owner.Client)
		return true
	}
	for service, instances := range copies {
		var commands []*registry.Deregister
		for _, instance := range instances {
			commands = append(commands, &registry.Deregister{Meta: c.meta(cause), Service: service, Owner: owner, Instance: instance})
		}
		if _, err := c.deregisterEphemeral(ctx, commands...); err != nil {
			return false
		}
	}
	return true
}
