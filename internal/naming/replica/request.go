package replica

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// registrationChange is a command that changes one registration.
type registrationChange interface {
	registry.Command
	RegistrationKey() registry.RegistrationKey
}

// maxAttempts limits how often a request is proposed while its client waits. The second attempt loses only against
// a concurrent request.
const maxAttempts = 3

// change applies the registrations and deregistrations of a request, and returns the first refusal. The result is that
// of the last command. A command that loses against another one is proposed again with a new date, up to attempts times in
// all. Commands that are not committed within CommitTimeout become provisional changes.
func (r *Replica) change(ctx context.Context, attempts int, changes ...registrationChange) (last registry.Result, err error) {
	if !r.log.HasLeader() || r.replacesProvisional(changes) {
		return last, r.applyProvisionally(changes, r.readClocks(), nil)
	}
	ctx, cancel := context.WithTimeout(ctx, naming.CommitTimeout)
	defer cancel()
	for attempt := 1; len(changes) > 0; attempt++ {
		requested := r.readClocks()
		date := r.date(requested.at)
		commands := make([]registry.Command, len(changes))
		for i, c := range changes {
			registry.SetDate(c, date)
			commands[i] = c
		}
		var pending, late []registrationChange
		var futures []command.Future // of pending
		outcomes := r.log.ProposeAll(ctx, commands)
		clockHasJumped := r.clockHasJumped(requested)
		for i, outcome := range outcomes {
			result, _ := outcome.Value.(registry.Result)
			switch {
			case outcome.Pending:
				pending = append(pending, changes[i])
				futures = append(futures, outcome.Future)
			case outcome.Err != nil:
				return last, outcome.Err
			case (result.Late || clockHasJumped) && attempt < attempts:
				late = append(late, changes[i])
			}
			if attempt == 1 {
				last = result
			}
		}
		if len(pending) > 0 {
			futures = slices.Concat(make([]command.Future, len(late)), futures)
			return last, r.applyProvisionally(append(late, pending...), requested, futures)
		}
		changes = late
	}
	return last, nil
}

// replacesProvisional reports whether one of the registrations has a provisional change, which a request must replace.
func (r *Replica) replacesProvisional(changes []registrationChange) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range changes {
		if r.provisional.find(c.RegistrationKey()) != nil {
			return true
		}
	}
	return false
}

// Register registers an instance for an HTTP client.
func (r *Replica) Register(ctx context.Context, c *registry.Register) error {
	attempts := maxAttempts
	if c.FromBeat {
		attempts = 1 // a heartbeat must not undo a concurrent deregistration
		if !r.store.CompleteBeat(c) {
			return nil
		}
	}
	_, err := r.change(ctx, attempts, c)
	return err
}

// Publish applies a [registry.Publish]. It returns the instances that it deregistered. If endsDrains is true,
// their drains end too, except those of copies.
func (r *Replica) Publish(ctx context.Context, c *registry.Publish, endsDrains bool) (released []*registry.Instance, err error) {
	detachments, hasJustLeft, err := r.beginRequest(c)
	if err != nil {
		return nil, err
	}
	if hasJustLeft {
		time.Sleep(registry.Tick(1).Duration())
		r.hearIfConnected(c.Client)
	}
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
			cmd.Farewell = registry.FarewellOf(&have.Instance)
			cmd.EndsOverride = endsDrains && !have.Instance.IsCopy()
			cmd.KeepsValues = cmd.EndsOverride
		}
		changes = append(changes, cmd)
	}
	_, err = r.change(ctx, maxAttempts, changes...)
	r.endRequest(c, detachments, err == nil)
	return released, err
}

// Leave applies the deregistrations with which a connection leaves a service.
func (r *Replica) Leave(ctx context.Context, client registry.ClientID, service registry.ServiceKey, commands []*registry.Deregister) error {
	nothing := &registry.Publish{Service: service, Client: client}
	detachments, _, err := r.beginRequest(nothing)
	if err != nil {
		return err
	}
	_, err = r.Deregister(ctx, commands)
	r.endRequest(nothing, detachments, err == nil)
	return err
}

// Deregister applies deregistrations, and returns the result of the last one.
func (r *Replica) Deregister(ctx context.Context, commands []*registry.Deregister) (registry.Result, error) {
	changes := make([]registrationChange, len(commands))
	for i, cmd := range commands {
		changes[i] = cmd
	}
	return r.change(ctx, maxAttempts, changes...)
}

// beginRequest records that a connection is about to change its instances in a service. It first waits for the
// connection's earlier request in that service, which could otherwise undo this one. It returns the detachments of
// its [desiredState] and the result of [Replica.hasJustLeft], or an error if the connection is closed.
func (r *Replica) beginRequest(c *registry.Publish) (detachments uint32, hasJustLeft bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	conn := r.connections[c.Client]
	for conn != nil && conn.desired.isBusy(c.Service) {
		r.requestEnded.Wait()
		conn = r.connections[c.Client]
	}
	if conn == nil || conn.state == closing {
		return 0, false, naming.ConnectionClosed(c.Client)
	}
	r.hear(c.Client)
	conn.desired.beginRequest(c.Service)
	return conn.desired.detachments, r.hasJustLeft(c), nil
}

// hasJustLeft reports whether a registration must wait for a later tick than that of its own connection's deregistration.
// With equal ticks, the log would end the registration when the connection is detached. The caller holds mu.
func (r *Replica) hasJustLeft(c *registry.Publish) bool {
	tick := registry.Tick(1).Duration()
	return slices.ContainsFunc(c.Instances, func(i registry.Instance) bool {
		key := connectionKey(c.Client, c.Service, &i)
		p := r.provisional.find(key)
		return p != nil && p.wanted == nil && time.Since(p.requestedAt) < tick || r.committed.HasDeregisteredAt(key, r.log.LogTime())
	})
}

// endRequest records the end of a request, and what the connection wants if the request is acknowledged.
func (r *Replica) endRequest(c *registry.Publish, detachments uint32, isAcknowledged bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requestEnded.Broadcast()
	if !r.hasClient(c.Client) {
		if conn := r.connections[c.Client]; conn != nil {
			conn.desired = desiredState{}
		}
		return
	}
	r.isVerified = false
	desired := &r.connections[c.Client].desired
	desired.endRequest(c.Service)
	if !isAcknowledged {
		return
	}
	instances := make([]*registry.Instance, len(c.Instances))
	for n := range c.Instances {
		requested := &c.Instances[n]
		listed, ok := r.store.Registration(connectionKey(c.Client, c.Service, requested))
		if ok && listed.Stored().Healthy == requested.Healthy && listed.Instance.SameValues(requested) {
			instances[n] = listed.Stored()
		} else {
			instances[n] = requested.Clone()
		}
	}
	desired.set(c.Service, batch{instances: instances, kind: c.Kind, detachments: detachments})
}

// connectionKey returns the key of the registration of an instance by a connection.
func connectionKey(id registry.ClientID, service registry.ServiceKey, i *registry.Instance) registry.RegistrationKey {
	return registry.RegistrationKey{Service: service, Instance: i.Key().Identity(), Kind: registry.OwnerConnection, Client: id}
}
