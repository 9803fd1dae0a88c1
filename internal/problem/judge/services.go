package judge

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// maxClusters is the number of clusters from which a service forgets those that have no registration.
const maxClusters = 1000

// service is a service that has or had instances.
type service struct {
	Key      registry.ServiceKey `json:"key"`
	Clusters []*cluster          `json:"clusters"`
	// Demands has one element for each list, that is, for each selection of clusters that callers have asked for.
	Demands []demand `json:"demands,omitempty"`

	providers []*providedService
}

// cluster is a cluster of a service: a named group of its instances.
type cluster struct {
	Name string `json:"name"`
	// App is the application that provided the cluster last.
	App string `json:"app,omitempty"`
	// Served is true while an instance of this site is available.
	Served bool `json:"served,omitempty"`
	// Last is the departure that has left the cluster empty. It is nil if the cluster is served or never was, or if an
	// operator has resolved the outage.
	Last *Departure `json:"last,omitempty"`

	// available and unavailable have the instances of this site.
	available, unavailable byAddress
	// copies holds the registrations from other sites. The value is the name of the site if the copy is available, and
	// empty otherwise.
	copies map[address]string
}

// with returns the available or the unavailable instances.
func (cl *cluster) with(available bool) *byAddress {
	if available {
		return &cl.available
	}
	return &cl.unavailable
}

func (cl *cluster) addCopy(at address, i *registry.Instance) {
	if cl.copies == nil {
		cl.copies = map[address]string{}
	}
	cl.copies[at] = ""
	if i.IsAvailable() {
		cl.copies[at] = i.Site()
	}
}

func (cl *cluster) hasRegistrations() bool {
	return len(cl.available)+len(cl.unavailable)+len(cl.copies) > 0
}

func (svc *service) hasRegistrations() bool {
	return slices.ContainsFunc(svc.Clusters, (*cluster).hasRegistrations)
}

// isProvided is like hasRegistrations, but ignores the instances that are kept out.
func (svc *service) isProvided() bool {
	return slices.ContainsFunc(svc.Clusters, func(cl *cluster) bool {
		return len(cl.available)+len(cl.copies) > 0 || slices.ContainsFunc(cl.unavailable, func(inst *instance) bool { return !inst.isKeptOut })
	})
}

// keptOutAt returns the IP address of an instance if the service has only ever had instances that are kept out, or else "".
func (svc *service) keptOutAt() (ip string) {
	for _, cl := range svc.Clusters {
		if cl.App != "" || len(cl.copies) > 0 {
			return ""
		}
		if len(cl.unavailable) > 0 {
			ip = cl.unavailable[0].IP
		}
	}
	return ip
}

func (svc *service) hasEmptyCluster() bool {
	return slices.ContainsFunc(svc.Clusters, func(cl *cluster) bool { return cl.Last != nil })
}

// markEmpty records that the last available instance of the cluster has left.
func (cl *cluster) markEmpty(a *app, d *Departure) {
	cl.Served = false
	cl.App = a.Key.Name
	cl.Last = d
	a.needsRound, a.isResting = true, false
}

// markServed records that an instance of the cluster has become available.
func (cl *cluster) markServed(a *app) {
	cl.Served = true
	cl.App = a.Key.Name
	cl.Last = nil
}

// cluster returns a cluster of a service. It returns nil if there is none and none may be created.
func (j *Judge) cluster(key registry.ServiceKey, name string, mayCreate bool) (*service, *cluster) {
	svc := j.services[key]
	if svc == nil {
		if !mayCreate || len(j.services) >= maxServices {
			return nil, nil
		}
		svc = &service{Key: key}
		j.services[key] = svc
		delete(j.unknown, key)
	}
	if i := slices.IndexFunc(svc.Clusters, func(cl *cluster) bool { return cl.Name == name }); i >= 0 {
		return svc, svc.Clusters[i]
	}
	if !mayCreate {
		return nil, nil
	}
	if len(svc.Clusters) >= maxClusters {
		svc.Clusters = slices.DeleteFunc(svc.Clusters, func(cl *cluster) bool { return !cl.hasRegistrations() })
	}
	cl := &cluster{Name: name}
	svc.Clusters = append(svc.Clusters, cl)
	return svc, cl
}

// list is the state of the instances that a caller gets.
type list struct {
	served bool
	// hasUnavailable is true if a list that is not served has registered instances.
	hasUnavailable bool
	// last is the departure that has left the list empty. It is nil if the list is served, never was,
	// or is meant to be empty.
	last *Departure
	// app is the application that provided the cluster which became empty last.
	app string
	// site names another site whose instances serve the list, or is empty.
	site string
}

// list returns the state of the list for clusters, which holds names separated by commas. The empty string selects all.
func (svc *service) list(clusters string) (l list) {
	for _, cl := range svc.Clusters {
		switch {
		case !selects(clusters, cl.Name):
			continue
		case cl.Served:
			return list{served: true}
		case cl.Last != nil && (l.last == nil || cl.Last.At > l.last.At):
			l.last = cl.Last
			l.app = cl.App
		}
		l.hasUnavailable = l.hasUnavailable || len(cl.unavailable) > 0
		for _, site := range cl.copies {
			l.site = max(l.site, site)
		}
	}
	return l
}

func selects(clusters, name string) bool {
	for named := range strings.SplitSeq(clusters, ",") {
		if strings.TrimSpace(named) == name {
			return true
		}
	}
	return clusters == ""
}

// RecordOutage records that a service which the judge does not know has lost its last instance.
func (j *Judge) RecordOutage(key registry.ServiceKey, clusterName string, last *Departure) {
	if j.services[key] != nil {
		return
	}
	if clusterName == "" {
		clusterName = registry.DefaultCluster
	}
	svc, cl := j.cluster(key, clusterName, true)
	if cl == nil {
		return
	}
	if p := j.provide(application.Key(key), svc, last.At); p != nil {
		p.Departed = last.At
		cl.markEmpty(p.app, last)
	}
}

// ProviderOf returns the application that was the last to be linked to a service as its provider, or the last to
// leave it if the service is empty. If none is known, it returns the application that is named after the service.
func (j *Judge) ProviderOf(key registry.ServiceKey) application.Key {
	svc := j.services[key]
	if svc == nil || len(svc.providers) == 0 {
		return application.Key(key)
	}
	last := svc.providers[len(svc.providers)-1]
	if !svc.hasRegistrations() {
		for _, p := range svc.providers {
			if p.Departed > last.Departed {
				last = p
			}
		}
	}
	return last.app.Key
}

// NoteRestore records that the server has started from a backup.
func (j *Judge) NoteRestore(at int64) { j.restoredAt = max(j.restoredAt, at) }

// EachService calls visit for the services that the judge knows. isUrgent is true if a cluster of the service
// is empty, so that its demands matter to the second. For an outage that rests, it is true only just after a sweep.
func (j *Judge) EachService(visit func(key registry.ServiceKey, isUrgent bool)) {
	hasSwept := j.Now-j.sweptAt < second
	for key, svc := range j.services {
		visit(key, (hasSwept || !svc.isResting()) && svc.hasEmptyCluster())
	}
	for key := range j.unknown {
		visit(key, false)
	}
}
