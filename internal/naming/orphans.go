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

// ConnectionState is what a server knows about a connection, which may be one to another member.
type ConnectionState uint8

// The states of a connection. It is unknown if its member does not answer.
const (
	ConnectionUnknown ConnectionState = iota
	ConnectionOpen
	ConnectionGone
)

// ConnectionTime returns the time for the ID of a connection that begins now. A member that must guess prefers a late time,
// because [orphans.add] recognizes a time in the future. An early one would make the client's former connection look newer.
func (c *Core) ConnectionTime() int64 {
	if c.BackdatesLists() {
		return c.dates.LatestEstimate()
	}
	return c.clock.Now().RevisionTime()
}

// orphans collects the deregistrations of the orphans that one request ends.
type orphans struct {
	core     *Core
	cause    command.Cause
	service  registry.ServiceKey
	asking   registry.ClientID
	named    map[registry.ClientID]bool            // the connections that have the entry that the request deregisters
	states   map[registry.ClientID]ConnectionState // the answers of [Core.stateOf]
	commands []*registry.Deregister
	// likeliest are the predecessors that have most in common with the registered batch.
	likeliest []registry.Owner
}

// stateOf returns the state of another connection. It may ask another member.
func (o *orphans) stateOf(ctx context.Context, owner registry.Owner) ConnectionState {
	if o.states == nil {
		o.states = map[registry.ClientID]ConnectionState{}
	}
	if _, asked := o.states[owner.Client]; !asked {
		o.states[owner.Client] = o.core.stateOf(ctx, owner, o.named[owner.Client])
	}
	return o.states[owner.Client]
}

// add deregisters an instance for another connection, if that can be a former one of the asking client. A newer
// connection is that of the next process at the address, unless its time shows that the clock was set back.
// add returns the command, or nil.
func (o *orphans) add(ctx context.Context, owner registry.Owner, instance registry.InstanceKey, cause command.Cause) *registry.Deregister {
	m := o.core.meta(cause)
	isNewer := o.asking.IsOlderThan(owner.Client) && !owner.Client.BeginsAfter(o.core.ConnectionTime()+time.Second.Milliseconds())
	if isNewer || o.stateOf(ctx, owner) != ConnectionGone {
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

// replaced returns the cause for an orphan that the client has registered again with other metadata.
func (o *orphans) replaced() command.Cause {
	why := phrase.New("orphan-replaced", "the client reconnected and registered the instance again", "客户端重连后重新注册了该实例")
	return command.Cause{Kind: command.CauseDisconnect, API: o.cause.API, From: o.cause.From, Detail: why.Text, DetailCode: why.Code}
}

// others returns the registrations of an instance by other connections.
func (o *orphans) others(instance registry.InstanceKey) []registry.Registration {
	all := o.core.store.Registrations(registry.InstanceRef{Service: o.service, Instance: instance})
	return slices.DeleteFunc(all, func(r registry.Registration) bool { return r.Owner.Client == "" || r.Owner.Client == o.asking })
}

// addDeregistered adds the orphans that the deregistration of an instance ends, and returns its scope.
func (o *orphans) addDeregistered(ctx context.Context, i *registry.Instance, wasRegistered bool) registry.Farewell {
	key := i.Key().Identity()
	others := o.others(key)
	o.named = map[registry.ClientID]bool{}
	for _, r := range others {
		if i.SharesEntry(&r.Instance) {
			o.named[r.Owner.Client] = true
		}
	}
	deregisterScope := registry.FarewellOf(i)
	// A client with a connected neighbour is not the last one, even if the neighbour's member fails a moment later.
	hasNeighbour := wasRegistered && slices.ContainsFunc(others, func(r registry.Registration) bool {
		return !r.Instance.IsCopy() && !o.named[r.Owner.Client] && o.stateOf(ctx, r.Owner) == ConnectionOpen
	})
	switch {
	case wasRegistered && !hasNeighbour:
	case hasNeighbour, len(o.named) > 0:
		deregisterScope.Scope = registry.SameEntries
	default:
		deregisterScope.Scope = registry.AllEntries
	}
	isLast := deregisterScope.Scope == registry.AllIfLast && !slices.ContainsFunc(others, func(r registry.Registration) bool {
		return !r.Instance.IsCopy() && o.stateOf(ctx, r.Owner) != ConnectionGone
	})
	for _, r := range others {
		if deregisterScope.Ends(&r.Instance, isLast) {
			o.add(ctx, r.Owner, key, o.deregistered())
		}
	}
	return deregisterScope
}

// addReleased is [orphans.addDeregistered] for an instance that a batch has left out. The log has a tombstone for it
// already, which is replaced if it ends too much.
func (o *orphans) addReleased(ctx context.Context, i *registry.Instance) {
	deregisterScope := o.addDeregistered(ctx, i, true)
	if o.core.IsClustered() && deregisterScope.Scope != registry.FarewellOf(i).Scope {
		o.addTombstone(i, o.cause)
	}
}

// The likeness of a connection to a batch grows by one of these for each instance that both have.
const (
	sameAddress = 1
	sameEntry   = 2
)

// predecessors returns the connections whose instances a batch is about to take over, with their likeness to it.
func (o *orphans) predecessors(batch []registry.Instance) (likeness map[registry.Owner]int) {
	highest := 0
	for n := range batch {
		for _, p := range o.core.store.Predecessors(o.service, &batch[n], o.asking) {
			if likeness == nil {
				likeness = map[registry.Owner]int{}
			}
			if p.SharesEntry {
				likeness[p.Owner] += sameEntry
			} else {
				likeness[p.Owner] += sameAddress
			}
			highest = max(highest, likeness[p.Owner])
		}
	}
	// A single registration with other metadata may be another program's. A further batch replaces only the connection's own.
	if highest == 0 || len(batch) == 1 && highest == sameAddress || len(o.core.store.InstancesOf(o.asking, o.service)) > 0 {
		return likeness
	}
	for owner, n := range likeness {
		if n == highest {
			o.likeliest = append(o.likeliest, owner)
		}
	}
	return likeness
}

// registration returns the registration of an instance by another connection.
func (o *orphans) registration(owner registry.Owner, instance registry.InstanceKey) (registry.Registration, bool) {
	return o.core.store.Registration(registry.RegistrationKey{Service: o.service, Instance: instance, Kind: owner.Kind, Client: owner.Client})
}

// wasInBatch reports whether a predecessor's instance is from the client's former batch. Any of the likeliest predecessors
// may be the client's, and the others its neighbours, so all of them must have the instance.
func (o *orphans) wasInBatch(owner registry.Owner, instance registry.InstanceKey) bool {
	return slices.Contains(o.likeliest, owner) && !slices.ContainsFunc(o.likeliest, func(other registry.Owner) bool {
		_, has := o.registration(other, instance)
		return !has
	})
}

// addReplaced adds what a registered batch has left of its predecessors. That is the rest of their batches, which the Java SDK
// deregisters by leaving it out. It is also their former metadata, if the log still takes them for connected.
func (o *orphans) addReplaced(ctx context.Context, batch []registry.Instance, predecessors map[registry.Owner]int) {
	if len(predecessors) == 0 {
		return
	}
	registered := make(map[registry.InstanceKey]*registry.Instance, len(batch))
	for n := range batch {
		registered[batch[n].Key().Identity()] = &batch[n]
	}
	for owner := range predecessors {
		for _, instance := range o.core.store.InstancesOf(owner.Client, o.service) {
			orphan, ok := o.registration(owner, instance)
			switch successor := registered[instance]; {
			case !ok:
			case successor == nil && o.wasInBatch(owner, instance):
				leftOut := o.deregistered()
				if cmd := o.add(ctx, owner, instance, leftOut); cmd != nil { // as for a batch of the connection itself
					cmd.EndsOverride = true
					cmd.KeepsValues = true
				} else if o.core.IsClustered() {
					o.addTombstone(&orphan.Instance, leftOut)
				}
			case successor != nil && !successor.Covers(&orphan.Instance) && o.isCommitted():
				o.add(ctx, owner, instance, o.replaced())
			}
		}
	}
}

// isCommitted reports whether the log has all that this member has acknowledged. Other members would lose an instance if its
// orphan ended before its new registration is committed. It waits for the replica's lock.
func (o *orphans) isCommitted() bool { return o.core.replica == nil || o.core.replica.Pending() == 0 }

// addTombstone adds a deregistration of the entries of i by the asking connection. Its tombstone ends them when the log
// detaches a former connection that has them.
func (o *orphans) addTombstone(i *registry.Instance, cause command.Cause) {
	deregisterScope := registry.FarewellOf(i)
	deregisterScope.Scope = registry.SameEntries
	owner := registry.Owner{Kind: registry.OwnerConnection, Client: o.asking}
	o.commands = append(o.commands, &registry.Deregister{
		Meta: o.core.meta(cause), Service: o.service, Owner: owner, Instance: i.Key().Identity(), Farewell: deregisterScope,
	})
}

// stateOf returns the state of a connection. For isNamed see [Replica].
func (c *Core) stateOf(ctx context.Context, owner registry.Owner, isNamed bool) ConnectionState {
	switch {
	case c.replica != nil:
		return c.replica.StateOf(ctx, owner, isNamed)
	case c.store.IsDetached(owner.Client):
		return ConnectionGone
	}
	return ConnectionOpen
}
