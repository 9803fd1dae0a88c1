package registry

// Members of v0.7.0 date a list by its revision. A subscriber that comes from a member with changes of its own ignores
// their list until the revision is higher, and the functions in this file raise it without a change. Only commands
// without a [Date] use them. Remove in v0.9.0, except for advance, which stored logs need.

// NewRevision returns a command of a cluster that changes no instance, but lets all members push the list of the
// service with a new revision. It is the deregistration by no connection.
func NewRevision(ref InstanceRef, m Meta) Command {
	return &Deregister{Meta: m, Service: ref.Service, Instance: ref.Instance, Owner: Owner{Kind: OwnerConnection}, Age: 1}
}

// Announce makes the store push the list of an instance's service again, although the list has not changed.
func (s *Store) Announce(ref InstanceRef, m Meta) {
	sh := s.shard(ref.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s.emitAbsent(sh, InstanceRenewed, ref.Service.Clone(), ref.Instance.clone(), m)
}

// advanceStep is the least difference, in milliseconds, for which [service.advance] raises a
// revision. The list is encoded again each time.
const advanceStep = 1000

// advance raises the revision of the service to r if it is much lower, without a change.
func (svc *service) advance(r int64) {
	if svc.revision <= r-advanceStep {
		svc.revision = r
		svc.dropView()
	}
}
