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

// orphanDeregistrations returns the commands that deregister the orphans of instances, apart from those of the
// connection that asks. It may ask other members whether their connections have a client.
func (c *Core) orphanDeregistrations(ctx context.Context, cause command.Cause, service registry.ServiceKey, asking registry.ClientID, instances []registry.InstanceKey) (commands []*registry.Deregister) {
	cause.Detail = "the client reconnected and deregistered the instance"
	isUsed := map[registry.ClientID]bool{asking: true}
	for _, instance := range instances {
		for _, owner := range c.store.ConnectionsOf(service, instance) {
			if _, asked := isUsed[owner.Client]; !asked {
				isUsed[owner.Client] = c.hasClient(ctx, owner)
			}
			if !isUsed[owner.Client] {
				commands = append(commands, &registry.Deregister{Meta: c.meta(cause), Service: service, Owner: owner, Instance: instance})
			}
		}
	}
	return commands
}

// hasClient reports whether a client still uses a connection.
func (c *Core) hasClient(ctx context.Context, owner registry.Owner) bool {
	if c.replica == nil {
		return !c.store.IsDetached(owner.Client)
	}
	if owner.Run == c.replica.connectionOwner(owner.Client).Run {
		return c.replica.HasClient(owner.Client)
	}
	return c.replica.log.HasClient(ctx, owner)
}

// LostMemberWithin reports whether the leader has recently given up on another member that had
// clients with instances.
func (c *Core) LostMemberWithin(d time.Duration) bool {
	if c.replica == nil {
		return false
	}
	c.replica.mu.Lock()
	defer c.replica.mu.Unlock()
	return time.Since(c.replica.memberLostAt) < d
}
