package traffic

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A process that was killed and started again looks like one that has reconnected, so it inherits its drain. Only
// the program that restarts it knows better. That program drains with [Order].Restart, follows the signs of life
// with [Controller.RestartState], and then ends its drain.

// callHeartbeats is the path of the call that asks another member for recent heartbeats.
const callHeartbeats = "recent-heartbeats"

// RestartState describes a machine or a process during a restart.
type RestartState struct {
	Instances []SignsOfLife
	// Drained is true if the drain of the restart is in force, or is remembered for the return of an instance.
	Drained bool
	// HasOtherRestart is true if another restart holds the drain of an instance, or runs while this one holds none.
	HasOtherRestart bool
	// IsVacant is true if nothing is registered at the address, in any namespace.
	IsVacant bool
	// HasStopped is true if an instance has left since the restart began. LastOf has the services that need the process,
	// because no other instance has been available since then. Both are set only if sinceEnd is 0.
	HasStopped bool
	LastOf     []registry.ServiceKey
	// Interrupted has one instance for each service whose other instances have all been awaited since the restart began.
	// LastOf has the service while that instance is awaited.
	Interrupted []Interrupted
	// Objections speak against stopping the process now. They are set only if sinceEnd is 0.
	Objections []confirm.Objection
}

// SignsOfLife says what is known of the program behind an instance.
type SignsOfLife struct {
	Target
	// Connections are the gRPC connections that register the instance and are not known to have ended.
	Connections []registry.ClientID
	// Responded is true if the instance has sent a heartbeat or passed a probe since the restart command ended.
	Responded bool
	// Unprobed is true if the instance is only persistent, and cannot be probed.
	Unprobed bool
}

// ProbeFunc probes a persistent instance now. isProbed is false if the settings allow no probe.
type ProbeFunc func(ctx context.Context, key registry.ServiceKey, i *registry.Instance) (isUp, isProbed bool)

// isRestartID reports whether id is long enough to be unique, and can be stored unchanged.
func isRestartID(id string) bool {
	return len(id) >= 16 && len(id) <= 64 && !strings.ContainsFunc(id, func(r rune) bool { return r > unicode.MaxASCII })
}

// RestartState describes the instances at an address that a user may change, for the restart with an ID. sinceEnd is the
// time since the restart command ended. If it is 0, neither heartbeats nor probes are considered.
func (c *Controller) RestartState(ctx context.Context, id string, a Address, mayChange Permit, sinceEnd time.Duration, probe ProbeFunc) (RestartState, error) {
	if a.Network.IsValid() {
		return RestartState{}, networkNeedsMark(a)
	}
	if err := c.core.Sync(ctx); err != nil {
		return RestartState{}, err
	}
	machine := c.core.OwnershipsAround(a.IP)
	state := RestartState{IsVacant: isVacant(machine, a)}
	registered := slices.DeleteFunc(instancesAt(machine, a), func(t Target) bool { return !mayChange(t.Service) })
	for _, d := range c.restartDrainsAt(a, registered, mayChange) {
		if d.drain.RestartID() == id {
			state.Drained = true
		} else {
			state.HasOtherRestart = true
		}
	}
	for _, t := range registered {
		if source := t.Instance.MirroredFrom(); source != "" && t.Instance.Ephemeral && sinceEnd == 0 {
			return RestartState{}, command.Refuse(command.InvalidArgument, "", "",
				"%s is mirrored from %.200s; drain it there. This server can neither stop calls to the process nor observe its restart", a.markKey().Address(), source)
		}
		signs := SignsOfLife{Target: t}
		for _, owner := range c.store.ConnectionsOf(t.Service, t.Instance.Key()) {
			if c.store.WaitOf(owner.Client) == nil {
				signs.Connections = append(signs.Connections, owner.Client)
			}
		}
		state.Instances = append(state.Instances, signs)
	}
	if sinceEnd > 0 {
		c.addResponses(ctx, state.Instances, sinceEnd, probe)
		return state, nil
	}
	restarts := c.restartsWithin(ctx, scopeOf(a, registered))
	for otherID, other := range restarts {
		if otherID != id && other.isRunning() && !state.Drained && (len(registered) > 0 || state.IsVacant) {
			state.HasOtherRestart = true
		}
	}
	state.HasStopped = restarts[id].HasStopped
	state.LastOf, state.Interrupted = c.servicesThatNeed(registered, restarts[id])
	state.Objections = state.objections(a)
	return state, nil
}

// servicesThatNeed returns [RestartState.LastOf] and [RestartState.Interrupted]. Only the services count in which a
// process would get calls without its restart.
func (c *Controller) servicesThatNeed(process []Target, watched restartReport) (services []registry.ServiceKey, interrupted []Interrupted) {
	present := watchServices(c.store, process)
	for _, t := range process {
		w := present[t.Service]
		if w == nil || !c.isAvailableButForRestart(t) {
			continue
		}
		delete(present, t.Service) // the process may have another port in the service
		best, maySuffice := w.judge(t.Service)
		if !maySuffice || slices.Contains(watched.Unsteady, t.Service) {
			services = append(services, t.Service)
			continue
		}
		n := slices.IndexFunc(watched.Interrupted, func(i Interrupted) bool { return i.Service == t.Service })
		if best == nil && n >= 0 {
			best = &watched.Interrupted[n]
		}
		if best == nil {
			continue
		}
		interrupted = append(interrupted, *best)
		if best.IsAwaited {
			services = append(services, t.Service)
		}
	}
	return services, interrupted
}

// isAvailableButForRestart reports whether only the drain of a restart keeps calls from an instance.
func (c *Controller) isAvailableButForRestart(t Target) bool {
	o, _ := c.store.Override(t.Service, t.Instance.Key())
	registered := c.store.Registered(t.Service, t.Instance.Key())
	if registered == nil || o.Drain.RestartID() == "" || o.Drain.Plain != nil || c.store.MarkOf(t.Service, t.Instance) != nil {
		return false
	}
	undrained := *t.Instance
	undrained.Weight = *cmp.Or(o.Weight, &registered.Weight)
	return mayServe(&undrained, c.store.Awaited(t.Service)[t.Instance.Key().Identity()])
}

// restartProbeTime limits the probes of one call of [Controller.RestartState].
const restartProbeTime = 4 * time.Second

// addResponses sets Responded and Unprobed.
func (c *Controller) addResponses(ctx context.Context, instances []SignsOfLife, sinceEnd time.Duration, probe ProbeFunc) {
	probing, cancel := context.WithTimeout(ctx, restartProbeTime)
	defer cancel()
	question := heartbeatQuestion{Within: sinceEnd}
	beating := map[registry.Lease]*SignsOfLife{}
	for n := range instances {
		signs := &instances[n]
		key := signs.Instance.Key()
		switch {
		case c.store.HasOwner(signs.Service, key, registry.OwnerHTTP):
			lease := registry.Lease{Service: signs.Service, Instance: key}
			question.Leases = append(question.Leases, lease)
			beating[lease] = signs
		case c.store.HasOwner(signs.Service, key, registry.OwnerDurable):
			isUp, isProbed := probe(probing, signs.Service, signs.Instance)
			signs.Responded = isUp && signs.Instance.Healthy
			signs.Unprobed = !isProbed && len(signs.Connections) == 0
		}
	}
	for _, lease := range c.recentHeartbeats(ctx, question) {
		if signs := beating[lease]; signs != nil {
			signs.Responded = true
		}
	}
}

// heartbeatQuestion asks which of some leases their clients have renewed within a time.
type heartbeatQuestion struct {
	Leases []registry.Lease `json:"leases"`
	Within time.Duration    `json:"within"`
}

// recentHeartbeats answers a question with the heartbeats at all members that reply.
func (c *Controller) recentHeartbeats(ctx context.Context, q heartbeatQuestion) []registry.Lease {
	renewed := c.ownHeartbeats(q)
	if len(renewed) == len(q.Leases) {
		return renewed
	}
	answers, _ := askOthers[[]registry.Lease](ctx, c.others, callHeartbeats, q)
	return append(renewed, slices.Concat(answers...)...)
}

// ownHeartbeats answers a question with the heartbeats at this server.
func (c *Controller) ownHeartbeats(q heartbeatQuestion) []registry.Lease {
	return slices.DeleteFunc(slices.Clone(q.Leases), func(lease registry.Lease) bool { return !c.core.HasBeatWithin(lease, q.Within) })
}

// restartDrain is an instance that a restart has drained. The target is that of [targetOfKey].
type restartDrain struct {
	Target
	drain *registry.Drain
}

// restartDrainsAt returns the drains that restarts hold at an address, including those of absent instances. registered
// are the instances of the machine or process.
func (c *Controller) restartDrainsAt(a Address, registered []Target, mayChange Permit) (drains []restartDrain) {
	at := a.markKey()
	ports := portsOf(a, registered)
	c.store.EachOverride(func(service registry.ServiceKey, key registry.InstanceKey, o *registry.Override) {
		if o.Drain.RestartID() == "" || key.IP != at.IP || !a.includes(service.Namespace) {
			return
		}
		if a.Port == 0 || slices.Contains(ports, key.Port) || o.Drain.Restart.Address == at.Address() {
			drains = append(drains, restartDrain{targetOfKey(service, key), o.Drain})
		}
	})
	slices.SortFunc(drains, func(a, b restartDrain) int { return a.compare(b.Target) })
	return slices.DeleteFunc(drains, func(d restartDrain) bool { return !mayChange(d.Service) })
}

// addEndOfRestart lets a plan end the drains that its restart holds.
func (c *Controller) addEndOfRestart(plan *Plan, a Address, mayChange Permit) {
	for _, d := range c.restartDrainsAt(a, nil, mayChange) {
		if d.drain.RestartID() != plan.restart.ID {
			continue
		}
		change := registry.OverrideChange{Target: d.Instance.Key(), EndRestart: plan.restart.ID}
		plan.command.Changes = append(plan.command.Changes, c.core.IfListed(d.Service, change))
		plan.Steps = append(plan.Steps, Step{Target: d.Target})
	}
}
