//go:build !race

package registry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// model is a second, simple implementation of the registry, with plain maps and slices and
// a full scan for expiry. TestModel compares the store with it. It uses the types of the
// store but none of its logic.
type model struct {
	cfg       Config
	services  map[ServiceKey]*modelService
	overrides map[ServiceKey]map[InstanceKey]*modelOverride
	open      map[ClientID]bool
	detached  map[ClientID]bool
	subs      map[ServiceKey]map[SubscriberKey]*modelSubscriber
	checks    bool
}

type modelService struct {
	instances    []*modelInstance // unordered
	info         ServiceInfo
	clusters     map[string]bool
	durable      *modelDurable // nil if the service has no durable state
	emptied      time.Duration
	held         bool
	until, rearm time.Duration
}

// modelDurable is the state of a service that is in the durable log.
type modelDurable struct {
	info     ServiceInfo
	clusters map[string]bool
	kept     bool
}

func (s *modelService) kept() bool { return s.durable != nil && s.durable.kept }

func (s *modelService) ofLog() *modelDurable {
	if s.durable == nil {
		s.durable = &modelDurable{clusters: map[string]bool{}, info: ServiceInfo{Selector: Selector{Type: SelectorNone}}}
	}
	return s.durable
}

func (s *modelService) hasDurable() bool {
	return slices.ContainsFunc(s.instances, func(i *modelInstance) bool { return i.ownerOf(OwnerDurable) != nil })
}

type modelInstance struct {
	key    InstanceKey  // canonical
	owners []modelOwner // latest first
	beat   time.Duration
	serial int32
}

type modelOwner struct {
	owner   Owner
	healthy bool
	entries []Instance // more than one only for a connection
}

type modelOverride struct {
	Override
	there bool
	gone  time.Duration
}

type modelSubscriber struct {
	seen    time.Duration
	udp     bool
	refused string
}

func newModel(cfg Config) *model {
	return &model{
		cfg: cfg, services: map[ServiceKey]*modelService{}, overrides: map[ServiceKey]map[InstanceKey]*modelOverride{},
		open: map[ClientID]bool{}, subs: map[ServiceKey]map[SubscriberKey]*modelSubscriber{}, checks: true, detached: map[ClientID]bool{},
	}
}

// modelTimes returns the timeouts that the metadata choices of the test set.
func modelTimes(m Metadata) (timeout, remove time.Duration) {
	if m == modelExtra {
		m = ""
	}
	m = Metadata(strings.Replace(string(m), `,"x":"1"}`, "}", 1))
	for _, v := range metadataChoices() {
		if v.m == m {
			return v.timeout, v.remove
		}
	}
	panic("the model does not know the metadata " + m)
}

// modelExtra is the metadata that overrides in the test add. Its key sorts last.
const modelExtra Metadata = `{"x":"1"}`

// modelKey returns the canonical key: the test uses two spellings of one address.
func modelKey(k InstanceKey) InstanceKey {
	if k.IP == "[2001:DB8:0::1]" {
		k.IP = "2001:db8::1"
	}
	return k
}

func (s *modelService) find(k InstanceKey) *modelInstance {
	for _, i := range s.instances {
		if i.key == modelKey(k) {
			return i
		}
	}
	return nil
}

func (i *modelInstance) ownerOf(kind OwnerKind) *modelOwner {
	for n := range i.owners {
		if i.owners[n].owner.Kind == kind {
			return &i.owners[n]
		}
	}
	return nil
}

func (i *modelInstance) take(o Owner) (mine *modelOwner) {
	for n := range i.owners {
		if i.owners[n].owner == o {
			owner := i.owners[n]
			i.owners = slices.Delete(i.owners, n, n+1)
			return &owner
		}
	}
	return nil
}

// shownEntry returns an entry as it appears in views.
func (m *model) shownEntry(key ServiceKey, i *modelInstance, s Instance) Instance {
	s.Serial = i.serial
	s.Healthy = false
	for _, o := range i.owners {
		s.Healthy = s.Healthy || o.healthy
	}
	o := m.overrides[key][i.key]
	if o == nil {
		return s
	}
	if o.Weight != nil {
		s.Weight = *o.Weight
	}
	if o.Enabled != nil {
		s.Enabled = *o.Enabled
	}
	if o.Metadata != nil {
		s.Metadata = *o.Metadata
	}
	if o.Extra != nil && s.Metadata == "" {
		s.Metadata = modelExtra
	} else if o.Extra != nil {
		s.Metadata = Metadata(strings.TrimSuffix(string(s.Metadata), "}")) + `,"x":"1"}`
	}
	return s
}

func (m *model) register(c *Register, batch []Instance, now time.Duration) command.Code {
	svc := m.services[c.Service]
	if svc != nil && c.Kind != KindAny && svc.info.Kind != KindAny && svc.info.Kind != c.Kind {
		return command.KindMismatch
	}
	durable := c.Owner.Kind == OwnerDurable
	if durable && svc != nil && svc.durable != nil && c.Kind != KindAny &&
		svc.durable.info.Kind != KindAny && svc.durable.info.Kind != c.Kind {
		return command.KindMismatch
	}
	if c.Owner.Kind == OwnerConnection && !m.open[c.Owner.Client] {
		return command.ClientClosed
	}
	if svc == nil {
		svc = m.create(c.Service)
	}
	if svc.info.Kind == KindAny && !svc.kept() && len(svc.instances) == 0 {
		svc.info.Kind = c.Kind
	}
	if durable {
		d := svc.ofLog()
		if d.info.Kind == KindAny && !d.kept && !svc.hasDurable() {
			d.info.Kind = c.Kind
		}
		d.clusters[c.Instance.Cluster] = true
	}
	svc.clusters[c.Instance.Cluster] = true
	i := svc.find(c.Instance.Key())
	if i == nil {
		i = &modelInstance{key: modelKey(c.Instance.Key()), serial: svc.serial(c)}
		svc.instances = append(svc.instances, i)
		if o := m.overrides[c.Service][i.key]; o != nil {
			o.there = true
		}
	}
	owner := modelOwner{owner: c.Owner, healthy: c.Instance.Healthy, entries: i.entriesOfBatch(c.Owner, batch)}
	wasShared := i.isShared()
	if before := i.take(c.Owner); before != nil && !c.TakeHealth {
		owner.healthy = before.healthy
	}
	i.owners = slices.Insert(i.owners, 0, owner)
	if c.Owner.Kind == OwnerHTTP {
		i.beat = now
	}
	if c.Owner.Client != "" && !m.detached[c.Owner.Client] {
		i.handOver(func(o Owner) bool { return m.detached[o.Client] }, owner.entries, wasShared)
	}
	return 0
}

func (m *model) create(key ServiceKey) *modelService {
	svc := &modelService{clusters: map[string]bool{}, info: ServiceInfo{Selector: Selector{Type: SelectorNone}}}
	m.services[key] = svc
	return svc
}

func (s *modelService) serial(c *Register) int32 {
	if c.Instance.Serial == 0 {
		if !strings.Contains(string(c.Instance.Metadata), "snowflake") {
			return 0
		}
		c.Instance.Serial = 1
	}
	n := c.Instance.Serial
	if !s.used(n) {
		return n
	}
	for n = 1; s.used(n); n++ {
	}
	return n
}

func (s *modelService) used(serial int32) bool {
	return slices.ContainsFunc(s.instances, func(i *modelInstance) bool { return i.serial == serial })
}

// release removes an owner, and the instance if it was the last one.
func (m *model) release(key ServiceKey, k InstanceKey, o Owner, now time.Duration) {
	svc := m.services[key]
	if svc == nil {
		return
	}
	i := svc.find(k)
	if i == nil || i.take(o) == nil {
		return
	}
	if o.Kind == OwnerDurable && !svc.kept() && !svc.hasDurable() {
		svc.durable = nil
	}
	if len(i.owners) > 0 {
		return
	}
	svc.instances = slices.DeleteFunc(svc.instances, func(other *modelInstance) bool { return other == i })
	svc.emptied = now
	if over := m.overrides[key][i.key]; over != nil {
		over.there = false
		over.gone = now
	}
}

func (m *model) beat(key ServiceKey, k InstanceKey, now time.Duration) (known bool) {
	svc := m.services[key]
	if svc == nil {
		return false
	}
	i := svc.find(k)
	if i == nil {
		return false
	}
	if o := i.ownerOf(OwnerHTTP); o != nil {
		i.beat = now
		o.healthy = o.healthy || !m.shown(key, i).Marked
	}
	return true
}

func (m *model) setHealth(c *SetHealth) command.Code {
	svc := m.services[c.Service]
	if svc == nil {
		return command.ServiceNotFound
	}
	if i := svc.find(c.Instance); i != nil {
		for n := range i.owners {
			if c.All || i.owners[n].owner.Kind == c.Kind {
				i.owners[n].healthy = c.Healthy
			}
		}
	}
	return 0
}

func (m *model) setOverride(c *SetOverride, now time.Duration) {
	for _, e := range c.Entries {
		k := modelKey(e.Target)
		if m.overrides[c.Service] == nil {
			m.overrides[c.Service] = map[InstanceKey]*modelOverride{}
		}
		there := m.services[c.Service] != nil && m.services[c.Service].find(k) != nil
		m.overrides[c.Service][k] = &modelOverride{Override: e.Override, there: there, gone: now}
	}
}

func (m *model) setService(key ServiceKey, info ServiceInfo) {
	svc := m.services[key]
	if svc == nil {
		svc = m.create(key)
	}
	info.Set = true
	d := svc.ofLog()
	d.info = info
	d.kept = true
	info.Kind = cmp.Or(info.Kind, svc.info.Kind)
	svc.info = info
}

func (m *model) deleteService(c *DeleteService, now time.Duration) command.Code {
	svc := m.services[c.Service]
	switch {
	case svc == nil:
		return command.ServiceNotFound
	case c.IfEmpty && len(svc.instances) > 0:
		return command.ServiceNotEmpty
	}
	delete(m.overrides, c.Service)
	for _, i := range slices.Clone(svc.instances) {
		m.release(c.Service, i.key, durableOwner, now)
	}
	svc.durable = nil
	svc.info = ServiceInfo{Selector: Selector{Type: SelectorNone}, Kind: svc.info.Kind}
	if len(svc.instances) == 0 {
		delete(m.services, c.Service)
	}
	return 0
}

func (m *model) closeClient(id ClientID, now time.Duration) {
	if !m.open[id] {
		return
	}
	delete(m.open, id)
	delete(m.detached, id)
	for key, svc := range m.services {
		for _, i := range slices.Clone(svc.instances) {
			m.release(key, i.key, Owner{Kind: OwnerConnection, Client: id}, now)
		}
	}
	m.unsubscribeClient(id)
}

func (m *model) unsubscribeClient(id ClientID) {
	for key, subs := range m.subs {
		for k := range subs {
			if k.Client == id {
				m.unsubscribe(key, k)
			}
		}
	}
}

func (m *model) subscribe(s *Subscriber, now time.Duration) command.Code {
	known := m.subs[s.Service][s.SubscriberKey]
	if known == nil && s.Client != "" && !m.open[s.Client] {
		return command.ClientClosed
	}
	if m.subs[s.Service] == nil {
		m.subs[s.Service] = map[SubscriberKey]*modelSubscriber{}
	}
	m.subs[s.Service][s.SubscriberKey] = &modelSubscriber{seen: now, udp: s.Protocol == ProtocolUDP, refused: s.Refused}
	return 0
}

func (m *model) unsubscribe(key ServiceKey, k SubscriberKey) {
	delete(m.subs[key], k)
	if len(m.subs[key]) == 0 {
		delete(m.subs, key)
	}
}

func (m *model) expireSubscribers(now, ttl time.Duration) {
	for key, subs := range m.subs {
		for k, s := range subs {
			if s.udp && now-s.seen > ttl {
				m.unsubscribe(key, k)
			}
		}
	}
}

// expire checks every instance. It drops expired overrides at once.
func (m *model) expire(now time.Duration) {
	for key, svc := range m.services {
		if svc.held && now >= svc.until {
			svc.held = false
		}
		if m.checks {
			m.expireService(key, svc, now)
		}
		if len(svc.instances) == 0 && !svc.kept() && now-svc.emptied >= m.cfg.EmptyServiceMemory {
			delete(m.services, key)
		}
	}
	for key, overs := range m.overrides {
		for k, o := range overs {
			if !o.there && now-o.gone >= m.cfg.OverrideMemory {
				m.dropOverride(key, k)
			}
		}
	}
}

func (m *model) dropOverride(key ServiceKey, k InstanceKey) {
	delete(m.overrides[key], modelKey(k))
	if len(m.overrides[key]) == 0 {
		delete(m.overrides, key)
	}
}

func (m *model) expireService(key ServiceKey, svc *modelService, now time.Duration) {
	var due []*modelInstance
	beating := 0
	silent := 0
	shortest := time.Duration(1 << 62)
	for _, i := range svc.instances {
		o := i.ownerOf(OwnerHTTP)
		s := m.shown(key, i)
		if o == nil || s.Marked {
			continue
		}
		beating++
		timeout, remove := modelTimes(s.Metadata)
		if now-i.beat > timeout {
			o.healthy = false
			silent++
			shortest = min(shortest, remove)
		}
		if now-i.beat > remove && m.cfg.Expire {
			due = append(due, i)
		}
	}
	if len(due) == 0 || svc.held {
		return
	}
	brake := m.cfg.Brake
	if brake.Enabled && now >= svc.rearm && silent >= brake.MinInstances && float64(silent) >= brake.MinShare*float64(beating) {
		svc.held = true
		svc.until = now + shortest
		svc.rearm = now + 2*shortest
		return
	}
	for _, i := range due {
		m.release(key, i.key, httpOwner, now)
	}
}

// restart clears the state that a server loses in a restart.
func (m *model) restart() {
	m.subs = map[ServiceKey]map[SubscriberKey]*modelSubscriber{}
	m.open = map[ClientID]bool{}
	m.detached = map[ClientID]bool{}
	for key, svc := range m.services {
		clusters := map[string]bool{}
		for _, i := range svc.instances {
			i.beat = 0
			clusters[i.key.Cluster] = true
			slices.SortStableFunc(i.owners, func(a, b modelOwner) int { // the durable owner is restored first
				return cmp.Compare(a.owner.Kind/OwnerDurable, b.owner.Kind/OwnerDurable)
			})
			for _, o := range i.owners {
				if o.owner.Client != "" {
					m.open[o.owner.Client] = true
				}
			}
		}
		svc.held = false
		svc.until = 0
		svc.rearm = 0
		svc.clusters = clusters
		svc.info = ServiceInfo{Selector: Selector{Type: SelectorNone}}
		if svc.durable != nil {
			svc.info = svc.durable.info
			maps.Copy(clusters, svc.durable.clusters)
		}
		if !svc.kept() && len(svc.instances) == 0 {
			delete(m.services, key)
		}
	}
	for _, overs := range m.overrides {
		for _, o := range overs {
			o.gone = 0
		}
	}
}

// state formats the model in the same way as [storeState] formats a store.
func (m *model) state(now time.Duration) string {
	var b strings.Builder
	var n Counts
	for _, key := range sortedKeys(m.services) {
		svc := m.services[key]
		n.Services++
		fmt.Fprintf(&b, "service %s kind %d set %v threshold %v clusters %v held %v\n",
			key, svc.info.Kind, svc.info.Set, svc.info.ProtectThreshold, sortedStrings(svc.clusters), svc.held)
		slices.SortFunc(svc.instances, func(a, b *modelInstance) int { return a.key.compare(b.key) })
		for _, i := range svc.instances {
			s := m.shown(key, i)
			var owners []OwnerStatus
			for _, o := range i.owners {
				owners = append(owners, OwnerStatus{Owner: o.owner, Healthy: o.healthy})
			}
			since := time.Duration(-1)
			if i.ownerOf(OwnerHTTP) != nil {
				since = now - i.beat
			}
			b.WriteString(stateLine(&s, owners, since))
			for _, entry := range m.shownEntries(key, i) {
				b.WriteString("  entry" + stateLine(&entry, nil, 0))
			}
			n.Healthy += int64(boolInt(s.Healthy))
			n.Ephemeral += int64(boolInt(s.Ephemeral))
			n.Persistent += int64(boolInt(!s.Ephemeral))
		}
	}
	for _, key := range sortedKeys(m.subs) {
		var lines []string
		for k, s := range m.subs[key] {
			lines = append(lines, fmt.Sprintf("subscriber %s %s %q %q %v\n", key, k.Addr, k.Client, s.refused, s.seen))
		}
		slices.Sort(lines)
		n.Subscribers += int64(len(lines))
		b.WriteString(strings.Join(lines, ""))
	}
	n.Overridden = int64(len(m.overrides))
	fmt.Fprintf(&b, "%+v\n", n)
	return b.String()
}
