package registry

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Deregister removes an owner from an instance, and the instance with its last owner. It
// does nothing when there is no such owner or instance. For an HTTP owner it then emits
// an [InstanceRenewed], because 1.x pushes the list again and clients may wait for it.
//
// The command is durable if the owner is, and local otherwise.
type Deregister struct {
	Meta
	Service  ServiceKey  `json:"service"`
	Owner    Owner       `json:"owner"`
	Instance InstanceKey `json:"instance"`
	// Age is the time from the request to its proposal in a cluster, in milliseconds.
	Age int64 `json:"age,omitempty"`
	// Farewell is the scope of the deregistration. It is set only if the connection itself has made the request, and is
	// encoded only if the command has a [Date].
	Farewell Farewell `json:"-"`
	// EndsOverride also ends the override of the instance, unless the result has KeepsOverride. Overrides are durable, so
	// only a command of the log may set it. The log has such a command under another name.
	EndsOverride bool `json:"-"`
	// KeepsValues limits EndsOverride as in [DropOverride].
	KeepsValues bool `json:"keepsValues,omitempty"`
}

// DropOverride returns the command that ends the override of the instance.
func (c *Deregister) DropOverride() *DropOverride {
	return &DropOverride{Meta: c.Meta, Service: c.Service, Target: c.Instance, KeepsValues: c.KeepsValues}
}

func (c *Deregister) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	r := svc.find(c.Instance.identity())
	if c.Owner.Kind != OwnerConnection {
		sh.rememberDeregistered(c, r)
	}
	var h *ownership
	if r != nil {
		h = r.ownershipOf(c.Owner)
	}
	switch {
	case h != nil:
		isShared := h.client != nil && len(r.below()) > 0 && !c.withoutEntries && r.hasOtherEntry(h.base)
		s.release(sh, r, c.Meta, h.owner())
		if isShared {
			return Result{KeepsOverride: true}, nil
		}
	case r != nil && c.Owner.Kind == OwnerHTTP:
		s.emitIgnored(sh, r, r.ownershipOfKind(OwnerConnection), c.Meta)
		return Result{Unknown: true, KeepsOverride: true}, nil
	case r != nil && c.Owner.Kind == OwnerConnection:
		s.emitIgnored(sh, r, c.targetedOwnership(r), c.Meta)
	case svc != nil && c.Owner.Kind == OwnerHTTP:
		s.emitAbsent(sh, InstanceRenewed, svc.key, c.Instance.clone(), c.Meta)
	}
	if c.EndsOverride {
		c.DropOverride().applyLocked(s, sh)
	}
	return Result{Unknown: h == nil}, nil
}

// targetedOwnership returns the registration that the request was aimed at, if it belongs to another connection that is
// still open. Otherwise it returns nil.
func (c *Deregister) targetedOwnership(r *record) *ownership {
	// A cause with a detail belongs to a command that the server has derived from the request.
	if c.Cause.Detail != "" || c.Farewell.Scope == AllIfLast {
		return nil
	}
	all := r.ownerships()
	for n := range all {
		if h := &all[n]; h.client != nil && !h.isDetached() && !h.isCopy() && c.Farewell.Ends(h.base, false) {
			return h
		}
	}
	return nil
}

// emitIgnored emits a [DeregistrationIgnored] if a request has tried to remove h, the registration of another gRPC
// client. h may be nil. Shutdown hooks make such requests, and the response, which must match that of Nacos, does not
// tell them that nothing has happened.
func (s *Store) emitIgnored(sh *shard, r *record, h *ownership, m Meta) {
	if h == nil || m.Cause.Kind != command.CauseRequest {
		return
	}
	why := phrase.New("deregistration-ignored",
		"only the gRPC client that registered the instance can deregister it. To stop its traffic, use `rollcall drain` or set enabled=false",
		"只有它的 gRPC 客户端才能注销它；要停止调用，请使用 `rollcall drain` 或设置 enabled=false")
	s.emit(sh, Event{Kind: DeregistrationIgnored, At: m.At, Cause: m.Cause.Because(why), Service: r.svc.key, Instance: r.inst, Owner: h.owner(), Wait: r.wait()})
}

// rememberDeregistered records a deregistration, so that late beats can be ignored. r may
// be nil.
func (sh *shard) rememberDeregistered(c *Deregister, r *record) {
	var id InstanceRef
	if r != nil {
		id = InstanceRef{r.svc.key, r.key()}
	} else {
		id = InstanceRef{c.Service.Clone(), c.Instance.identity().clone()}
	}
	sh.deregistered.add(id, c.At.Lease, struct{}{})
}

// release removes an owner, and the instance with its last owner.
func (s *Store) release(sh *shard, r *record, m Meta, owner Owner) {
	if h := r.ownershipOf(owner); h.client != nil {
		h.client.removeRecord(r, h.place)
	}
	r.svc.countOwner(owner.Kind, -1)
	if owner.Kind == OwnerDurable {
		s.releaseDurable(r.svc, m.At)
	}
	if len(r.below()) == 0 {
		s.remove(sh, r, m, owner)
		return
	}
	r.release(owner)
	s.refresh(sh, r, m, OwnerRemoved, owner)
}

// remove removes an instance from its service.
func (s *Store) remove(sh *shard, r *record, m Meta, owner Owner) {
	svc := r.svc
	i, ok := svc.index(r.key())
	if !ok || svc.records[i] != r {
		panic("registry: an instance record is missing from its service's sorted list")
	}
	svc.records = slices.Delete(svc.records, i, i+1)
	r.top.isRemoved = true
	svc.used.Store(len(svc.records) > 0)
	sh.wheel.unschedule(r)
	s.count(r.inst, -1)
	if over := sh.override(svc.key, r.key()); over != nil {
		over.goneAt = m.At.Lease
	}
	s.emit(sh, Event{
		Kind: InstanceRemoved, At: m.At, Cause: m.Cause, Service: svc.key,
		Instance: r.inst, Before: r.inst, Owner: owner, Wait: r.wait(), Revision: svc.changed(&m),
	})
	sh.noteIfEmpty(svc, m.At, s.cfg.EmptyServiceMemory)
}
