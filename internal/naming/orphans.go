package naming

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// A client that reconnects leaves orphans: the registrations of its former connection. Its requests on the new
// connection must end them too. The protocol does not link the two connections, so the metadata decides which orphans
// are the client's.

// orphans collects the deregistrations of the orphans that one request ends.
type orphans struct {
	core     *Core
	cause    command.Cause
	service  registry.ServiceKey
	asking   registry.ClientID
	named    map[registry.ClientID]bool // the connections that have the entry that the request deregisters
	gone     map[registry.ClientID]bool // the answers of [Core.isGone]
	commands []*registry.Deregister
}

// isGone reports whether another connection has ended. It may ask another member.
func (o *orphans) isGone(ctx context.Context, owner registry.Owner) bool {
	if o.gone == nil {
		o.gone = map[registry.ClientID]bool{}
	}
	if _, asked := o.gone[owner.Client]; !asked {
		o.gone[owner.Client] = o.core.isGone(ctx, owner, o.named[owner.Client])
	}
	return o.gone[owner.Client]
}

// add deregisters an instance for another connection, if that can be a former one of the asking client. A newer
// connection is that of the next process at the address, unless its time shows that the clock was set back.
// add returns the command, or nil.
func (o *orphans) add(ctx context.Context, owner registry.Owner, instance registry.InstanceKey, cause command.Cause) *registry.Deregister {
	m := o.core.meta(cause)
	isNewer := o.asking.IsOlderThan(owner.Client) && !owner.Client.BeginsAfter(m.At.RevisionTime()+time.Second.Milliseconds())
	if isNewer || !o.isGone(ctx, owner) {
		return nil
	}
	cmd := &registry.Deregister{Meta: m, Service: o.service, Owner: owner, Instance: instance}
	o.commands = append(o.commands, cmd)
	return cmd
}

// deregistered returns the cause for an orphan that the client no longer registers.
func (o *orphans) deregistered() command.Cause {
	return o.cause.Because(phrase.New("orphan-deregistered", "the client reconnected and deregistered the instance", "客户端重连后注销了该实例"))
}

// others returns the registrations of an instance by other connections.
func (o *orphans) others(instance registry.InstanceKey) []registry.Registration {
	all := o.core.store.Registrations(registry.InstanceRef{Service: o.service, Instance: instance})
	return slices.DeleteFunc(all, func(r registry.Registration) bool { return r.Owner.Client == "" || r.Owner.Client == o.asking })
}

// addDeregistered adds the orphans that the deregistration of an instance ends, and returns its farewell.
func (o *orphans) addDeregistered(ctx context.Context, i *registry.Instance, wasRegistered bool) registry.Farewell {
	key := i.Key().Identity()
	others := o.others(key)
	o.named = map[registry.ClientID]bool{}
	for _, r := range others {
		if i.SharesEntry(&r.Instance) {
			o.named[r.Owner.Client] = true
		}
	}
	farewell := registry.FarewellOf(i)
	switch {
	case wasRegistered:
	case len(o.named) > 0:
		farewell.Scope = registry.SameEntries
	default:
		farewell.Scope = registry.AllEntries
	}
	isLast := farewell.Scope == registry.AllIfLast && !slices.ContainsFunc(others, func(r registry.Registration) bool {
		return !r.Instance.IsCopy() && !o.isGone(ctx, r.Owner)
	})
	for _, r := range others {
		if farewell.Ends(&r.Instance, isLast) {
			o.add(ctx, r.Owner, key, o.deregistered())
		}
	}
	return farewell
}

// predecessors returns the connections whose instances a batch is about to take over. The value is true if the batch
// replaces all their instances in the service. A single registration with other metadata may be another program's.
func (o *orphans) predecessors(batch []registry.Instance) (found map[registry.Owner]bool) {
	for n := range batch {
		for _, p := range o.core.store.Predecessors(o.service, &batch[n], o.asking) {
			if found == nil {
				found = map[registry.Owner]bool{}
			}
			found[p.Owner] = found[p.Owner] || p.SharesEntry || len(batch) > 1
		}
	}
	return found
}

// addReplaced adds what a registered batch has left of its predecessors. That is the rest of their batches, which the Java SDK
// deregisters by leaving it out. It is also their former metadata, if the log still takes them for connected.
func (o *orphans) addReplaced(ctx context.Context, batch []registry.Instance, predecessors map[registry.Owner]bool) {
	if len(predecessors) == 0 {
		return
	}
	registered := make(map[registry.InstanceKey]*registry.Instance, len(batch))
	for n := range batch {
		registered[batch[n].Key().Identity()] = &batch[n]
	}
	// Other members would lose an instance if its orphan ended before its new registration is committed.
	isCommitted := o.core.replica == nil || o.core.replica.Pending() == 0
	leftOut := o.deregistered()
	why := phrase.New("orphan-replaced", "the client reconnected and registered the instance again", "客户端重连后重新注册了该实例")
	replaced := command.Cause{
		Kind: command.CauseDisconnect, API: o.cause.API, From: o.cause.From,
		Detail: why.Text, DetailCode: why.Code,
	}
	for owner, replacesAll := range predecessors {
		for _, instance := range o.core.store.InstancesOf(owner.Client, o.service) {
			orphan, ok := o.core.store.Registration(registry.RegistrationKey{Service: o.service, Instance: instance, Kind: owner.Kind, Client: owner.Client})
			switch successor := registered[instance]; {
			case !ok:
			case successor == nil && replacesAll:
				if cmd := o.add(ctx, owner, instance, leftOut); cmd != nil { // as for a batch of the connection itself
					cmd.EndsOverride = true
					cmd.KeepsValues = true
				} else if o.core.IsClustered() {
					o.addFarewell(&orphan.Instance, leftOut)
				}
			case successor != nil && isCommitted && !successor.Covers(&orphan.Instance):
				o.add(ctx, owner, instance, replaced)
			}
		}
	}
}

// addFarewell adds a deregistration of the entries of i by the asking connection. Its tombstone ends them when the log
// detaches a former connection that has them.
func (o *orphans) addFarewell(i *registry.Instance, cause command.Cause) {
	farewell := registry.FarewellOf(i)
	farewell.Scope = registry.SameEntries
	owner := registry.Owner{Kind: registry.OwnerConnection, Client: o.asking}
	o.commands = append(o.commands, &registry.Deregister{
		Meta: o.core.meta(cause), Service: o.service, Owner: owner, Instance: i.Key().Identity(), Farewell: farewell,
	})
}

// isGone reports whether a connection is known to have ended. For isNamed see [Replica].
func (c *Core) isGone(ctx context.Context, owner registry.Owner, isNamed bool) bool {
	if c.replica == nil {
		return c.store.IsDetached(owner.Client)
	}
	return c.replica.IsGone(ctx, owner, isNamed)
}
