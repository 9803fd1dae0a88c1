package judge

import (
	"iter"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// registration is an address in a cluster of a service. The registry calls that an instance, so one process can have
// many instances there.
type registration struct {
	service *service
	cluster *cluster
	address address
}

// registrationOf returns the registration that a change is about. Its cluster is nil if the judge does not track it.
func (j *Judge) registrationOf(c *Change) registration {
	if application.IsConsumers(c.Service) {
		return registration{}
	}
	svc, cl := j.cluster(c.Service, c.Instance.Cluster, c.Kind != registry.InstanceRemoved)
	return registration{svc, cl, address{registry.CanonicalIP(c.Instance.IP), c.Instance.Port}}
}

// instance returns the instance that has the registration, or nil, and whether the registration is available.
func (r registration) instance() (inst *instance, isAvailable bool) {
	if inst := r.cluster.available.find(r.address); inst != nil {
		return inst, true
	}
	return r.cluster.unavailable.find(r.address), false
}

// Apply records a change of an instance. Changes of one service must come in order.
func (j *Judge) Apply(c *Change) {
	r := j.registrationOf(c)
	if r.cluster == nil {
		return
	}
	defer r.service.wakeProviders()
	switch {
	case c.Kind == registry.InstanceRemoved:
		j.unregister(r, j.departureOf(c))
	case c.Kind == registry.WaitChanged:
		if inst, _ := r.instance(); inst != nil {
			j.noteWait(r, inst, c.Wait, c.At)
		}
	case c.Instance.Site() != "":
		j.unregister(r, takeoverBy(c))
		r.cluster.addCopy(r.address, c.Instance)
	default:
		j.register(r, c)
	}
}

// register adds or updates the registration of an instance of this site.
func (j *Judge) register(r registration, c *Change) {
	cl := r.cluster
	inst, wasAvailable := r.instance()
	part := application.PartOf(c.Service, c.Instance, c.Client)
	part.IsRelayed = part.IsRelayed || j.isRelay(&part)
	p := j.providerOf(&part, r.service, inst, c.At)
	if p == nil {
		return
	}
	isAvailable := isAvailableAfter(c, inst, wasAvailable)
	isNew := inst == nil || inst.app != p.app
	if isNew {
		j.unregister(r, takeoverBy(c))
		wasAvailable = false
		inst = j.instanceAt(p.app, r.address)
		inst.registrations++
		cl.with(isAvailable).add(inst)
	} else if isAvailable != wasAvailable {
		cl.with(wasAvailable).remove(inst)
		cl.with(isAvailable).add(inst)
	}
	inst.isKeptOut = c.InNetwork && inst.Started == 0
	if part.IsDubbo {
		inst.IsDubbo = true
		p.IsDubbo = true
		p.app.UsesDubbo = true
	}
	switch {
	case isAvailable && !wasAvailable:
		j.addAvailable(r, inst, c.At)
	case wasAvailable && !isAvailable:
		j.removeAvailable(r, inst, j.departureOf(c))
	case cl.App == "" && !inst.isKeptOut:
		cl.markEmpty(p.app, &Departure{How: Unready, At: c.At, IP: c.Instance.IP, Port: c.Instance.Port})
	}
	j.noteWait(r, inst, c.Wait, c.At)
	if c.Client != "" && c.Kind != registry.OwnerRemoved {
		j.noteClient(inst, &part)
		j.noteSource(inst, c)
	}
	if isNew || c.Kind == registry.OwnerAdded {
		j.dropOwnDemands(r.service)
	}
	if isNew && part.App.Name != c.Service.Name {
		j.adoptSiblings(inst, c)
	}
}

// unregister removes a registration, if it exists.
func (j *Judge) unregister(r registration, d Departure) {
	delete(r.cluster.copies, r.address)
	inst, wasAvailable := r.instance()
	if inst == nil {
		return
	}
	r.cluster.with(wasAvailable).remove(inst)
	inst.registrations--
	if wasAvailable {
		j.removeAvailable(r, inst, d)
	} else if inst.registrations == 0 && inst.Left != nil {
		inst.Left.RemovedAt = d.At + d.Waited
	}
	j.noteWait(r, inst, nil, d.At)
}

// addAvailable counts a registration of an instance that has become available.
func (j *Judge) addAvailable(r registration, inst *instance, at int64) {
	r.cluster.markServed(inst.app)
	inst.available++
	if !inst.Up {
		j.arrive(inst, at)
	}
}

// removeAvailable counts a registration of an instance that is no longer available.
func (j *Judge) removeAvailable(r registration, inst *instance, d Departure) {
	inst.app.provided(r.service).Departed = d.At
	if len(r.cluster.available) == 0 {
		r.cluster.markEmpty(inst.app, &d)
	}
	inst.available--
	if inst.available == 0 {
		j.depart(inst, &d)
	}
}

// Sync reconciles the state of the judge with all, which yields every instance of the registry. Instances that are no
// longer there depart as [Vanished]. Call it whenever events were missed: at the start, and after some were dropped.
func (j *Judge) Sync(now int64, all iter.Seq[*Change]) {
	unseen := map[registration]bool{}
	for _, svc := range j.services {
		for _, cl := range svc.Clusters {
			cl.copies = nil
			for _, inst := range slices.Concat(cl.available, cl.unavailable) {
				unseen[registration{svc, cl, inst.address()}] = true
			}
		}
	}
	for c := range all {
		j.Apply(c)
		delete(unseen, j.registrationOf(c))
	}
	j.needsSync = false
	vanished := func(at address) Departure {
		return Departure{How: Vanished, At: now, IP: at.ip, Port: at.port, Removed: true, Unconfirmed: true}
	}
	for r := range unseen {
		j.unregister(r, vanished(r.address))
	}
	// After Load, the judge has instances and clusters without their registrations.
	for _, a := range j.apps {
		a.isResting = false
		for _, inst := range a.Instances {
			if inst.Up && inst.available == 0 {
				j.depart(inst, new(vanished(inst.address())))
				delete(a.Waits, inst.address())
			}
		}
		for _, p := range a.Provides {
			for _, cl := range p.service.Clusters {
				if cl.Served && len(cl.available) == 0 && cl.App == a.Key.Name {
					p.Departed = now
					cl.markEmpty(a, new(vanished(address{})))
				}
			}
		}
	}
}

// DeleteService records that a user has deleted a service, which then has no problem.
func (j *Judge) DeleteService(key registry.ServiceKey, by string) {
	if svc := j.services[key]; svc != nil && !svc.hasRegistrations() {
		j.revision++
		j.forgetService(svc, problem.End{Reason: problem.Deleted, By: by})
	}
}

// DeleteNamespace is like [Judge.DeleteService] for the empty services of a namespace.
func (j *Judge) DeleteNamespace(namespace, by string) {
	for key := range j.services {
		if key.Namespace == namespace {
			j.DeleteService(key, by)
		}
	}
}
