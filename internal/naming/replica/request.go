package replica

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// registrationChange is a command that changes one registration.
type registrationChange interface {
	registry.Command
	RegistrationKey() registry.RegistrationKey
}

// change applies the registrations and deregistrations of a request, and returns the first refusal. Commands that
// are not committed within CommitTimeout become provisional changes. The result is that of the last committed command.
func (r *Replica) change(ctx context.Context, changes ...registrationChange) (last registry.Result, err error) {
	requestedAt := time.Now()
	if !r.log.HasLeader() || !r.beginRequest(changes) {
		return last, r.applyProvisionally(changes, requestedAt, false)
	}
	defer r.endRequest(changes)
	commands := make([]registry.Command, len(changes))
	for i, c := range changes {
		commands[i] = c
	}
	ctx, cancel := context.WithTimeout(ctx, naming.CommitTimeout)
	defer cancel()
	var uncommitted []registrationChange
	for i, result := range r.log.ProposeAll(ctx, commands) {
		switch {
		case result.Pending:
			uncommitted = append(uncommitted, changes[i])
		case result.Err == nil:
			last, _ = result.Value.(registry.Result)
		case err == nil:
			err = result.Err
		}
	}
	if err != nil || len(uncommitted) == 0 {
		return last, err
	}
	return last, r.applyProvisionally(uncommitted, requestedAt, true)
}

// beginRequest records that changes are proposed. It returns false if one of their registrations has a provisional
// change, whose next proposal would undo the request.
func (r *Replica) beginRequest(changes []registrationChange) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		if r.provisional.find(c.RegistrationKey()) != nil {
			return false
		}
	}
	r.countRequests(changes, 1)
	return true
}

func (r *Replica) endRequest(changes []registrationChange) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.countRequests(changes, -1)
}

// countRequests adds n to [State.requesting] for each change of a connection. The caller holds mu.
func (r *Replica) countRequests(changes []registrationChange, n int) {
	for _, c := range changes {
		key := c.RegistrationKey()
		if key.Kind != registry.OwnerConnection {
			continue
		}
		switch count := r.requesting[key] + n; {
		case count == 0:
			delete(r.requesting, key)
		case n < 0: // an assignment also replaces the key in the map, and the memory of this request is about to be reused
			r.requesting[key.Clone()] = count
		default:
			r.requesting[key] = count
		}
	}
}

// Register registers an instance for an HTTP client or a connection.
func (r *Replica) Register(ctx context.Context, c *registry.Register) error {
	if c.FromBeat && !r.store.CompleteBeat(c) {
		return nil
	}
	if c.Owner.Kind == registry.OwnerConnection {
		if err := r.NoteRequest(c.Owner.Client); err != nil {
			return err
		}
		c.Owner = r.connectionOwner(c.Owner.Client)
	}
	_, err := r.change(ctx, c)
	return err
}

// Publish applies a [registry.Publish]. It returns the instances that it deregistered. If endsDrains is true,
// their drains end too, except those of copies.
func (r *Replica) Publish(ctx context.Context, c *registry.Publish, endsDrains bool) (released []*registry.Instance, err error) {
	if err := r.NoteRequest(c.Client); err != nil {
		return nil, err
	}
	r.setWithheld(c, nil)
	withheld := r.withholdEntries(c)
	owner := r.connectionOwner(c.Client)
	changes := make([]registrationChange, 0, len(c.Instances))
	listed := make(map[registry.InstanceKey]bool, len(c.Instances))
	for _, i := range c.Instances {
		listed[i.Key().Identity()] = true
		changes = append(changes, &registry.Register{
			Meta: c.Meta, Service: c.Service, Owner: owner, Instance: i, Kind: c.Kind, TakeHealth: true,
		})
	}
	for _, i := range r.store.InstancesOf(c.Client, c.Service) {
		if listed[i] {
			continue
		}
		cmd := &registry.Deregister{Meta: c.Meta, Service: c.Service, Owner: owner, Instance: i}
		if have, ok := r.store.Registration(cmd.RegistrationKey()); ok {
			released = append(released, &have.Instance)
			cmd.EndsOverride = endsDrains && !have.Instance.IsCopy()
			cmd.KeepsValues = cmd.EndsOverride
		}
		changes = append(changes, cmd)
	}
	if len(changes) == 0 {
		return nil, nil
	}
	_, err = r.change(ctx, changes...)
	if err == nil && withheld != nil {
		r.setWithheld(c, withheld)
	}
	return released, err
}

// Deregister applies deregistrations, and returns the result of the last one.
func (r *Replica) Deregister(ctx context.Context, commands []*registry.Deregister) (registry.Result, error) {
	changes := make([]registrationChange, len(commands))
	for i, cmd := range commands {
		changes[i] = cmd
	}
	return r.change(ctx, changes...)
}
