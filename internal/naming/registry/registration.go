package registry

import (
	"strings"
)

// InstanceRef identifies an instance among all services.
type InstanceRef struct {
	Service  ServiceKey
	Instance InstanceKey // the identity of the instance; see [InstanceKey.Identity]
}

func (ref InstanceRef) httpRegistration() RegistrationKey {
	return RegistrationKey{Service: ref.Service, Instance: ref.Instance, Kind: OwnerHTTP}
}

// RegistrationKey identifies one registration: an instance and one of its owners.
type RegistrationKey struct {
	Service  ServiceKey
	Instance InstanceKey // the identity of the instance; see [InstanceKey.Identity]
	Kind     OwnerKind
	Client   ClientID
}

// Registration is what an owner registered.
type Registration struct {
	Owner Owner
	// Instance is as registered, before any override. Healthy is the health that this owner
	// reports.
	Instance Instance
	Changed  Tick
	stored   *Instance // see [Register]
}

// Key returns the key of the registration, which belongs to the given service.
func (r *Registration) Key(service ServiceKey) RegistrationKey {
	return registrationKey(service, r.Instance.Key(), r.Owner)
}

// Command returns a [Register] command that recreates this registration, including its health and its time of change.
func (r *Registration) Command(service ServiceKey, m Meta) *Register {
	return &Register{Meta: m, Service: service, Owner: r.Owner, Instance: r.Instance, TakeHealth: true, Changed: r.Changed, stored: r.stored}
}

func (h *ownership) registration() Registration {
	r := Registration{Owner: h.owner(), Instance: *h.base, Changed: h.changed, stored: h.base}
	r.Instance.Healthy = h.healthy
	return r
}

// Ref returns the instance of the registration.
func (p RegistrationKey) Ref() InstanceRef { return InstanceRef{p.Service, p.Instance} }

// RegistrationKey returns the key of the registration that c expires.
func (c *ExpireLease) RegistrationKey() RegistrationKey {
	return registrationKey(c.Service, c.Instance, Owner{Kind: OwnerHTTP})
}

// RegistrationKey returns the key of the registration that c adds or changes.
func (c *Register) RegistrationKey() RegistrationKey {
	return registrationKey(c.Service, c.Instance.Key(), c.Owner)
}

// RegistrationKey returns the key of the registration that c removes.
func (c *Deregister) RegistrationKey() RegistrationKey {
	return registrationKey(c.Service, c.Instance, c.Owner)
}

func registrationKey(service ServiceKey, instance InstanceKey, o Owner) RegistrationKey {
	return RegistrationKey{Service: service, Instance: instance.identity(), Kind: o.Kind, Client: o.Client}
}

// Clone returns a copy that shares no memory with p.
func (p RegistrationKey) Clone() RegistrationKey {
	p.Service, _ = p.Service.clone(strings.Clone(p.Service.Namespace))
	p.Instance = p.Instance.clone()
	p.Client = ClientID(strings.Clone(string(p.Client)))
	return p
}

func (p RegistrationKey) owner() Owner { return Owner{Kind: p.Kind, Client: p.Client} }

// Registration returns the registration with a key. ok is false if there is none.
func (s *Store) Registration(p RegistrationKey) (r Registration, ok bool) {
	sh := s.shard(p.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	rec := sh.services[p.Service].find(p.Instance)
	if rec == nil {
		return r, false
	}
	h := rec.ownershipOf(p.owner())
	if h == nil {
		return r, false
	}
	return h.registration(), true
}

// Registrations returns the registrations of an instance, latest first.
func (s *Store) Registrations(ref InstanceRef) []Registration { return s.AppendRegistrations(nil, ref) }

// AppendRegistrations appends the result of [Store.Registrations] to list.
func (s *Store) AppendRegistrations(list []Registration, ref InstanceRef) []Registration {
	sh := s.shard(ref.Service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[ref.Service].find(ref.Instance)
	if r == nil {
		return list
	}
	list = append(list, r.top.registration())
	for _, h := range r.below() {
		list = append(list, h.registration())
	}
	return list
}

// Instances returns all instances. Those of a service follow each other, and are sorted.
func (s *Store) Instances() []InstanceRef {
	counts := s.Counts()
	refs := make([]InstanceRef, 0, counts.Ephemeral+counts.Persistent)
	s.eachService(func(svc *service) {
		for _, r := range svc.records {
			refs = append(refs, InstanceRef{svc.key, r.key()})
		}
	})
	return refs
}

// InstancesOf returns the instances that a connection registered in a service, in no order.
func (s *Store) InstancesOf(id ClientID, service ServiceKey) []InstanceKey {
	c := s.clients.get(id)
	if c == nil {
		return nil
	}
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	records := c.recordsOf(sh.services[service])
	keys := make([]InstanceKey, len(records))
	for i, r := range records {
		keys[i] = r.key()
	}
	return keys
}

// ConnectionsOf returns the connections that own an instance.
func (s *Store) ConnectionsOf(service ServiceKey, instance InstanceKey) (owners []Owner) {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	r := sh.services[service].find(instance.identity())
	if r == nil {
		return nil
	}
	if r.top.client != nil {
		owners = append(owners, r.top.owner())
	}
	for _, h := range r.below() {
		if h.client != nil {
			owners = append(owners, h.owner())
		}
	}
	return owners
}

// Stored returns the instance as the store has it, so that a caller can keep it without a copy. It must not be changed, and
// its health is not that of the owner.
func (r *Registration) Stored() *Instance { return r.stored }
