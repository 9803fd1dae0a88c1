package registry

import "slices"

// The methods in this file update the listed state, which is the [Store] that the clients of a member read, from the
// member's [Committed] state. They change only what differs, so subscribers are notified only of real changes.

// SetRegistrations replaces the registrations of an instance with list, which has the latest first. It neither adds nor
// removes a persistent registration, because only durable commands may do that. It does update the health and the
// position of one.
func (s *Store) SetRegistrations(ref InstanceRef, list []Registration, m Meta) {
	sh := s.shard(ref.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	r := sh.services[ref.Service].find(ref.Instance)
	for i := range slices.Backward(list) {
		s.setRegistration(sh, ref.Service, r, &list[i], m)
		if r == nil {
			r = sh.services[ref.Service].find(ref.Instance)
		}
		s.setSerial(sh, r, &list[i], m)
	}
	if r == nil {
		return
	}
	place := func(h ownership) int {
		return slices.IndexFunc(list, func(want Registration) bool { return h.belongsTo(want.Owner) })
	}
	for _, h := range r.ownerships() {
		if place(h) < 0 && h.kind.ephemeral() {
			s.release(sh, r, m, h.owner())
		}
	}
	if len(r.below()) == 0 {
		return
	}
	owners := r.ownerships()
	slices.SortStableFunc(owners, func(a, b ownership) int { return place(a) - place(b) })
	isReplaced := !r.top.belongsTo(owners[0].owner())
	r.top = owners[0]
	r.rare.below = owners[1:]
	if isReplaced || !sameEntries(r.inst, r.visibleInstance(s.effectiveOverride(sh, r))) {
		s.refresh(sh, r, m, InstanceUpdated, r.top.owner())
	}
}

// setRegistration adds a registration or makes it equal to want. r is nil if the instance is new. The caller holds the
// shard's lock.
func (s *Store) setRegistration(sh *shard, service ServiceKey, r *record, want *Registration, m Meta) {
	var have *ownership
	if r != nil {
		have = r.ownershipOf(want.Owner)
	}
	isRenewed := have != nil && have.kind == OwnerHTTP && have.changed != 0 && have.changed != want.Changed
	differs := have == nil || isRenewed || !sameRegistration(have.base, &want.Instance)
	if differs && want.Owner.Kind.ephemeral() {
		c := want.Command(service, m)
		c.restored = true
		_ = c.register(s, sh) // refused only if the connection is closed
		return
	}
	if have == nil {
		return
	}
	have.changed = want.Changed
	if have.healthy != want.Instance.Healthy {
		have.healthy = want.Instance.Healthy
		s.refresh(sh, r, m, "", want.Owner)
	}
}

// setSerial gives an ephemeral registration the serial number of want. The two can differ because a member numbers a
// provisional registration by itself, and the log may have given that number to another instance. The caller holds the
// shard's lock.
func (s *Store) setSerial(sh *shard, r *record, want *Registration, m Meta) {
	if r == nil {
		return
	}
	have := r.ownershipOf(want.Owner)
	if have == nil || !have.kind.ephemeral() || have.base.Serial == want.Instance.Serial {
		return
	}
	renumbered := *have.base
	renumbered.Serial = want.Instance.Serial
	have.base = &renumbered
	s.refresh(sh, r, m, InstanceUpdated, want.Owner)
}

// FollowService gives a service the kind that it has in c, and at least the revision. It creates the service if only c
// has it. If c lacks the service, FollowService removes it unless it has instances.
func (s *Store) FollowService(c *Committed, key ServiceKey, m Meta) {
	sh := s.shard(key)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[key]
	committed := c.service(key)
	if committed == nil {
		if svc != nil && len(svc.records) == 0 {
			s.dropService(sh, svc, m)
		}
		return
	}
	if svc == nil {
		svc = s.newService(sh, key, committed.info, m)
		sh.noteIfEmpty(svc, m.At, s.cfg.EmptyServiceMemory)
	}
	if svc.info.Kind != committed.info.Kind {
		svc.info = s.withKind(svc.info, committed.info.Kind)
		svc.dropView()
	}
	if svc.revision < committed.revision {
		svc.revision = committed.revision
		svc.dropView()
	}
}

// SetDetached sets whether a connection is detached, and leaves its instances alone.
func (s *Store) SetDetached(id ClientID, detached bool) {
	if listed := s.clients.get(id); listed != nil {
		listed.detached.Store(detached)
	}
}
