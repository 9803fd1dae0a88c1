package replica

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Apply applies one committed command. at is the time on the log clock, in milliseconds.
func (r *State) Apply(data []byte, _ uint64, at int64) command.Result {
	cmd, err := registry.DecodeCommand(data)
	if err != nil {
		return command.Result{Err: err, Unreadable: true}
	}
	now := r.clock.Now()
	registry.Restamp(cmd, now)
	r.mu.lockFirst()
	defer r.mu.Unlock()
	if r.isReplaying() {
		r.restoredAt = now
	}
	res, err := r.apply(cmd, at)
	return command.Result{Value: res, Err: err}
}

// ApplyPart applies a durable command that is a part of an entry of another domain. Only the state machine of that
// domain may call it.
func (r *State) ApplyPart(cmd registry.Command) (registry.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.apply(cmd, 0)
}

// apply applies a command to the committed state, and lets the listed state follow. The caller holds mu, as for
// all functions below.
func (r *State) apply(cmd registry.Command, at int64) (registry.Result, error) {
	r.isVerified = false
	switch c := cmd.(type) {
	case *registry.DetachClient:
		return r.applyToConnections(c, at, c.Meta, c.Client)
	case *registry.CloseClient:
		if r.hasClient(c.Client) { // the leader has taken this member for lost
			return r.applyToConnections(c, at, c.Meta, c.Client)
		}
	case *registry.MemberLost:
		return r.applyToConnections(c, at, c.Meta, slices.Concat(r.committed.ClientsOf(c.Run), r.store.ClientsOf(c.Run))...)
	}
	result, err := r.commit(cmd, at)
	if err == nil {
		r.follow(cmd, result, at)
	}
	return result, err
}

// follow changes the listed state after the committed state has accepted a command.
func (r *State) follow(cmd registry.Command, result registry.Result, at int64) {
	if c, ok := cmd.(*registry.Deregister); ok {
		r.followDeregister(c, result)
		return
	}
	if result.Outdated {
		return
	}
	switch c := cmd.(type) {
	case *registry.Register:
		r.followRegister(c, result, at)
	case *registry.ExpireLease:
		r.reassertIfBeating(c.RegistrationKey().Ref(), c.Meta)
		r.followInstance(c, c.RegistrationKey().Ref(), c.Meta)
	case *registry.SetHealth:
		r.followInstance(c, registry.InstanceRef{Service: c.Service, Instance: c.Instance.Identity()}, c.Meta)
	case *registry.CloseClient:
		r.endConnection(c)
	case *registry.CleanService:
		r.store.FollowService(r.committed, c.Service, c.Meta)
	default:
		_, _ = r.store.Apply(cmd) // it depends on durable data alone, which is the same in both states
	}
}

func (r *State) followRegister(c *registry.Register, result registry.Result, at int64) {
	key := c.RegistrationKey()
	if key.Kind == registry.OwnerHTTP {
		c.At.Lease = max(c.At.Lease-r.logAge(at), 0) // a member that catches up has not heard from the client
	}
	r.cancelReassertion(key, c.Meta)
	// A withdrawn registration still takes the instance from detached connections. The instance then goes, and m
	// has the reason.
	m := c.Meta
	switch p := r.withdrawalOf(c); {
	case p != nil:
		m.Cause = p.meta.Cause
		r.overlay(key.Ref(), m)
	case r.isClosed(c.Owner):
		m.Cause = connectionEnded()
		r.overlay(key.Ref(), m)
	case result.HasOthers && key.Kind != registry.OwnerDurable: // their times have decided about their order and their end
		r.overlay(key.Ref(), m)
	default:
		r.followInstance(c, key.Ref(), m)
	}
	if key.Kind == registry.OwnerConnection {
		r.followConnection(key.Client, m)
	}
	if r.isOwn(c.Owner) {
		if result.BeginsSharing && r.mayReplaceOthers(c) {
			r.scheduleDuplicateCheck(key, nil)
		}
		r.reportEnd(key.Client, registry.Meta{At: r.clock.Now(), Cause: connectionEnded()})
	}
}

// withdrawalOf returns the provisional deregistration that keeps a registration from being listed, or nil.
func (r *State) withdrawalOf(c *registry.Register) *provisionalChange {
	key := c.RegistrationKey()
	for _, p := range r.provisional.of(key.Ref()) {
		if p.wanted != nil {
			continue
		}
		if p.key == key || p.isLeaderless && r.mayBeOrphanOf(p, &registry.Registration{Owner: c.Owner, Instance: c.Instance}) {
			return p
		}
	}
	return nil
}

func (r *State) followDeregister(c *registry.Deregister, result registry.Result) {
	key := c.RegistrationKey()
	endsOverride := c.EndsOverride && !result.KeepsOverride
	c.EndsOverride = false
	if !result.Outdated {
		if c.Age < registry.TombstoneTTL.Milliseconds() { // the log accepts an older one even if the reasserted registration is later
			r.cancelReassertion(key, c.Meta)
		}
		isAuthoritative := r.authoritativeBatch(key) != nil && !r.connections[key.Client].desired.isBusy(key.Service)
		if !isAuthoritative && r.provisional.find(key) == nil {
			_, _ = r.store.Apply(c) // never fails
		}
		if isAuthoritative || result.HasOthers || len(r.provisional.of(key.Ref())) > 0 {
			r.overlay(key.Ref(), c.Meta)
		}
		r.store.FollowService(r.committed, key.Service, c.Meta)
	}
	if endsOverride {
		_, _ = r.store.Apply(c.DropOverride()) // never fails
	}
}

// followInstance lets the listed state follow a command that concerns one instance. Without a provisional
// change, the instance is the same in both states, so the listed state applies the command too.
func (r *State) followInstance(cmd registry.Command, ref registry.InstanceRef, m registry.Meta) {
	if len(r.provisional.of(ref)) == 0 {
		_, _ = r.store.Apply(cmd) // the committed state has accepted it
		r.store.FollowService(r.committed, ref.Service, m)
		return
	}
	if c, ok := cmd.(registrationChange); ok && c.RegistrationKey().Kind == registry.OwnerDurable {
		_, _ = r.store.Apply(cmd) // it also changes the durable data of the service
	}
	r.overlay(ref, m)
}

// applyToConnections applies a command that detaches connections, marks them as unhealthy or closes them.
func (r *State) applyToConnections(cmd registry.Command, at int64, m registry.Meta, connections ...registry.ClientID) (registry.Result, error) {
	slices.Sort(connections)
	connections = slices.Compact(connections)
	var instances []registry.InstanceRef
	for _, id := range connections {
		// All requests wait while the connections of a lost member are detached, and that changes few instances.
		if onlyDetaches(cmd) && r.connections[id] == nil {
			instances = append(instances, r.committed.ContestedInstances(id)...)
		} else {
			instances = append(instances, r.committed.InstancesOfClient(id)...)
		}
	}
	result, err := r.committed.Apply(cmd, at)
	for _, id := range connections {
		r.noteDetachment(id)
	}
	for _, ref := range instances {
		r.overlay(ref, m)
	}
	for _, id := range connections {
		r.followConnection(id, m)
	}
	return result, err
}

// onlyDetaches reports whether a command detaches the connections of a lost member, and leaves their health alone.
func onlyDetaches(cmd registry.Command) bool {
	lost, ok := cmd.(*registry.MemberLost)
	return ok && lost.State == registry.RunDetached
}

// overlay lists an instance as the committed state has it, except where this member knows better from its clients.
func (r *State) overlay(ref registry.InstanceRef, m registry.Meta) {
	r.spareCommitted = r.committed.AppendRegistrations(r.spareCommitted[:0], ref)
	list := slices.DeleteFunc(r.spareCommitted, func(have registry.Registration) bool {
		return r.isClosed(have.Owner) || r.provisional.find(have.Key(ref.Service)) != nil
	})
	list = r.overlayDesired(ref, list)
	for _, p := range r.provisional.of(ref) {
		r.noteConflictingWrites(p)
		if p.wanted != nil {
			list = slices.Insert(list, 0, *p.wanted)
		} else if p.isLeaderless {
			list = slices.DeleteFunc(list, func(have registry.Registration) bool { return r.mayBeOrphanOf(p, &have) })
		}
	}
	r.store.SetRegistrations(ref, list, m)
	r.store.FollowService(r.committed, ref.Service, m)
}

// logAge returns how long ago a time on the log clock was; 0 if that is not known.
func (r *State) logAge(at int64) time.Duration {
	if r.isReplaying() || at == 0 {
		return 0
	}
	return time.Duration(max(r.position.LogTime()-at, 0)) * time.Millisecond
}
