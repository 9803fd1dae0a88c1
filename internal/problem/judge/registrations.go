package judge

import (
	"iter"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// What the registry calls an instance belongs to one service, so a process may have many. This package
// calls them registrations, and counts them for their instance and for their cluster.

// registrations has the instances that are registered in a cluster.
type registrations struct {
	available, unavailable byAddress
}

// find returns the instance at an address, or nil, and whether its registration is available.
func (r *registrations) find(at address) (inst *instance, isAvailable bool) {
	if inst := r.available.find(at); inst != nil {
		return inst, true
	}
	return r.unavailable.find(at), false
}

// with returns the available or the unavailable registrations.
func (r *registrations) with(available bool) *byAddress {
	if available {
		return &r.available
	}
	return &r.unavailable
}

func (r *registrations) len() int { return len(r.available) + len(r.unavailable) }

// registration is an instance in a cluster of a service.
type registration struct {
	service  *service
	cluster  *cluster
	instance *instance
}

// Apply records a change of an instance. Changes of one service must come in order.
func (j *Judge) Apply(c *Change) { j.apply(c) }

// apply returns the registration that the change has added or kept, or else the zero value.
func (j *Judge) apply(c *Change) registration {
	if application.IsConsumers(c.Service) {
		return registration{}
	}
	// The events about an override do not say whether the instance exists.
	mayCreate := c.Kind != registry.InstanceRemoved && c.Kind != registry.OverrideSet && c.Kind != registry.OverrideDropped
	svc, cl := j.cluster(c.Service, c.Instance.Cluster, mayCreate)
	if cl == nil {
		return registration{}
	}
	at := address{registry.CanonicalIP(c.Instance.IP), c.Instance.Port}
	old, wasAvailable := cl.registrations.find(at)
	if old == nil && !mayCreate {
		return registration{}
	}
	r := registration{svc, cl, old}
	if c.Kind == registry.InstanceRemoved {
		j.removeRegistration(r, j.departureOf(c))
		return registration{}
	}

	var provider *app // nil for a copy from another site
	part := application.PartOf(c.Service, c.Instance, c.Client)
	if application.Provides(c.Service, c.Instance) {
		part.IsRelayed = part.IsRelayed || j.isRelay(&part)
		p := j.providerOf(&part, svc, old, c.At)
		if p == nil {
			return registration{}
		}
		if part.IsDubbo {
			p.noteDubbo(part.Port)
		}
		provider = p.app
	}
	if old != nil && old.app != provider { // another application has taken over the address
		j.removeRegistration(r, &Departure{How: Deregistered, At: c.At, IP: c.Instance.IP, Port: at.port, Cause: c.Cause, Removed: true})
		old = nil
		wasAvailable = false
	}
	if old == nil {
		svc.registeredAt = c.At
		r.instance = j.addRegistration(cl, at, provider, c)
	} else if c.Instance.IsAvailable() != wasAvailable {
		cl.registrations.with(wasAvailable).remove(old)
		cl.registrations.with(!wasAvailable).add(old)
	}
	j.countAvailability(r, c, wasAvailable)
	if provider != nil && c.Client != "" && c.Kind != registry.OwnerRemoved {
		j.noteClient(r.instance, &part)
	}
	if provider != nil && old == nil || c.Kind == registry.OwnerAdded {
		j.dropOwnDemands(svc)
	}
	if provider != nil && old == nil && part.App.Name != c.Service.Name {
		j.adoptSiblings(r.instance, c)
	}
	return r
}

// countAvailability counts a registration that a change has made available or unavailable.
func (j *Judge) countAvailability(r registration, c *Change, wasAvailable bool) {
	switch available := c.Instance.IsAvailable(); {
	case available && !wasAvailable:
		r.cluster.site = c.Instance.Site()
		j.addAvailable(r, c.At)
	case wasAvailable && !available:
		j.removeAvailable(r, j.departureOf(c))
	}
}

// addRegistration adds a registration, and returns its instance. The provider is nil for a copy from another site.
func (j *Judge) addRegistration(cl *cluster, at address, provider *app, c *Change) (inst *instance) {
	available := c.Instance.IsAvailable()
	if provider == nil {
		inst = &instance{IP: at.ip, Port: at.port}
	} else {
		inst = j.instanceAt(provider, at)
		inst.registrations++
		if cl.App == "" && !available {
			cl.markEmpty(provider, &Departure{How: Unready, At: c.At, IP: c.Instance.IP, Port: at.port})
		}
	}
	cl.registrations.with(available).add(inst)
	return inst
}

func (j *Judge) removeRegistration(r registration, d *Departure) {
	inst := r.instance
	_, wasAvailable := r.cluster.registrations.find(inst.address())
	r.cluster.registrations.with(wasAvailable).remove(inst)
	if wasAvailable {
		j.removeAvailable(r, d)
	}
	if inst.app == nil {
		return
	}
	inst.registrations--
	if inst.registrations == 0 && !wasAvailable && (d.How == Stopped || d.How == Deregistered) {
		inst.app.writeOff(inst, d)
	}
}

// addAvailable counts a registration that has become available.
func (j *Judge) addAvailable(r registration, at int64) {
	cl, inst := r.cluster, r.instance
	if inst.app == nil {
		return
	}
	cl.available++
	cl.markServed(inst.app)
	inst.available++
	if !inst.Up {
		j.arrive(inst, at)
	}
}

// removeAvailable counts a registration that is no longer available.
func (j *Judge) removeAvailable(r registration, d *Departure) {
	cl, inst := r.cluster, r.instance
	if inst.app == nil {
		return
	}
	inst.app.provisionOf(r.service).Departed = d.At
	cl.available--
	if cl.available == 0 {
		cl.markEmpty(inst.app, d)
	}
	inst.available--
	if inst.available == 0 {
		j.depart(inst, d)
	}
}

// Sync compares the state of the judge with all instances of the registry. Call it when events are
// missing: at the start, and after some were dropped.
func (j *Judge) Sync(now int64, all iter.Seq[*Change]) {
	unseen := j.allRegistrations()
	for c := range all {
		delete(unseen, j.apply(c))
	}
	j.isLoaded = false
	vanished := func(ip string, port int32) *Departure {
		return &Departure{How: Vanished, At: now, IP: ip, Port: port, Removed: true, Unconfirmed: true}
	}
	for r := range unseen {
		// Another application may have taken over the address.
		if inst, _ := r.cluster.registrations.find(r.instance.address()); inst == r.instance {
			j.removeRegistration(r, vanished(inst.IP, inst.Port))
		}
	}
	// After Load, the judge has instances and clusters without their registrations.
	for _, a := range j.apps {
		for _, inst := range a.Instances {
			if inst.Up && inst.available == 0 {
				j.depart(inst, vanished(inst.IP, inst.Port))
			}
		}
		for _, p := range a.Provides {
			for _, cl := range p.service.Clusters {
				if cl.Served && cl.available == 0 && cl.App == a.Key.Name {
					p.Departed = now
					cl.markEmpty(a, vanished("", 0))
				}
			}
		}
	}
}

func (j *Judge) allRegistrations() map[registration]struct{} {
	all := map[registration]struct{}{}
	for _, svc := range j.services {
		for _, cl := range svc.Clusters {
			for _, inst := range slices.Concat(cl.registrations.available, cl.registrations.unavailable) {
				all[registration{svc, cl, inst}] = struct{}{}
			}
		}
	}
	return all
}

// DeleteService records that a user has deleted a service, which then has no problem.
func (j *Judge) DeleteService(key registry.ServiceKey, by string) {
	if svc := j.services[key]; svc != nil {
		j.deleteService(svc, by)
	}
}

// DeleteNamespace is like [Judge.DeleteService] for the empty services of a namespace.
func (j *Judge) DeleteNamespace(namespace, by string) {
	for key, svc := range j.services {
		if key.Namespace == namespace {
			j.deleteService(svc, by)
		}
	}
}

func (j *Judge) deleteService(svc *service, by string) {
	if svc.hasRegistrations() {
		return
	}
	j.revision++
	j.forgetService(svc, problem.End{Reason: problem.Deleted, By: by})
}
