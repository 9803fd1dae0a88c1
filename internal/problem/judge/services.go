package judge

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// maxLists limits the lists of one service, and maxClusters its clusters that have no instance.
	maxLists    = 16
	maxClusters = 1000
	// maxUnknown limits the services with subscribers that have had no instance.
	maxUnknown = 200
	// registerTime is how long a provider may need from subscribing to its own service to registering.
	registerTime = 5 * second
	// restoreTime is how long after a restore a subscriber shows that its service had instances before.
	restoreTime = 10 * minute
	// The demand of a connected caller of an empty list is renewed every 2 s, and takes a second to reach the
	// other members. SDKs without a connection ask again every 10 s.
	connectionSilence = 5 * second
	renewalSilence    = 12 * second
)

// service is a service that has or had instances.
type service struct {
	Key      registry.ServiceKey `json:"key"`
	Clusters []*cluster          `json:"clusters"`
	// Demands has one entry for each list: each choice of clusters that callers have made.
	Demands []demand `json:"demands,omitempty"`

	providers    []*provision
	registeredAt int64 // when it last got a registration
}

type cluster struct {
	Name string `json:"name"`
	// App has provided the cluster last.
	App string `json:"app,omitempty"`
	// Served is true while an instance of this site is available.
	Served bool `json:"served,omitempty"`
	// Last is the departure that has left the cluster empty. It is nil if that is intended.
	Last *Departure `json:"last,omitempty"`
	// Gaps has the last times in which it was empty, the oldest first.
	Gaps []gap `json:"gaps,omitempty"`

	registrations registrations
	// available counts the available instances of this site, and copies those from other sites. site has made
	// the last copy.
	available, copies int32
	site              string
}

func (svc *service) hasRegistrations() bool {
	return slices.ContainsFunc(svc.Clusters, func(cl *cluster) bool { return cl.registrations.len() > 0 })
}

// markEmpty records that the last available instance of the cluster has left.
func (cl *cluster) markEmpty(a *app, d *Departure) {
	cl.Served = false
	cl.App = a.Key.Name
	cl.Last = d
	a.needsRound = true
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
		svc.Clusters = slices.DeleteFunc(svc.Clusters, func(cl *cluster) bool { return cl.registrations.len() == 0 })
	}
	cl := &cluster{Name: name}
	svc.Clusters = append(svc.Clusters, cl)
	return svc, cl
}

// list is the state of the instances that a caller gets.
type list struct {
	served bool
	// last is the departure that has left the list empty. It is nil if the list is served, never was,
	// or is meant to be empty.
	last *Departure
	// app and gaps are those of the cluster that has become empty last.
	app  string
	gaps []gap
	// site serves the list with copies, or is empty.
	site string
}

// list returns the state of some clusters, separated by commas. The empty text stands for all.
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
			l.gaps = cl.Gaps
		}
		if cl.copies > 0 {
			l.site = cl.site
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

// Caller identifies who has asked for a list. It is zero for a look-up over HTTP or DNS.
type Caller struct {
	// Connection is the [registry.ClientID.Hash] of a gRPC client. Other subscribers have an IP address.
	Connection uint64 `json:"connection,omitempty"`
	IP         string `json:"ip,omitempty"`
	// Since is when it subscribed, and 0 for a look-up.
	Since int64 `json:"since,omitempty"`
}

// Demand says that a caller wanted the instances of some clusters of a service at a time.
type Demand struct {
	Service  registry.ServiceKey `json:"service"`
	Clusters string              `json:"clusters,omitempty"`
	At       int64               `json:"at"`
	Caller   Caller              `json:"caller,omitzero"`
}

type demand struct {
	Clusters string `json:"clusters,omitempty"`
	At       int64  `json:"at"`
	Caller   Caller `json:"caller,omitzero"`
}

// hasEnded reports whether the caller of an empty list is known to be gone. A look-up over HTTP or DNS does not
// show that.
func (d *demand) hasEnded(now int64) bool {
	switch {
	case d.Caller.Connection != 0:
		// The demands of a new subscriber are ignored while it may turn out to be a provider.
		return now-d.At > connectionSilence && now-d.Caller.Since > registerTime+2*second
	case d.Caller.Since != 0:
		return now-d.At > renewalSilence
	}
	return false
}

// IsOwn reports whether the caller is a provider of the service. Dubbo's providers and older Spring
// applications look up their own services and subscribe to them.
func (j *Judge) IsOwn(d *Demand) bool {
	svc := j.services[d.Service]
	return svc != nil && j.isOwn(svc, d.Caller, d.At)
}

func (j *Judge) isOwn(svc *service, c Caller, at int64) bool {
	if c.Connection != 0 {
		inst := j.clients[c.Connection]
		return inst != nil && inst.app.provisionOf(svc) != nil
	}
	return slices.ContainsFunc(j.hosts.at(c.IP), func(inst *instance) bool {
		wasRunning := inst.Left == nil || inst.Left.At >= at
		return wasRunning && inst.app.provisionOf(svc) != nil
	})
}

// dropOwnDemands forgets the callers that have turned out to be providers. They subscribe first.
func (j *Judge) dropOwnDemands(svc *service) {
	svc.Demands = slices.DeleteFunc(svc.Demands, func(d demand) bool { return j.isOwn(svc, d.Caller, d.At) })
}

// RecordDemand records a demand. It reports whether the other members need to learn of it.
func (j *Judge) RecordDemand(d *Demand) bool {
	svc := j.services[d.Service]
	if svc == nil {
		return j.recordUnknownDemand(d)
	}
	mayBeStarting := d.At-d.Caller.Since < registerTime && !svc.list(d.Clusters).served
	if mayBeStarting || j.isOwn(svc, d.Caller, d.At) {
		return false
	}
	next := demand{Clusters: d.Clusters, At: d.At, Caller: d.Caller}
	i := slices.IndexFunc(svc.Demands, func(known demand) bool { return known.Clusters == d.Clusters })
	switch {
	case i >= 0 && d.At-svc.Demands[i].At < svc.precision(d):
		return false
	case i >= 0:
		svc.Demands[i] = next
	case len(svc.Demands) < maxLists:
		svc.Demands = append(svc.Demands, next)
	default:
		oldest := slices.MinFunc(svc.Demands, func(a, b demand) int { return int(a.At - b.At) })
		if d.At-oldest.At < 2*minute {
			return false
		}
		svc.Demands[slices.Index(svc.Demands, oldest)] = next
	}
	return true
}

// precision returns how exactly the rules need to know the time of a demand.
func (svc *service) precision(d *Demand) int64 {
	if l := svc.list(d.Clusters); l.last != nil && d.At-l.last.At < 2*minute {
		return 2 * second
	}
	return minute
}

func (j *Judge) recordUnknownDemand(d *Demand) bool {
	if d.Caller.Since == 0 || application.IsConsumers(d.Service) {
		return false
	}
	if j.restoredAt != 0 && d.At-j.restoredAt < restoreTime && !application.IsInterface(d.Service) {
		// A backup has no ephemeral instances, so only the subscribers know what is missing.
		name, _, _ := strings.Cut(d.Clusters, ",")
		j.RecordOutage(d.Service, name, &Departure{How: Restored, At: d.At})
		return j.services[d.Service] != nil
	}
	asked, isKnown := j.unknown[d.Service]
	isFresh := isKnown && d.At-asked < unknownRetention/3
	isOverLimit := !isKnown && len(j.unknown) >= maxUnknown
	if isFresh || isOverLimit {
		return false
	}
	j.unknown[d.Service] = d.At
	return true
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
	if p := j.provision(application.Key(key), svc, last.At); p != nil {
		p.Departed = last.At
		cl.markEmpty(p.app, last)
	}
}

// ProviderOf returns the application that has provided a service last. Without one, the service is its own.
func (j *Judge) ProviderOf(key registry.ServiceKey) application.Key {
	if svc := j.services[key]; svc != nil && len(svc.providers) > 0 {
		return svc.providers[len(svc.providers)-1].app.Key
	}
	return application.Key(key)
}

// NoteRestore records that the server has started from a backup.
func (j *Judge) NoteRestore(at int64) { j.restoredAt = max(j.restoredAt, at) }

// EachService calls visit for the services that the judge knows. isUrgent is true if a cluster of the service
// is empty or has just grown, so that its demands matter to the second.
func (j *Judge) EachService(visit func(key registry.ServiceKey, isUrgent bool)) {
	for key, svc := range j.services {
		isNew := len(svc.Demands) == 0 && j.now-svc.registeredAt < registerTime
		visit(key, isNew || slices.ContainsFunc(svc.Clusters, func(cl *cluster) bool { return cl.Last != nil }))
	}
	for key := range j.unknown {
		visit(key, false)
	}
}
