package naming

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A client that reconnects after a server has stopped leaves orphans under its former connection. If it
// deregisters an instance with the new connection, these must end, too. The protocol does not link the
// two connections, so the metadata decides which orphans are the client's.

// orphans collects the deregistrations of the orphans that one request ends.
type orphans struct {
	core     *Core
	cause    command.Cause
	service  registry.ServiceKey
	asking   registry.ClientID
	isUsed   map[registry.ClientID]bool // the answers of [Core.hasClient]
	commands []*registry.Deregister
}

// add deregisters an instance for another connection, unless that has a client. It may ask another member.
func (o *orphans) add(ctx context.Context, owner registry.Owner, instance registry.InstanceKey, detail string) {
	if owner.Kind != registry.OwnerConnection || owner.Client == o.asking {
		return
	}
	if o.isUsed == nil {
		o.isUsed = map[registry.ClientID]bool{}
	}
	if _, asked := o.isUsed[owner.Client]; !asked {
		o.isUsed[owner.Client] = o.core.hasClient(ctx, owner)
	}
	if !o.isUsed[owner.Client] {
		o.cause.Detail = detail
		o.commands = append(o.commands, &registry.Deregister{Meta: o.core.meta(o.cause), Service: o.service, Owner: owner, Instance: instance})
	}
}

// addDeregistered adds the orphans that share an entry with a deregistered instance. If the connection has not
// registered the instance and no entry matches, the request is about the whole address. spared reports whether
// another connection has only other entries.
func (o *orphans) addDeregistered(ctx context.Context, i *registry.Instance, wasRegistered bool) (spared bool) {
	key := i.Key().Identity()
	all := o.core.store.Registrations(registry.InstanceRef{Service: o.service, Instance: key})
	matches := func(r registry.Registration) bool { return r.Owner.Client != "" && i.SharesEntry(&r.Instance) }
	namesEntry := wasRegistered || slices.ContainsFunc(all, matches)
	for _, r := range all {
		if !namesEntry || matches(r) {
			o.add(ctx, r.Owner, key, "the client reconnected and deregistered the instance")
		} else if r.Owner.Client != "" && !r.Instance.IsCopy() {
			spared = true
		}
	}
	return spared
}

// addReplaced adds the orphans that a registration takes over, but that the log still takes for connected. A client
// reconnects seconds before the leader gives up on its member. Its former metadata would stay as a second entry.
func (o *orphans) addReplaced(ctx context.Context, i *registry.Instance) {
	rivals, shared := o.core.store.Rivals(o.service, i, o.asking)
	for _, rival := range rivals {
		if !shared && !i.IsCopy() && !o.core.store.IsDetached(rival.Client) && o.core.replica.HasLeader() {
			o.add(ctx, rival, i.Key().Identity(), "the client reconnected and registered the instance again")
		}
	}
}

// hasClient reports whether a client still uses a connection.
func (c *Core) hasClient(ctx context.Context, owner registry.Owner) bool {
	if c.replica == nil {
		return !c.store.IsDetached(owner.Client)
	}
	return c.replica.IsInUse(ctx, owner)
}

// LostMemberWithin reports whether the leader has recently given up on another member that had
// clients with instances.
func (c *Core) LostMemberWithin(d time.Duration) bool {
	return c.replica != nil && time.Since(c.replica.MemberLostAt()) < d
}
