package health

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// rereadAfter is how long after a service was read it is read again before one of its
// instances is probed. Events report changes at once; this repairs a missed one.
const rereadAfter = 30 * time.Second

// gatherFor is the minimum time between two reads of changed services. Without it,
// registering a thousand instances would read their service a thousand times. The first
// change after a quiet time is read at once.
const gatherFor = 200 * time.Millisecond

// reprobeWithin is the time over which the first probes of a cluster's instances are
// spread after its settings changed.
const reprobeWithin = time.Second

// readAll reads every service of the store.
func (p *scheduler) readAll(ctx context.Context) {
	for _, namespace := range p.source.ServiceNamespaces() {
		keys, _ := p.source.Services(namespace, "", 0, -1)
		for _, key := range keys {
			if ctx.Err() != nil {
				return
			}
			p.read(key, time.Now())
		}
	}
}

// readChanged reads the services that changed since the last time.
func (p *scheduler) readChanged(now time.Time) {
	p.gatheredAt = now
	for key := range p.changes.take() {
		p.read(key, now)
	}
}

// candidate is an instance that should be probed.
type candidate struct {
	key     registry.InstanceKey
	cluster *registry.Cluster
	healthy bool
}

// read updates the targets of a service to match the store.
func (p *scheduler) read(key registry.ServiceKey, now time.Time) {
	w := p.services[key]
	wanted := p.candidates(key)
	if w == nil && len(wanted) == 0 {
		return
	}
	if w == nil {
		w = &watched{key: key}
		p.services[key] = w
	}
	w.readAt = now
	known := make(map[registry.InstanceKey]*target, len(w.targets))
	for _, t := range w.targets {
		known[t.key] = t
	}
	w.targets = make([]*target, 0, len(wanted))
	for _, c := range wanted {
		t := known[c.key]
		delete(known, c.key)
		if t == nil {
			t = p.addTarget(w, c, now)
		} else {
			p.updateTarget(t, c, now)
		}
		w.targets = append(w.targets, t)
	}
	for _, t := range known {
		p.removeTarget(t)
	}
	if len(wanted) == 0 {
		delete(p.services, key)
		p.timings.forget(key)
	}
}

// candidates returns the instances of a service that this server should probe, sorted by key;
// nil if the service does not exist.
func (p *scheduler) candidates(key registry.ServiceKey) []candidate {
	var found []candidate
	var view *registry.View // built only for services with persistent instances
	for _, s := range p.source.InstanceStatuses(key, command.Instant{}) {
		healthy, durable := durableHealth(s.Owners)
		if !durable {
			continue
		}
		if view == nil {
			view = p.source.View(key)
		}
		cluster := p.probedCluster(view, s.Instance)
		if cluster == nil {
			continue
		}
		id := s.Instance.Key()
		id.IP = registry.CanonicalIP(id.IP)
		if p.assigned != nil && !p.assigned(key, id) {
			continue
		}
		found = append(found, candidate{key: id, cluster: cluster, healthy: healthy})
	}
	return found
}

// probedCluster returns the cluster that has the probe settings of a persistent instance, or nil if the instance is
// not probed. view may be nil.
func (c *Checker) probedCluster(view *registry.View, i *registry.Instance) *registry.Cluster {
	if view == nil || i.Marked || unprobed(view.Info) {
		return nil
	}
	cluster := view.Cluster(i.Cluster)
	if cluster == nil || c.checks(cluster.Checker.Type) == nil { // NONE
		return nil
	}
	return cluster
}

// durableHealth returns the health of the persistent registration. found is false if there
// is none.
func durableHealth(owners []registry.OwnerStatus) (healthy, found bool) {
	for _, o := range owners {
		if o.Kind == registry.OwnerDurable {
			return o.Healthy, true
		}
	}
	return false, false
}

func unprobed(info *registry.ServiceInfo) bool {
	value, _ := info.Metadata.Get(KeyProbe)
	return value == "off"
}

// addTarget creates a target for a new candidate and schedules its first probe.
func (p *scheduler) addTarget(w *watched, c candidate, now time.Time) *target {
	width := millis(p.source.Switches().TCPHealthParams.Max)
	first := firstProbe + time.Duration(p.random()*float64(width))
	t := &target{
		service: w, key: c.key, cluster: c.cluster, healthy: c.healthy,
		period: first, due: now.Add(first), place: nowhere,
	}
	p.queue.put(t)
	p.targets.Add(1)
	return t
}

// updateTarget applies changes to a target. If its probe settings have changed, it cancels
// the running probe and discards earlier results.
func (p *scheduler) updateTarget(t *target, c candidate, now time.Time) {
	if t.healthy != c.healthy {
		t.healthy = c.healthy
		t.streak = 0
	}
	before := t.probeTarget()
	t.cluster = c.cluster
	if t.probeTarget() == before {
		return
	}
	t.streak = 0
	t.cancelProbe()
	t.due = now.Add(time.Duration(p.random() * float64(reprobeWithin)))
	p.queue.put(t)
}

func (p *scheduler) removeTarget(t *target) {
	t.cancelProbe()
	p.queue.remove(t)
	p.targets.Add(-1)
}
