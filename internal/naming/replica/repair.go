package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/backoff"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An SDK does not register again while its connection stays open. So if the log loses the registration of a connected
// client, only the client's member can bring it back. It compares each connection's [desiredState] with the committed
// state, and proposes the difference. That is a repair.
//
// Invariant: a repair needs a sign of life from the client after the difference was found, because an open connection
// may be an abandoned one. For example, C is cut off, and its client moves to A and deregisters there. When C returns,
// the client does not answer its probe, and the instance stays removed.

const (
	// verifyEvery is the time between two comparisons of all connections with the log, while the log changes.
	verifyEvery = 2 * time.Second
	// probeEvery is how long a client may take to answer a probe.
	probeEvery = 3 * time.Second
	// maxRepairPause limits the pause between the repairs of a batch that have no effect.
	maxRepairPause = time.Minute
)

// Prober sends a request to the client of a connection, and calls answered if the client is still
// there. It must not block. answered may be called on any goroutine.
type Prober func(id registry.ClientID, answered func())

// pendingRepair is a repair that waits for a sign of life from the client.
type pendingRepair struct {
	probedAt time.Time // zero before the first probe
	isHeard  bool
}

// repair is the proposal of a batch.
type repair struct {
	desired     *desiredState
	batch       *batch
	detachments uint32 // of the desired state at that time
	from, to    int    // its commands in the proposal
}

// Repairs returns how many batches and connections this member has corrected in the log.
func (r *Replica) Repairs() int64 { return r.repairs.Load() }

// verify compares the connections of this member with the log, if that is due.
func (r *Replica) verify() {
	r.mu.Lock()
	if r.isVerified || r.stopping || time.Since(r.verifiedAt) < verifyEvery {
		r.mu.Unlock()
		return
	}
	r.isVerified = true
	r.verifiedAt = time.Now()
	r.closeStrayConnections()
	all := slices.Collect(maps.Keys(r.connections))
	r.mu.Unlock()
	for _, id := range all {
		r.mu.Lock() // for one connection at a time, so that the log is not delayed
		if r.hasClient(id) && len(r.differences(id)) > 0 {
			r.scheduleRepair(id)
		}
		r.mu.Unlock()
	}
}

// closeStrayConnections reports the end of the connections of this run that the log still takes for connected. The
// caller holds mu, as for all functions below without a lock of their own.
func (r *Replica) closeStrayConnections() {
	if len(r.queued) > 0 { // their ends may be on the way
		r.isVerified = false
		return
	}
	for _, id := range r.committed.ClientsOf(r.self()) {
		r.reportEnd(id, r.repairMeta())
	}
	r.repairs.Add(int64(len(r.queued)))
}

// difference is a service in which the log differs from the desired state of a connection.
type difference struct {
	batch   *batch // nil if the log has all that the connection wants
	surplus []registry.InstanceKey
}

// differences returns the services that need a repair now. It leaves out changes that are under way.
func (r *State) differences(id registry.ClientID) (found map[registry.ServiceKey]difference) {
	desired := &r.connections[id].desired
	add := func(service registry.ServiceKey, d difference) {
		if found == nil {
			found = map[registry.ServiceKey]difference{}
		}
		found[service] = d
	}
	known := 0
	isDetached := r.committed.IsDetached(id)
	stored := map[*registry.Instance]bool{}
	r.committed.AddStored(stored, id)
	for service, b := range desired.batches {
		present, differs := len(b.instances), false
		if slices.ContainsFunc(b.instances, func(want *registry.Instance) bool { return !stored[want] }) {
			present, differs = r.compare(id, service, b)
		}
		known += present
		switch {
		case !differs && !isDetached && b.detachments == desired.detachments:
			b.pause = 0
			b.overruled = time.Time{}
		case desired.isBusy(service) || time.Now().Before(b.retryAt):
			r.isVerified = false
		default:
			add(service, difference{batch: b})
		}
	}
	if known == r.committed.CountInstances(id) {
		return found
	}
	for _, ref := range r.committed.InstancesOfClient(id) {
		key := registry.RegistrationKey{Service: ref.Service, Instance: ref.Instance, Kind: registry.OwnerConnection, Client: id}
		if desired.batches[ref.Service].find(ref.Instance) == nil && !desired.isBusy(ref.Service) && r.provisional.find(key) == nil {
			d := found[ref.Service]
			d.surplus = append(d.surplus, ref.Instance)
			add(ref.Service, d)
		}
	}
	return found
}

// compare returns how many instances of a batch the log has, and whether one is missing or different.
func (r *State) compare(id registry.ClientID, service registry.ServiceKey, b *batch) (present int, differs bool) {
	for _, want := range b.instances {
		key := connectionKey(id, service, want)
		have, ok := r.committed.Registration(key)
		if ok {
			present++
		}
		if (!ok || !have.Stored().SameValues(want)) && r.provisional.find(key) == nil {
			differs = true
		}
	}
	return present, differs
}

// scheduleRepair begins the repair of a connection.
func (r *State) scheduleRepair(id registry.ClientID) {
	if r.pendingRepairs[id] == nil {
		r.pendingRepairs[id] = &pendingRepair{}
		r.notify()
	}
}

// noteDetachment records that the log has taken a connection for ended. It has no effect unless a client uses the connection.
func (r *State) noteDetachment(id registry.ClientID) {
	if r.hasClient(id) {
		r.connections[id].desired.detachments++
		r.scheduleRepair(id)
	}
}

// hear records a sign of life of the client of a connection.
func (r *State) hear(id registry.ClientID) {
	conn := r.connections[id]
	conn.heardAt = time.Now()
	conn.isSilent = false
	if d := r.pendingRepairs[id]; d != nil {
		d.isHeard = true
		r.notify()
	}
}

// overlayDesired adds to the registrations of an instance those that the log has removed or changed although their
// clients are connected to this member, and schedules their repair. This member's callers so see no gap.
func (r *State) overlayDesired(ref registry.InstanceRef, list []registry.Registration) []registry.Registration {
	r.spareListed = r.store.AppendRegistrations(r.spareListed[:0], ref)
	for place, listed := range r.spareListed {
		key := listed.Key(ref.Service)
		b := r.authoritativeBatch(key)
		if b == nil {
			continue
		}
		n := slices.IndexFunc(list, func(have registry.Registration) bool { return have.Owner.Client == key.Client })
		want := b.find(ref.Instance)
		desired := &r.connections[key.Client].desired
		isChanged := n >= 0 && !list[n].Instance.SameValues(want) && !desired.isBusy(ref.Service)
		switch {
		case n < 0:
			list = slices.Insert(list, min(place, len(list)), listed)
			r.scheduleRepair(key.Client)
		case isChanged && listed.Instance.SameValues(want):
			list[n] = listed
			r.scheduleRepair(key.Client)
		case b.detachments != desired.detachments:
			list[n].Instance.Healthy = want.Healthy
		}
	}
	return list
}

// authoritativeBatch returns the batch that contains a registration, if the desired state takes precedence over the
// log in this member's lists. It returns nil once the client has let a probe time out, or the log has refused the
// batch.
func (r *State) authoritativeBatch(key registry.RegistrationKey) *batch {
	conn := r.connections[key.Client]
	if conn == nil || conn.state != inUse || conn.isSilent || r.provisional.find(key) != nil {
		return nil
	}
	b := conn.desired.batches[key.Service]
	if b.find(key.Instance) == nil || b.isRefused {
		return nil
	}
	return b
}

// needsProbe reports whether the repair of a connection still waits for a sign of life.
func (r *Replica) needsProbe(id registry.ClientID) bool {
	return !r.pendingRepairs[id].isHeard && r.probe != nil && !naming.IsCopier(registry.Owner{Client: id})
}

// addRepairs adds the repairs of the connections that have shown life to a proposal.
func (r *Replica) addRepairs(next *proposal) {
	for id, d := range r.pendingRepairs {
		switch {
		case !r.hasClient(id):
			delete(r.pendingRepairs, id)
		case !r.needsProbe(id) && len(next.commands) < maxProposal:
			if !d.isHeard {
				r.hear(id)
			}
			delete(r.pendingRepairs, id)
			r.addRepair(next, id)
		}
	}
}

// addRepair adds the commands that make the log agree with the desired state of a connection.
func (r *Replica) addRepair(next *proposal, id registry.ClientID) {
	owner := r.connectionOwner(id)
	desired := &r.connections[id].desired
	m := r.repairMeta()
	m.Date = r.date(r.connections[id].heardAt)
	for service, d := range r.differences(id) {
		done := repair{desired: desired, batch: d.batch, detachments: desired.detachments, from: len(next.commands)}
		if d.batch != nil {
			for _, i := range d.batch.instances {
				next.commands = append(next.commands, &registry.Register{Meta: m, Service: service, Owner: owner, Instance: *i, Kind: d.batch.kind, TakeHealth: true})
			}
		}
		for _, instance := range d.surplus {
			next.commands = append(next.commands, &registry.Deregister{Meta: m, Service: service, Owner: owner, Instance: instance})
		}
		done.to = len(next.commands)
		next.repairs = append(next.repairs, done)
	}
}

// finishRepair records the outcomes of the commands of a repair. The next comparison shows whether it has worked.
func (r *Replica) finishRepair(done repair, outcomes []command.Result) {
	r.isVerified = false
	if slices.ContainsFunc(outcomes, func(o command.Result) bool { return o.Pending }) {
		return
	}
	isRefused := slices.ContainsFunc(outcomes, func(o command.Result) bool { return o.Err != nil })
	if !isRefused {
		r.repairs.Add(1)
	}
	b := done.batch
	if b == nil {
		return
	}
	b.isRefused = isRefused
	b.detachments = max(b.detachments, done.detachments)
	if b.detachments != done.desired.detachments {
		return // the log has detached the connection again, so the repair has not failed
	}
	b.retryAt = time.Now().Add(b.pause)
	b.pause = backoff.Policy{First: verifyEvery, Max: maxRepairPause}.Next(b.pause)
}

func (r *State) repairMeta() registry.Meta {
	why := phrase.New("repair", "the cluster's data differed from what the client had registered at its member",
		"集群数据与客户端在其节点上注册的内容不一致")
	return registry.Meta{At: r.clock.Now(), Cause: command.Cause{Kind: command.CauseRepair, API: "grpc"}.Because(why)}
}

// sendProbes sends the probes that are due, and reports whether there were any. The caller must not hold mu.
func (r *Replica) sendProbes() bool {
	due := r.dueProbes()
	for _, id := range due {
		r.probe(id, func() { r.hearIfConnected(id) })
	}
	return len(due) > 0
}

// dueProbes returns the connections to probe now. If a client has let a probe time out, the member lists the committed
// state of its connection from now on.
func (r *Replica) dueProbes() (due []registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, d := range r.pendingRepairs {
		if !r.hasClient(id) || !r.needsProbe(id) || time.Since(d.probedAt) < probeEvery {
			continue
		}
		if conn := r.connections[id]; !d.probedAt.IsZero() && !conn.isSilent {
			conn.isSilent = true
			r.relist(id, r.overruledMeta())
		}
		d.probedAt = time.Now()
		due = append(due, id)
	}
	return due
}

// hearIfConnected is [State.hear] for a connection that may have ended. The caller must not hold mu.
func (r *Replica) hearIfConnected(id registry.ClientID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hasClient(id) {
		r.hear(id)
	}
}
