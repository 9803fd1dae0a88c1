package mirror

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// pair is one service in both registries.
type pair struct {
	service  rollcall.Service
	followed time.Time // when the mirror began to follow it
	listed   [2]bool   // whether each side lists the service; guarded by Mirror.mu

	mu      sync.Mutex // guards the fields below; never held during a call to a server
	watches [2]*rollcall.Watch
	copies  [2]map[address]*copied // what the mirror has registered on each side
	shared  int                    // addresses that clients have registered on both sides

	// An address has a copy or a duplicate on a side, never both: the SDK keeps one registration
	// for each address.
	duplicates [2]map[address]*duplicate
	unsettled  [2]map[address]time.Time // until when an address may still be listed because of a duplicate
	resident   [2]map[address]bool      // clients that stay registered with both sides, which need no duplicate

	// adminLists has the last lists from the admin APIs, while they show more than the watches.
	adminLists   [2]listing
	listsRead    time.Time
	pushed       [2]time.Time        // when each watch changed last
	hasList      [2]bool             // whether each watch has had a list from its registry
	movesUntil   time.Time           // until when an instance that is on both sides counts as moving
	records      map[address]*record // persistent instances
	storedCopies [2]int              // the instances among them that are marked as copies
	allKnown     bool                // a persistent instance without a record is new
	added        map[address]bool    // until then, the persistent instances that pushes have added
	outages      map[address]outage
	disablings   map[address]disabling
	echoes       map[address]echo
}

// address identifies an instance within a service.
type address struct {
	ip      string
	port    uint16
	cluster string
}

// String returns the IP address and the port.
func (a address) String() string {
	instance := rollcall.Instance{IP: a.ip, Port: a.port}
	return instance.Addr()
}

func addressOf(i *rollcall.Instance) address { return address{i.IP, i.Port, i.Cluster} }

// copied is an instance that the mirror has registered.
type copied struct {
	registration *rollcall.Registration
	instance     entries
	since        time.Time // when it was registered or last changed
}

// compare brings the copies of a service in line with the originals.
func (m *Mirror) compare(ctx context.Context, service rollcall.Service) {
	p := m.pair(service)
	if p == nil {
		return
	}
	originals, known := p.originals(m)
	if !known {
		return // the watch that is not ready yet will add the service again
	}
	m.reconcile(ctx, p, originals)
	for a, i := range originals[0] {
		if moved := originals[1][a]; moved != nil && moved.Healthy != i.Healthy {
			m.beats.add(service)
		}
	}
}

// reconcile adds, changes and removes copies and duplicates, given the originals that each side
// lists. The lists may be older than the mirror's own changes.
func (m *Mirror) reconcile(ctx context.Context, p *pair, originals [2]listing) {
	service := p.service
	var invalid []Obstacle
	unsure := p.updateDuplicates(ctx, m, originals)
	for to, target := range m.sides {
		if !target.receives {
			continue
		}
		source := m.sides[1-to]
		want := wanted(originals[1-to], originals[to], source.Name, target.hidesCopies.Load())
		invalid = append(invalid, p.add(ctx, m, to, want)...)
		source.track(service, p.count(to) > 0, len(originals[1-to]) == 0)
		lost := p.missing(to, want, unsure[1-to])
		if len(lost) == 0 {
			continue
		}
		if rest := source.removalWaits(service, originals[to].hasAvailable(), m.cfg.Grace); rest > 0 {
			m.queue.addAfter(service, rest)
			continue
		}
		p.remove(to, lost)
		source.track(service, p.count(to) > 0, len(originals[1-to]) == 0)
	}
	m.obstacles.set(p.topic(topicInvalid), invalid...)
	if len(originals[0])+len(originals[1]) == 0 && m.forget(p) {
		p.close()
	}
}

// isEmpty reports whether the mirror has registered nothing of the service.
func (p *pair) isEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.copies[0])+len(p.copies[1])+len(p.duplicates[0])+len(p.duplicates[1])+len(p.records)+len(p.outages)+len(p.disablings) == 0
}

// close ends the watches.
func (p *pair) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, watch := range p.watches {
		if watch != nil {
			watch.Close()
		}
	}
}

// originals returns the instances that clients have registered on each side, and
// whether the lists of both sides are known.
func (p *pair) originals(m *Mirror) (lists [2]listing, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, watch := range p.watches {
		if watch == nil {
			return lists, false
		}
		snapshot := watch.Snapshot()
		if snapshot.Source() == rollcall.FromNowhere {
			return lists, false
		}
		lists[i] = originalsIn(snapshot)
		p.complete(i, lists[i], m.sides[i].overHTTP.Load())
		lists[i].disableDrained()
	}
	before := p.shared
	p.shared = 0
	for a, i := range lists[0] {
		if i.Ephemeral && lists[1][a] != nil {
			p.shared++
		}
	}
	if p.shared > before && (m.sides[0].overHTTP.Load() || m.sides[1].overHTTP.Load()) {
		p.movesUntil = time.Now().Add(m.cfg.MoveTime)
		m.reads.add(p.service)
		m.beats.add(p.service)
	}
	return lists, true
}

// wanted returns the copies that a side should have: the ephemeral originals of the other side
// that are not registered here by clients. A side that hides copies also gets copies of the instances
// that clients have registered there, so that these stay listed when their clients leave.
//
// If no original is healthy, all copies are healthy, because then the health checks are more
// likely to be wrong than all instances to be down.
func wanted(originals, here listing, origin string, hidesCopies bool) map[address]entries {
	anyHealthy := false
	for _, i := range originals {
		anyHealthy = anyHealthy || i.Healthy && i.Enabled
	}
	want := make(map[address]entries)
	for a, original := range originals {
		own := here[a]
		needsCopy := own == nil || hidesCopies && own.Ephemeral
		if !original.Ephemeral || !needsCopy {
			continue
		}
		instance := original.copies(origin)
		instance.Healthy = original.Healthy || !anyHealthy
		want[a] = instance
	}
	return want
}

// copyOf returns the copy of an instance, which names its origin.
func copyOf(original *rollcall.Instance, origin string) rollcall.Instance {
	instance := *original
	instance.ID = chosenID(original)
	instance.Healthy = true
	instance.Metadata = maps.Clone(original.Metadata)
	if instance.Metadata == nil {
		instance.Metadata = make(map[string]string)
	}
	instance.Metadata[rollcall.MirroredFrom] = origin
	return instance
}

// chosenID returns the ID of an instance, or "" if its registry has computed the ID from the address.
func chosenID(i *rollcall.Instance) string {
	if strings.HasPrefix(i.ID, fmt.Sprintf("%s#%d#", i.IP, i.Port)) {
		return ""
	}
	return i.ID
}

// count returns the number of copies on a side.
func (p *pair) count(side int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.copies[side])
}

// missing returns the copies on a side whose originals are gone, except for the addresses in unsure.
func (p *pair) missing(side int, want map[address]entries, unsure map[address]bool) (lost []address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for a := range p.copies[side] {
		_, isWanted := want[a]
		if !isWanted && !unsure[a] {
			lost = append(lost, a)
		}
	}
	return lost
}

// ended returns a context that has ended. An operation of the SDK with it does not wait for
// the server; the SDK goes on trying in the background.
func ended() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// valuesOf returns a function that gives a registration the values of an instance.
func valuesOf(from *rollcall.Instance) func(*rollcall.Instance) {
	return func(i *rollcall.Instance) {
		i.Weight = from.Weight
		i.Enabled = from.Enabled
		i.Healthy = from.Healthy
		i.Metadata = maps.Clone(from.Metadata)
		if chosenID(i) != chosenID(from) { // registries compute different IDs for the same instance
			i.ID = chosenID(from)
		}
	}
}

// add registers new copies and updates changed ones. It does not wait for the server. It skips
// addresses with a duplicate, which updateDuplicate turns into a copy, and returns the instances
// that the SDK refuses, or that do not fit.
func (p *pair) add(ctx context.Context, m *Mirror, side int, want map[address]entries) (invalid []Obstacle) {
	for a, instance := range want {
		p.mu.Lock()
		if p.copies[side] == nil {
			p.copies[side] = make(map[address]*copied)
		}
		c := p.copies[side][a]
		hasDuplicate := p.duplicates[side][a] != nil
		p.mu.Unlock()
		target := m.sides[side]
		if len(instance.others) > 0 && target.overHTTP.Load() {
			const text = "the address has several registrations, and only one fits over HTTP; move the callers of the others together with the provider"
			invalid = append(invalid, Obstacle{p.service.String(), instance.Addr(), target.Name, text})
		}
		if hasDuplicate || c != nil && c.instance.equal(&instance) {
			continue
		}
		c, err := target.register(ctx, p.service, c, instance)
		if err != nil {
			invalid = append(invalid, Obstacle{p.service.String(), instance.Addr(), target.Name, err.Error()})
			continue
		}
		p.mu.Lock()
		p.copies[side][a] = c
		p.mu.Unlock()
	}
	return invalid
}

// remove deregisters copies. It does not wait for the server.
func (p *pair) remove(side int, lost []address) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range lost {
		_ = p.copies[side][a].registration.Deregister(ended()) // the error says that it goes on in the background
		delete(p.copies[side], a)
	}
}
