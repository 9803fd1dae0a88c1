package naming

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Slot holds all instances that a gRPC connection registers of one service.
type Slot struct {
	Service   registry.ServiceKey
	Client    registry.ClientID
	Instances []registry.Instance // an address occurs once for each of its entries
}

// Publish replaces the instances that a connection registers of a service; without any,
// the connection leaves the service. All of them are ephemeral. Weights out of range are
// corrected. The caller checks names and timeouts, for which the calls have different
// rules. Publish returns the instances that the connection no longer registers.
//
// The drains of those instances end, because the Java SDK deregisters from a batch by sending a smaller one. The drain
// of a copy stays: the mirror that withdraws it is not the process.
func (c *Core) Publish(ctx context.Context, cause command.Cause, s Slot) (released []*registry.Instance, err error) {
	for n := range s.Instances {
		if err := c.checkSlot(&s.Instances[n]); err != nil {
			return nil, err
		}
	}
	if err := groupEntries(&s); err != nil {
		return nil, err
	}
	if err := c.admitSlot(&s); err != nil {
		return nil, err
	}
	if err := c.admitBatch(&s); err != nil {
		return nil, err
	}
	cmd := &registry.Publish{
		Meta: c.meta(cause), Service: s.Service, Client: s.Client, Instances: s.Instances, Kind: registry.KindEphemeral,
	}
	former := orphans{core: c, cause: cause, service: s.Service, asking: s.Client}
	predecessors := former.predecessors(s.Instances)
	if len(predecessors) > 0 {
		c.store.NoteTakeover(s.Client)
	}
	if c.replica != nil {
		shared := *cmd // only what goes through the log is allocated
		released, err = c.replica.Publish(ctx, &shared, true)
	} else {
		released, err = c.publishStandalone(ctx, cmd)
	}
	if err != nil {
		return released, err
	}
	former.addReplaced(ctx, s.Instances, predecessors)
	for _, i := range released {
		former.addReleased(ctx, i)
	}
	_, err = c.deregisterEphemeral(ctx, former.commands...)
	return released, err
}

// maxEntriesSize limits the entries of one address in a batch, in bytes of an answer. They must fit into one
// command of the log, and limits.instances counts them as one.
const maxEntriesSize = 384 << 10

// groupEntries leaves one instance for each address in a slot.
func groupEntries(s *Slot) error {
	s.Instances = registry.GroupEntries(s.Instances)
	for n := range s.Instances {
		i := &s.Instances[n]
		if i.HasSeveralEntries() && registry.EncodedSize(slices.Collect(i.Entries()), "") > maxEntriesSize {
			return command.Refuse(command.LimitExceeded, "instances", "",
				"the batch has more than %d KiB of registrations for port %d of %s; register the port less often or with less metadata",
				maxEntriesSize>>10, i.Port, i.IP)
		}
	}
	return nil
}

// publishStandalone is the counterpart of [Replica.Publish] on a standalone server.
func (c *Core) publishStandalone(ctx context.Context, cmd *registry.Publish) (released []*registry.Instance, err error) {
	result, err := c.store.Apply(cmd)
	for _, i := range result.Released {
		if err == nil && !i.IsCopy() && !c.store.HasOtherEntry(cmd.Service, i) {
			_, err = c.endOverride(ctx, &registry.DropOverride{Meta: cmd.Meta, Service: cmd.Service, Target: i.Key(), KeepsValues: true})
		}
	}
	return result.Released, err
}

func (c *Core) checkSlot(i *registry.Instance) error {
	i.Ephemeral = true
	i.Weight = registry.FitWeight(i.Weight)
	return c.checkInstance(i)
}

// admitSlot checks names and limits. They apply only to what does not exist yet.
func (c *Core) admitSlot(s *Slot) error {
	if len(s.Instances) == 0 {
		return nil
	}
	for n := range s.Instances {
		there := c.store.Presence(s.Service, s.Instances[n].Key())
		if n == 0 && !there.Service {
			if err := registry.CheckServiceV2(s.Service); err != nil {
				return err
			}
			if err := c.admitService(s.Service.Namespace); err != nil {
				return err
			}
		}
		if !there.Instance {
			return c.admitInstance()
		}
		if err := c.admitReplacement(s.Service, &s.Instances[n]); err != nil {
			return err
		}
	}
	return nil
}

// admitBatch checks that all instances that a slot adds fit within limits.instances.
func (c *Core) admitBatch(s *Slot) error {
	if c.cfg.InstanceLimit <= 0 || len(s.Instances) <= 1 {
		return nil // admitSlot has checked the room for one
	}
	added := 0
	for n := range s.Instances {
		if !c.store.Presence(s.Service, s.Instances[n].Key()).Instance {
			added++
		}
	}
	added = min(added, len(s.Instances)-len(c.store.InstancesOf(s.Client, s.Service))) // the replaced ones make room
	return c.admitInstances(added)
}

// Leave deregisters all instances of a connection in a service; for their overrides see [Core.keepsValues]. named
// are instances that the client may have registered with a former connection.
func (c *Core) Leave(ctx context.Context, cause command.Cause, key registry.ServiceKey, client registry.ClientID, named ...registry.Instance) error {
	if !c.store.HasClient(client) {
		return ConnectionClosed(client)
	}
	former := orphans{core: c, cause: cause, service: key, asking: client}
	var own []*registry.Deregister
	leave := func(i *registry.Instance, isRegistered bool) {
		before := len(former.commands)
		deregisterScope := former.addDeregistered(ctx, i, isRegistered)
		owner := registry.Owner{Kind: registry.OwnerConnection, Client: client}
		cmd := &registry.Deregister{Meta: c.meta(cause), Service: key, Owner: owner, Instance: i.Key().Identity(), Farewell: deregisterScope}
		cmd.EndsOverride = c.endsOverride(cmd, len(former.commands)-before)
		cmd.KeepsValues = c.keepsValues(key, cmd.Instance)
		own = append(own, cmd)
	}
	instances := c.store.InstancesOf(client, key)
	for _, instance := range instances {
		if have, ok := c.store.Registration(registry.RegistrationKey{Service: key, Instance: instance, Kind: registry.OwnerConnection, Client: client}); ok {
			leave(&have.Instance, true)
		}
	}
	for n := range named {
		if !slices.Contains(instances, named[n].Key().Identity()) {
			leave(&named[n], false)
		}
	}
	commands := append(former.commands, own...)
	if c.replica != nil {
		return c.replica.Leave(ctx, client, key, slices.Clone(commands)) // the copy keeps the list of a standalone server on the stack
	}
	_, err := c.deregisterStandalone(ctx, commands)
	return err
}

// endsOverride reports whether the deregistration of a connection ends the override of its instance, together with a
// number of orphans. It does not if the override is about another client that stays: the connection is a mirror that
// withdraws its copy, or has never registered the instance.
func (c *Core) endsOverride(cmd *registry.Deregister, orphans int) bool {
	own, isRegistered := c.store.Registration(cmd.RegistrationKey())
	if isRegistered && !own.Instance.IsCopy() {
		return true
	}
	others := len(c.store.Registrations(cmd.RegistrationKey().Ref())) - orphans
	if isRegistered {
		return others == 1
	}
	return others == 0 || orphans > 0 && cmd.Farewell.Scope == registry.AllEntries
}

// Open opens a connection, so that it can register and subscribe.
func (c *Core) Open(client registry.ClientID) {
	if c.replica != nil {
		c.replica.Connect(client)
		return
	}
	c.store.OpenClient(client)
}

// Close ends the instances and subscriptions of a connection.
func (c *Core) Close(cause command.Cause, client registry.ClientID) {
	cmd := &registry.CloseClient{Meta: c.meta(cause), Client: client}
	if c.replica != nil {
		c.replica.Disconnect(cmd)
		return
	}
	_, _ = c.store.Apply(cmd) // it never fails
}

// Absence describes the client of a detached connection.
type Absence struct {
	// Idle is the time since its last sign of life.
	Idle time.Duration
	// Wait is how long the server will wait for it; 0 if that is not decided yet.
	Wait time.Duration
	// Why is the cause of that wait.
	Why registry.WaitCause
	// Unhealthy is true if it has been away for so long that its instances become unhealthy.
	Unhealthy bool
}

// Detach ends the subscriptions of a connection but keeps its instances, because its client is expected to connect
// again. The instances belong to the new connection once the client registers them there. [Core.Close] removes those that are left.
func (c *Core) Detach(cause command.Cause, client registry.ClientID, absence Absence) {
	cmd := &registry.DetachClient{Meta: c.meta(cause), Client: client, Unhealthy: absence.Unhealthy, Wait: absence.Wait, Why: absence.Why}
	cmd.Date.Idle = absence.Idle.Milliseconds()
	if c.replica != nil {
		c.replica.Detach(cmd)
		return
	}
	_, _ = c.store.Apply(cmd) // it never fails
}
