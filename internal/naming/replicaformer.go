package naming

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A client that reconnects after a server has stopped leaves orphans under its former connection. If it
// deregisters an instance with the new connection, these must end, too. The protocol does not link the
// two connections, so a deregistration ends all orphans of the instance.

// deregisterOrphans deregisters all orphans of the instances, and returns the instances that had some.
// It may ask other members whether their connections have a client.
func (c *Core) deregisterOrphans(ctx context.Context, cause command.Cause, service registry.ServiceKey, instances []registry.InstanceKey) (released []registry.InstanceKey, err error) {
	// With this kind of cause, a member whose connection still has a client keeps the registration; see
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

// keepIfConnected keeps a registration whose connection has a client, when another member has taken it
// for an orphan because it could not reach this one. It reports whether it did. The caller holds mu.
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
