package detect

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// maxListsRead limits the lists of one service that are looked at in one round.
const maxListsRead = 64

// collectDemands tells the judge who asks for the services that are due.
func (m *Monitor) collectDemands(now int64) {
	c := &callers{judge: m.judge, now: command.Instant{Wall: now, Lease: m.cfg.Registry.Now().Lease}}
	addLookup := c.addLookup // one function for all services, because it is allocated
	collect := func(key registry.ServiceKey, subscribers []*registry.Subscriber) {
		c.readSubscribers(key, subscribers)
		m.cfg.Registry.LastLookups(key, addLookup)
		for _, d := range c.best {
			m.addDemand(&d, now)
		}
	}
	m.addPostponedDemands(now)
	for key, n := range m.queue.takeSubscribed() {
		if !n.isMixed && m.judge.HasFreshDemand(key, n.newest.Clusters, now) {
			continue // while a fleet starts, each round would read nearly all subscribers
		}
		// A caller that cannot start without the service may have left already.
		collect(key, append(slices.Clip(m.cfg.Registry.Audience(key)), n.newest))
	}
	if all := isDue(&m.demandsRead, now, demandEvery); all || isDue(&m.urgentRead, now, second/2) {
		m.judge.EachService(func(key registry.ServiceKey, isUrgent bool) {
			if all || isUrgent {
				collect(key, m.cfg.Registry.Audience(key))
			}
		})
	}
}

// listKey identifies a list that callers ask for.
type listKey struct {
	service  registry.ServiceKey
	clusters string
}

// addDemand gives a demand to the judge, or postpones it while its caller may turn out to be a provider. Of the
// postponed demands for one list, the first is kept.
func (m *Monitor) addDemand(d *judge.Demand, now int64) {
	if !m.judge.MayBeProvider(d, now) {
		m.addOwnFact(fact{Demand: d}, now)
		return
	}
	key := listKey{d.Service, d.Clusters}
	if m.postponed[key] == nil && len(m.postponed) < maxQueued {
		m.postponed[key] = d
	}
}

// addPostponedDemands gives the judge the demands whose time has come, even if their callers have left.
func (m *Monitor) addPostponedDemands(now int64) {
	for key, d := range m.postponed {
		if !m.judge.MayBeProvider(d, now) {
			delete(m.postponed, key)
			m.addOwnFact(fact{Demand: d}, now)
		}
	}
}

// callers finds the best demand for each list of a service. That is the latest demand, or among equally
// late ones that of the oldest caller.
type callers struct {
	judge *judge.Judge
	now   command.Instant

	service     registry.ServiceKey
	subscribers []*registry.Subscriber
	best        []judge.Demand
}

// readSubscribers begins the next service.
func (c *callers) readSubscribers(service registry.ServiceKey, subscribers []*registry.Subscriber) {
	c.service = service
	c.subscribers = subscribers
	c.best = c.best[:0]
	for _, sub := range subscribers {
		d := judge.Demand{Service: service, Clusters: sub.Clusters, At: c.now.Wall, Caller: judge.Caller{Since: sub.Since.Wall}}
		if d.Caller.Since > c.now.Wall+judge.MaxStepBack { // the clock was set back
			d.Caller.Since = c.now.Wall - (c.now.Lease - sub.Since.Lease).Milliseconds()
		}
		if sub.Client == "" {
			d.At -= (c.now.Lease - sub.LastSeen()).Milliseconds()
		}
		if !c.isBetter(&d) || sub.App == opsv1.MirrorApp {
			continue // true of most subscribers, and identifying a caller takes time
		}
		d.Caller = callerOf(sub, d.Caller.Since)
		c.keep(&d)
	}
}

func callerOf(sub *registry.Subscriber, since int64) judge.Caller {
	caller := judge.Caller{Connection: sub.Client.Hash(), Since: since}
	if sub.Client == "" {
		caller.IP = sub.Addr.Addr().Unmap().String()
	}
	return caller
}

func (c *callers) addLookup(clusters string, at int64, connection uint64) {
	if at > c.now.Wall+judge.MaxStepBack {
		return // it is from before the clock was set back
	}
	d := judge.Demand{Service: c.service, Clusters: clusters, At: at, Caller: judge.Caller{Connection: connection}}
	// Dubbo looks a service up before it subscribes. The subscription then speaks for the caller.
	isCaller := func(sub *registry.Subscriber) bool { return sub.Client.Hash() == connection }
	if c.isBetter(&d) && (connection == 0 || !slices.ContainsFunc(c.subscribers, isCaller)) {
		c.keep(&d)
	}
}

func (c *callers) indexOf(clusters string) int {
	return slices.IndexFunc(c.best, func(d judge.Demand) bool { return d.Clusters == clusters })
}

func (c *callers) isBetter(d *judge.Demand) bool {
	i := c.indexOf(d.Clusters)
	return i < 0 || d.At > c.best[i].At || d.At == c.best[i].At && d.Caller.Since < c.best[i].Caller.Since
}

// keep makes a demand the best for its list, unless its caller provides the service.
func (c *callers) keep(d *judge.Demand) {
	i := c.indexOf(d.Clusters)
	switch {
	case c.judge.IsOwn(d):
	case i >= 0:
		c.best[i] = *d
	case len(c.best) < maxListsRead:
		c.best = append(c.best, *d)
	}
}
