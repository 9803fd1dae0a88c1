package detect

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	second = int64(1000)
	minute = 60 * second
	hour   = 60 * minute
)

const (
	// confirmTime is how long a service must be without instances. When a whole system stops, the
	// callers are gone by then too.
	confirmTime = second / 2
	// recentLookup is how long before an outage a look-up shows that the service has callers.
	recentLookup = 30 * second
	// callerMemory is how long an outage stays open after somebody last asked for the service.
	callerMemory = 10 * minute
	// lossMemory is how long a lost instance counts as missing.
	lossMemory = 10 * minute
	// surgeTime is how long before the loss of an instance a new one counts as its replacement.
	surgeTime = 2 * minute
	// startupTime is the age up to which the new instances of a service replace nothing.
	startupTime = 30 * second
	// emptyMemory is how long an empty service without callers is known to have had instances.
	emptyMemory = 24 * hour
	// stepTime is the period that one [step] covers.
	stepTime = 5 * second
)

// Limits of memory. Beyond them, changes of further services and instances are not followed.
const (
	maxServices = 50_000
	// manyServices is the number from which empty services without subscribers are forgotten at once.
	manyServices = 10_000
	maxFailed    = 200_000
	maxUnknown   = 200 // subscribed services that never had an instance
	maxLeavers   = 32  // for each service
)

// Registry reads the services of this member. [naming.Core] implements it.
type Registry interface {
	Service(registry.ServiceKey) *registry.View
	Services(namespace, group string, offset, limit int) (page []registry.ServiceKey, total int)
	ServiceNamespaces() []string
	HeldServices() []registry.ServiceKey
	CountSubscribers(registry.ServiceKey) int
	LocalSubscribers(registry.ServiceKey) []*registry.Subscriber
	LastLookup(registry.ServiceKey) (at int64, ok bool)
}

// lossKind says how an instance was lost.
type lossKind string

const (
	deregistered lossKind = "deregistered"
	disconnected lossKind = "disconnected" // a crash or an orderly stop: no SDK says which
	timedOut     lossKind = "timed out"    // it fell silent or failed its health check
)

// loss describes a lost instance.
type loss struct {
	Kind  lossKind      `json:"kind"`
	IP    string        `json:"ip"`
	Port  int32         `json:"port"`
	At    int64         `json:"at"`
	Cause command.Cause `json:"cause"`
}

func (l *loss) address() string {
	return net.JoinHostPort(strings.Trim(l.IP, "[]"), strconv.Itoa(int(l.Port)))
}

// lossOf describes the instance that an event has removed or made unhealthy.
func lossOf(c *change) loss {
	l := loss{Kind: timedOut, IP: c.instance.IP, Port: c.instance.Port, At: c.at.Wall, Cause: c.cause}
	switch {
	case c.kind == registry.InstanceUnhealthy:
	case c.cause.Kind == command.CauseRequest, c.cause.Kind == command.CauseRestore:
		l.Kind = deregistered
	case c.cause.Kind == command.CauseDisconnect && c.cause.API == "grpc" && !isSilence(c.cause.Detail):
		l.Kind = disconnected
	}
	return l
}

// isSilence reports whether the server closed a connection because its client did not answer.
func isSilence(detail string) bool {
	return strings.HasPrefix(detail, "no answer") || strings.HasPrefix(detail, "silent") || strings.HasPrefix(detail, "it reads nothing")
}

// step counts the changes of a service within [stepTime]. A loss and the instance that replaces it
// cancel each other, so that a step has only losses that are still open and instances to spare.
type step struct {
	at                                 int64
	joined, deregistered, disconnected int
	firstDisconnect                    int64
}

// leaver is the client of an instance that has just left. It may have subscribed to its own service.
type leaver struct {
	client registry.ClientID
	ip     string
	at     command.Instant
}

// service is what is known about a service that has recently changed or is in trouble.
type service struct {
	created int64 // 0 if that was before the server started, or long ago
	deleted int64 // when an operator deleted it, or 0
	used    bool  // it has had an instance
	changed bool  // its instances must be counted again
	steps   []step
	failed  map[registry.InstanceKey]int64 // the instances that timed out, with the time
	leavers []leaver
	last    loss

	// These describe the instances as they were last counted.
	instances, healthy int
	site               string // the site whose copies serve the callers
	downSince          int64  // 0 while an instance is available

	asked    int64 // when a caller last wanted the service while it was down, on any member
	opened   int64 // when asked was first set
	degraded bool  // it has been reported as degraded
	listed   bool  // it has a place in the list; see [quota]
}

// services follows the services of the registry. It is not safe for concurrent use.
type services struct {
	registry Registry
	byKey    map[registry.ServiceKey]*service
	failed   int // the sum of the lengths of service.failed
	// unknown has the subscribed services that never had an instance, with the time when that was
	// last confirmed on any member.
	unknown map[registry.ServiceKey]int64
}

func newServices(r Registry) *services {
	return &services{registry: r, byKey: map[registry.ServiceKey]*service{}, unknown: map[registry.ServiceKey]int64{}}
}

// follow returns the record of a service, or nil if there are too many.
func (s *services) follow(key registry.ServiceKey) *service {
	svc := s.byKey[key]
	if svc == nil {
		if len(s.byKey) >= maxServices {
			return nil
		}
		svc = &service{}
		s.byKey[key] = svc
	}
	svc.changed = true
	return svc
}

// eachService calls visit for all services of a registry.
func eachService(r Registry, visit func(*registry.View)) {
	for _, namespace := range r.ServiceNamespaces() {
		keys, _ := r.Services(namespace, "", 0, -1)
		for _, key := range keys {
			if view := r.Service(key); view != nil {
				visit(view)
			}
		}
	}
}

// scan finds the services without an available instance, when their events are not known: at the
// start, and after events were dropped. It reports whether the registry has any instance.
func (s *services) scan() (hasInstances bool) {
	for _, svc := range s.byKey {
		svc.changed = true
	}
	eachService(s.registry, func(view *registry.View) {
		if len(view.Instances) == 0 {
			return
		}
		hasInstances = true
		if !slices.ContainsFunc(view.Instances, isAvailable) {
			s.follow(view.Key)
		}
	})
	return hasInstances
}

// isAvailable reports whether an instance of this site gets calls.
func isAvailable(i *registry.Instance) bool {
	return i.Healthy && i.Enabled && i.Weight > 0 && i.Site() == ""
}

// apply records a change of the registry.
func (s *services) apply(c *change) {
	if c.kind == registry.Subscribed {
		if len(s.unknown) < maxUnknown && s.isUnknown(c.service) {
			s.unknown[c.service] = c.at.Wall
		}
		return
	}
	svc := s.follow(c.service)
	if svc == nil {
		return
	}
	s.failed -= len(svc.failed)
	switch {
	case c.kind == registry.ServiceCreated:
		svc.created = c.at.Wall
	case c.kind == registry.ServiceRemoved && c.cause.Kind != command.CauseExpiry:
		*svc = service{deleted: c.at.Wall, changed: true}
	case c.instance != nil && !c.isCopy():
		svc.applyToInstance(c, s.failed+len(svc.failed) < maxFailed)
	}
	s.failed += len(svc.failed)
	if len(svc.leavers) > 0 && s.registry.CountSubscribers(c.service) == 0 {
		svc.leavers = nil // none of them is a subscriber
	}
}

func (svc *service) applyToInstance(c *change, hasRoom bool) {
	key := c.instance.Key()
	at := c.at.Wall
	_, hadFailed := svc.failed[key]
	switch c.kind {
	case registry.InstanceRegistered:
		svc.used = true
		if !c.instance.Healthy {
			return
		}
		delete(svc.failed, key)
		isStarting := at-svc.created < startupTime && len(svc.steps) == 0 && len(svc.failed) == 0
		if !hadFailed && !isStarting && !svc.replaceLoss() {
			svc.step(at).joined++
		}
	case registry.InstanceHealthy:
		delete(svc.failed, key)
	case registry.InstanceUnhealthy, registry.InstanceRemoved:
		svc.used = true
		l := lossOf(c)
		if c.kind == registry.InstanceRemoved && !c.instance.Healthy {
			// It was counted when it turned unhealthy. A deregistration says that nobody expects it back.
			if l.Kind == deregistered {
				delete(svc.failed, key)
			}
			return
		}
		svc.last = l
		svc.leavers = append(svc.leavers[max(len(svc.leavers)+1-maxLeavers, 0):], leaver{c.client, l.IP, c.at})
		switch {
		case l.Kind != timedOut && svc.useSpare(at):
		case l.Kind == deregistered:
			svc.step(at).deregistered++
		case l.Kind == disconnected:
			st := svc.step(at)
			if st.disconnected == 0 {
				st.firstDisconnect = at
			}
			st.disconnected++
		case hasRoom:
			if svc.failed == nil {
				svc.failed = map[registry.InstanceKey]int64{}
			}
			svc.failed[key] = at
		}
	default:
	}
}

// replaceLoss takes back the latest open loss of the steps, and reports whether there was one.
func (svc *service) replaceLoss() bool {
	for i := range slices.Backward(svc.steps) {
		switch st := &svc.steps[i]; {
		case st.disconnected > 0:
			st.disconnected--
			return true
		case st.deregistered > 0:
			st.deregistered--
			return true
		}
	}
	return false
}

// useSpare takes an instance that has recently joined as the replacement of one that is lost at a time,
// and reports whether there was one.
func (svc *service) useSpare(at int64) bool {
	for i := range svc.steps {
		if st := &svc.steps[i]; st.joined > 0 && at-st.at <= surgeTime {
			st.joined--
			return true
		}
	}
	return false
}

// step returns the step that counts a change.
func (svc *service) step(at int64) *step {
	if n := len(svc.steps); n == 0 || at-svc.steps[n-1].at >= stepTime {
		svc.steps = append(svc.steps, step{at: at})
	}
	return &svc.steps[len(svc.steps)-1]
}

func (s *services) isUnknown(key registry.ServiceKey) bool {
	if svc := s.byKey[key]; svc != nil && svc.used {
		return false
	}
	view := s.registry.Service(key)
	return view == nil || len(view.Instances) == 0
}

// judge brings all records up to date. While the cluster is unsettled, instances that timed out open
// no problem, because their clients may be looking for another member.
func (s *services) judge(now int64, unsettled bool) {
	for key, svc := range s.byKey {
		s.failed -= len(svc.failed)
		svc.forget(now)
		s.failed += len(svc.failed)
		if svc.changed {
			svc.count(s.registry.Service(key), now)
		}
		mustWait := unsettled && (svc.last.At == 0 || svc.last.Kind == timedOut || len(svc.failed) > 0)
		if svc.downSince != 0 && now-svc.downSince >= confirmTime && (!mustWait || svc.isDown(now)) {
			svc.noteCaller(s.lastAsked(key, svc, now), now)
		}
		svc.degraded = (!mustWait || svc.degraded) && svc.shortage().isDegraded()
		if svc.isIdle(now, len(s.byKey) > maxServices*9/10) || len(s.byKey) > manyServices && s.isAbandoned(key, svc, now) {
			delete(s.byKey, key)
		}
	}
	for key, confirmed := range s.unknown {
		switch {
		case !s.isUnknown(key):
			delete(s.unknown, key)
		case s.registry.CountSubscribers(key) > 0:
			s.unknown[key] = now
		case now-confirmed > 3*fullReportEvery*second:
			delete(s.unknown, key)
		}
	}
}

// forget drops the changes that no longer count.
func (svc *service) forget(now int64) {
	for len(svc.steps) > 0 && now-svc.steps[0].at > lossMemory {
		svc.steps = svc.steps[1:]
	}
	for key, at := range svc.failed {
		if now-at > lossMemory {
			delete(svc.failed, key)
		}
	}
	if len(svc.leavers) > 0 && now-svc.last.At > surgeTime {
		svc.leavers = nil
	}
}

// count reads the instances of a service. view is nil if the service does not exist.
func (svc *service) count(view *registry.View, now int64) {
	svc.changed = false
	svc.instances = 0
	svc.healthy = 0
	svc.site = ""
	available := false
	if view != nil {
		for _, i := range view.Instances {
			if site := i.Site(); site != "" {
				svc.site = site
				continue
			}
			svc.used = true
			svc.instances++
			if i.Healthy {
				svc.healthy++
			}
			available = available || isAvailable(i)
		}
	}
	switch {
	case available || !svc.used:
		svc.downSince = 0
		svc.asked = 0
	case svc.downSince != 0:
	case now-svc.last.At < 2*second:
		svc.downSince = min(svc.last.At, now)
	default:
		svc.downSince = now
	}
}

// lastAsked returns when a caller on this member last wanted a service that is down, or 0.
func (s *services) lastAsked(key registry.ServiceKey, svc *service, now int64) int64 {
	switch n := s.registry.CountSubscribers(key); {
	case n > len(svc.leavers):
		return now
	case n > 0 && slices.ContainsFunc(s.registry.LocalSubscribers(key), svc.isCaller):
		return now
	}
	if at, ok := s.registry.LastLookup(key); ok && at >= svc.downSince-recentLookup {
		return at
	}
	return 0
}

// isCaller reports whether a subscriber is another process than the instances that have just left.
func (svc *service) isCaller(sub *registry.Subscriber) bool {
	return !slices.ContainsFunc(svc.leavers, func(l leaver) bool {
		if sub.Client != "" {
			return sub.Client == l.client
		}
		ip, _ := netip.ParseAddr(l.ip) // a host name matches no subscriber
		return ip.Unmap() == sub.Addr.Addr().Unmap() && sub.LastSeen() <= l.at.Lease
	})
}

func (svc *service) noteCaller(asked, now int64) {
	if !svc.isDown(now) {
		svc.opened = now
	}
	svc.asked = max(svc.asked, asked)
}

// isDown reports whether the service has callers and no available instance.
func (svc *service) isDown(now int64) bool {
	return svc.downSince != 0 && svc.asked != 0 && now-svc.asked < callerMemory
}

// isIdle reports whether the record of a service is no longer needed.
func (svc *service) isIdle(now int64, crowded bool) bool {
	switch {
	case svc.isDown(now) || len(svc.failed) > 0:
		return false
	case crowded:
		return true
	case svc.downSince != 0:
		return svc.instances == 0 && now-max(svc.downSince, svc.asked) > emptyMemory
	}
	return len(svc.steps) == 0 && now-svc.created > startupTime && now-svc.deleted > lossMemory
}

// isAbandoned reports whether a service has been empty for some rounds, and is neither listed nor
// subscribed to.
func (s *services) isAbandoned(key registry.ServiceKey, svc *service, now int64) bool {
	return !svc.listed && svc.instances == 0 && now-svc.downSince > 2*second && s.registry.CountSubscribers(key) == 0
}

// shortage counts the lost instances of a service that have not been replaced.
type shortage struct {
	// failed counts those that timed out. missing also counts those that disconnected.
	failed, missing int
	healthy         int
	since           int64
}

func (svc *service) shortage() shortage {
	short := shortage{healthy: svc.healthy}
	lost := len(svc.failed)
	closed := 0
	noteLoss := func(at int64) {
		if short.since == 0 || at < short.since {
			short.since = at
		}
	}
	for _, at := range svc.failed {
		noteLoss(at)
	}
	firstFailure := short.since
	firstMissing := short.since
	for _, st := range svc.steps {
		if n := st.deregistered + st.disconnected; n > 0 {
			lost += n
			closed += st.disconnected
			noteLoss(st.at)
		}
		if st.disconnected > 0 && (firstMissing == 0 || st.firstDisconnect < firstMissing) {
			firstMissing = st.firstDisconnect
		}
	}
	for _, st := range svc.steps {
		if st.at >= short.since-surgeTime {
			lost -= st.joined
		}
	}
	short.failed = min(lost, len(svc.failed))
	short.missing = min(lost, len(svc.failed)+closed)
	short.since = firstMissing
	if short.isDegraded() {
		short.since = firstFailure
	}
	return short
}

// isDegraded reports whether half of the instances, and at least two, have timed out.
func (s shortage) isDegraded() bool { return s.failed >= 2 && s.failed >= s.healthy && s.healthy > 0 }

// isShrunk is like isDegraded, and also counts the instances that disconnected.
func (s shortage) isShrunk() bool { return s.missing >= 2 && s.missing >= s.healthy && s.healthy > 0 }

// outage is a service that is down, as members report it to each other.
type outage struct {
	Service registry.ServiceKey `json:"service"`
	Since   int64               `json:"since"`
	Asked   int64               `json:"asked"`
	Last    loss                `json:"last,omitzero"`
}

// outages returns the services that have been reported as down since a time.
func (s *services) outages(now, openedSince int64) (list []outage) {
	for key, svc := range s.byKey {
		if svc.isDown(now) && svc.opened >= openedSince && len(list) < maxReportedOutages {
			list = append(list, outage{Service: key, Since: svc.downSince, Asked: svc.asked, Last: svc.last})
		}
	}
	return list
}

// adopt takes over an outage from another member or from before a restart, unless this member knows
// that it is over.
func (s *services) adopt(o *outage, now int64) {
	if known := s.byKey[o.Service]; known != nil && known.deleted >= o.Since {
		return
	}
	svc := s.follow(o.Service)
	if svc == nil {
		return
	}
	svc.used = true
	svc.count(s.registry.Service(o.Service), now)
	if svc.downSince == 0 || svc.last.At != 0 && svc.downSince > max(o.Since, o.Asked)+2*second {
		return // it has been available since the other member judged it
	}
	if svc.last.At == 0 {
		svc.last = o.Last
		svc.downSince = min(svc.downSince, o.Since)
	}
	svc.noteCaller(o.Asked, now)
}

// subscribedUnknown returns the services of [services.unknown] that have subscribers on this member.
func (s *services) subscribedUnknown(now int64) (list []registry.ServiceKey) {
	for key, confirmed := range s.unknown {
		if now-confirmed < 2*second && s.registry.CountSubscribers(key) > 0 {
			list = append(list, key)
		}
	}
	return list
}
