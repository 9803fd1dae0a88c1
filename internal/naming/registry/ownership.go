package registry

import "time"

// Ownership is a pair of an instance and one of its owners; see [Store.EachOwnership].
type Ownership struct {
	Service ServiceKey
	// Instance is what readers see, which depends on all owners.
	Instance *Instance
	Owner    Owner
	// LastBeat is the lease-clock time of the latest beat or registration of an HTTP owner. It is 0 for other owners.
	LastBeat time.Duration
	// Agent is the client library of an HTTP owner, empty when it is not known.
	Agent string
	// Wait is set if the instance is awaited.
	Wait *Wait
}

// EachOwnership calls visit for every owner of every instance, in no order. visit is called
// with a shard's read lock held: it must be quick and must not call the store. It may
// keep names and instances.
func (s *Store) EachOwnership(visit func(Ownership)) {
	s.eachService(func(svc *service) {
		for _, r := range svc.records {
			visit(s.describe(r, &r.top))
			below := r.below()
			for i := range below {
				visit(s.describe(r, &below[i]))
			}
		}
	})
}

// EachBeating is like [Store.EachOwnership], but visits only HTTP owners, which are those that send beats. It skips the
// services that have none.
func (s *Store) EachBeating(visit func(Ownership)) {
	s.eachService(func(svc *service) {
		if svc.beating == 0 {
			return
		}
		for _, r := range svc.records {
			if h := r.ownershipOfKind(OwnerHTTP); h != nil {
				visit(s.describe(r, h))
			}
		}
	})
}

func (s *Store) describe(r *record, h *ownership) Ownership {
	d := Ownership{Service: r.svc.key, Instance: r.inst, Owner: h.owner(), Wait: r.wait()}
	if h.kind == OwnerHTTP {
		d.LastBeat = time.Duration(r.lastBeat.Load())
		d.Agent = s.agents.text(h.agent)
	}
	return d
}
