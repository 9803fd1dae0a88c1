package naming

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A client that reconnects after a server has stopped leaves its registrations behind under its
// former connection. If it deregisters an instance with the new connection, these must end, too.
// Nothing links the two connections, so a deregistration ends the registrations of all connections
// that have lost their clients.

// deregisterOrphans deregisters instances for the connections that own them but have lost their
// clients. It returns the instances for which there was such a connection.
func (c *Core) deregisterOrphans(ctx context.Context, cause command.Cause, service registry.ServiceKey, instances []registry.InstanceKey) (released []registry.InstanceKey, err error) {
	// The kind lets a member that still has the connection keep the registration; see
	// [ReplicaState.keepIfConnected].
	cause.Kind = command.CauseDisconnect
	cause.Detail = "its client deregistered it with a new connection"
	var commands []registry.Command
	var connected map[registry.ClientID]bool
	for _, instance := range instances {
		before := len(commands)
		for _, owner := range c.store.ConnectionsOf(service, instance) {
			inUse, asked := connected[owner.Client]
			if !asked {
				if connected == nil {
					connected = map[registry.ClientID]bool{}
				}
				inUse = c.hasClient(ctx, owner)
				connected[owner.Client] = inUse
			}
			if !inUse {
				commands = append(commands, &registry.Deregister{Meta: c.meta(cause), Service: service, Owner: owner, Instance: instance})
			}
		}
		if len(commands) > before {
			released = append(released, instance)
		}
	}
	if c.replica != nil && len(commands) > 0 {
		return released, c.replica.change(ctx, commands...)
	}
	for _, cmd := range commands {
		_, _ = c.store.Apply(cmd) // it never fails
	}
	return released, nil
}

// hasClient reports whether a client still uses a connection.
func (c *Core) hasClient(ctx context.Context, owner registry.Owner) bool {
	if c.replica == nil {
		return !c.store.Recalled(owner.Client)
	}
	if owner.Run == c.replica.connectionOwner(owner.Client).Run {
		return c.replica.HasClient(owner.Client)
	}
	return c.replica.log.HasClient(ctx, owner)
}

// HasClient reports whether a client uses a connection to this member.
func (r *Replica) HasClient(id registry.ClientID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasClient(id)
}

func (r *ReplicaState) hasClient(id registry.ClientID) bool {
	c, ok := r.connections[id]
	return ok && !c.detached
}

// keepIfConnected keeps a registration that another member has ended because it could not reach
// this one, if the connection is in use. It reports whether it did. The caller holds mu.
func (r *ReplicaState) keepIfConnected(c *registry.Deregister) bool {
	key := c.RegistrationKey()
	if c.Cause.Kind != command.CauseDisconnect || !r.hasClient(key.Client) {
		return false
	}
	r.keepOwnInstance(key, &registry.MemberLost{Meta: c.Meta, State: registry.RunLost})
	return true
}

// LostMemberWithin reports whether the leader has recently given up on another member that had
// clients with instances.
func (c *Core) LostMemberWithin(d time.Duration) bool {
	if c.replica == nil {
		return false
	}
	c.replica.mu.Lock()
	defer c.replica.mu.Unlock()
	return c.replica.memberLostAt != 0 && c.clock.Now().Wall-c.replica.memberLostAt < d.Milliseconds()
}
