package mirror

import (
	"context"
	"maps"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// overrideMemory is how long Nacos keeps an override after its instance has left.
const overrideMemory = time.Minute

// outage is an ephemeral instance that is out of service in the old registry. The mirror gives its
// copy an override, so that the instance is still out of service when its client moves. The mirror sets
// the override only once, so an operator can undo it in the new registry.
type outage struct {
	instance entries
	since    time.Time // when it went out of service; zero if that was before the mirror started
	left     time.Time // when the old registry stopped listing it
	// lasting is true if it has been out of service for longer than a client that shuts down. Its
	// copy then stays for overrideMemory, since a client that restarts to move leaves first.
	lasting    bool
	overridden bool // the mirror has set an override
	arrived    bool // its client is in the new registry, and was out of service there
}

// updateOutages keeps instances out of service when their clients move. Only one goroutine calls it
// for a service.
func (m *Mirror) updateOutages(ctx context.Context, p *pair, lists [2]listing) (obstacles []Obstacle) {
	now := time.Now()
	p.mu.Lock()
	outages := make(map[address]outage, len(p.outages))
	maps.Copy(outages, p.outages)
	for a, i := range lists[0] {
		if _, known := outages[a]; !known && i.Ephemeral && !i.inService() && !i.isCopy() && p.duplicates[0][a] == nil {
			out := outage{instance: *i}
			if now.Sub(m.started) > surveyPeriod {
				out.since = now
			}
			outages[a] = out
		}
	}
	p.mu.Unlock()
	for a, out := range outages {
		keep, err := m.updateOutage(ctx, p.service, &out, lists[0][a], lists[1][a])
		if err != nil {
			obstacles = append(obstacles, Obstacle{p.service.String(), out.instance.Addr(), m.sides[1].Name, "cannot copy an operator's change to this instance: " + err.Error()})
		}
		if keep {
			outages[a] = out
		} else {
			delete(outages, a)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.outages = outages
	return obstacles
}

// updateOutage reports whether the outage goes on. old and moved are the instances that the registries
// list at its address; nil for none.
func (m *Mirror) updateOutage(ctx context.Context, service rollcall.Service, out *outage, old, moved *entries) (keep bool, err error) {
	now := time.Now()
	target := m.sides[1]
	switch {
	case old == nil || old.isCopy():
		if out.left.IsZero() {
			out.left = now
		}
		if !out.lasting || out.arrived || now.Sub(out.left) >= overrideMemory {
			return false, nil
		}
	case old.inService():
		if out.overridden && moved != nil && !moved.inService() {
			err = target.Admin.EndOverride(ctx, service, old.Instance)
		}
		return err != nil, err
	default:
		out.instance = *old
		out.left = time.Time{}
		out.lasting = now.Sub(out.since) >= m.cfg.MoveTime
	}
	if moved == nil {
		out.overridden = false // it has ended with the copy
		m.reads.addAfter(service, time.Second)
		return true, nil
	}
	isCopy := moved.isCopy()
	if isCopy && !out.overridden || !isCopy && !out.arrived && moved.inService() {
		if err := target.Admin.Override(ctx, service, out.instance.Instance, admin.OutOfService(out.instance.main())); err != nil {
			return true, err
		}
		m.log.Info("an out-of-service instance has moved to the other registry, and stays out of service there", "service", service.String(), "instance", moved.Addr(), "registry", target.Name)
		out.overridden = true
	}
	out.arrived = !isCopy
	return true, nil
}

// addOutages adds the instances whose copies stay although they have left the old registry. They are
// disabled, so that no subscriber gets them. The caller holds mu.
func (p *pair) addOutages(originals listing) {
	for a, out := range p.outages {
		if originals[a] == nil && out.lasting && !out.arrived {
			out.instance.Enabled = false
			originals[a] = &out.instance
		}
	}
}

// echo is how the old registry lists an instance that the mirror has registered there. No server
// shows the overrides of its operators, but it applies them to the copy of a client that has moved.
// So what differs from the registration is an override.
type echo struct {
	listed  *rollcall.Instance // when it was last compared; nil before
	differs time.Time          // since when it differs from the registration
}

// carryOverrides repeats the overrides of the old registry for the clients that have moved. old has
// all its instances, since it may list an address twice. Only one goroutine calls it for a service.
func (m *Mirror) carryOverrides(ctx context.Context, p *pair, old []rollcall.Instance, moved listing) (obstacles []Obstacle) {
	p.mu.Lock()
	sent := p.registered(0)
	before := p.echoes
	p.mu.Unlock()
	listed := make(map[address]*rollcall.Instance)
	for n := range old {
		i := &old[n]
		a := addressOf(&old[n])
		c := sent[a]
		if c == nil || admin.IsCopy(i) != c.instance.isCopy() || isHandedOver(c.instance.main(), i) || !c.instance.isMain(i) {
			continue
		}
		if listed[a] == nil || admin.OverrideOf(c.instance.main(), i).IsZero() {
			listed[a] = i
		}
	}
	echoes := make(map[address]echo)
	for a, c := range sent {
		if moved[a] == nil || moved[a].isCopy() {
			continue
		}
		e := before[a]
		if err := m.compareEcho(ctx, p.service, &e, c, listed[a]); err != nil {
			obstacles = append(obstacles, Obstacle{p.service.String(), c.instance.Addr(), m.sides[1].Name, "cannot copy an operator's change to this instance: " + err.Error()})
			m.reads.addAfter(p.service, hiddenPeriod)
		} else if i := listed[a]; i != nil && e.listed == i && admin.InService(i) && !c.instance.inService() {
			obstacles = append(obstacles, Obstacle{p.service.String(), i.Addr(), m.sides[0].Name, "the instance is out of service only in " + m.sides[1].Name + "; take it out of service in both registries"})
			m.reads.addAfter(p.service, hiddenPeriod)
		}
		echoes[a] = e
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.echoes = echoes
	return obstacles
}

// compareEcho gives the new registry the values in which listed differs from the registration c. It
// leaves out those that have not changed since the last time, so that the later decision of an
// operator wins. For the same reason, it adds nothing at first to an override in the new registry.
func (m *Mirror) compareEcho(ctx context.Context, service rollcall.Service, e *echo, c *copied, listed *rollcall.Instance) error {
	now := time.Now()
	target := m.sides[1]
	if listed == nil || c.registration.State().Phase != rollcall.Registered {
		e.differs = time.Time{}
		if now.Sub(c.since) < overrideMemory {
			m.reads.addAfter(service, time.Second)
		}
		return nil
	}
	if admin.SameValues(c.instance.main(), listed) {
		*e = echo{listed: listed}
		return nil
	}
	if e.differs.Before(c.since) {
		e.differs = now
	}
	if rest := settleTime - now.Sub(e.differs); rest > 0 { // the list may show an earlier state
		m.reads.addAfter(service, rest)
		return nil
	}
	o := admin.OverrideOf(c.instance.main(), listed)
	if e.listed != nil {
		o = o.Intersect(admin.OverrideOf(e.listed, listed))
	} else if has, _, err := target.Admin.HasOverride(ctx, service, *listed); err != nil {
		return err
	} else if has {
		o = admin.Override{}
	}
	if !o.IsZero() {
		if err := target.Admin.Override(ctx, service, *listed, o); err != nil {
			return err
		}
		m.log.Info("copied an operator's change to an instance", "service", service.String(), "instance", listed.Addr(), "values", o.String(), "registry", target.Name)
	}
	e.listed = listed
	return nil
}

// registered returns the copies and duplicates on a side. The caller holds mu.
func (p *pair) registered(side int) map[address]*copied {
	all := make(map[address]*copied, len(p.copies[side]))
	maps.Copy(all, p.copies[side])
	for a, d := range p.duplicates[side] {
		all[a] = new(d.copied)
	}
	return all
}

// showsOverride reports whether the old registry lists one of the instances with other values than
// the mirror has registered. The caller holds mu.
func (p *pair) showsOverride(instances []*rollcall.Instance) bool {
	for _, i := range instances {
		c := p.copies[0][addressOf(i)]
		if d := p.duplicates[0][addressOf(i)]; d != nil {
			c = &d.copied
		}
		if c != nil && c.instance.isMain(i) && !admin.SameValues(c.instance.main(), i) {
			return true
		}
	}
	return false
}
