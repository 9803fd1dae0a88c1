package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
)

// simSubscriber is a program that listens to all services of [listWorkload] over gRPC, and changes its member now and then.
type simSubscriber struct {
	*listWorkload
	name   string
	client simSDK
	moveAt time.Time

	// mu guards these.
	caches       map[*listedService]*sdkCache
	subscribedOn *simConn // nil until it has all subscriptions on its connection
	connected    since    // subscribedOn carries messages
}

// sdkCache is what an SDK keeps of one service, and what it has told its listener. Both SDKs are set to accept
// empty lists.
type sdkCache struct {
	stored      []simEntry
	lastRefTime int64
	told        []simEntry // the list of the last event
	toldAt      time.Time
	lastEntries map[int32]javaEntry // by port
}

// javaEntry is what the Java SDK compares.
type javaEntry struct {
	simEntry
	instanceID string
}

// takeJava follows the Java SDK. It stores every list, but tells its listener nothing about an older one. It
// compares a list with the stored one, and only by the last entry of each address.
func (c *sdkCache) takeJava(list []simEntry, instanceIDs []string, lastRefTime int64) (tells bool) {
	last := map[int32]javaEntry{}
	for n, e := range list {
		last[e.port] = javaEntry{e, instanceIDs[n]}
	}
	tells = c.toldAt.IsZero() || lastRefTime >= c.lastRefTime && !maps.Equal(c.lastEntries, last)
	c.lastEntries = last
	c.lastRefTime = lastRefTime
	return tells
}

// takeGo follows the Go SDK. It drops a list that is not newer than the stored one.
func (c *sdkCache) takeGo(list []simEntry, lastRefTime int64) (tells bool) {
	if !c.toldAt.IsZero() && lastRefTime <= c.lastRefTime {
		return false
	}
	tells = c.toldAt.IsZero() || !slices.Equal(c.stored, list)
	c.stored = list
	c.lastRefTime = lastRefTime
	return tells
}

// instanceIDs returns the IDs in the JSON object of a list.
func instanceIDs(object []byte) (ids []string) {
	const key = `"instanceId":"`
	for _, rest := range strings.Split(string(object), key)[1:] {
		id, _, _ := strings.Cut(rest, `"`)
		ids = append(ids, id)
	}
	return ids
}

func newSimSubscriber(l *listWorkload, number int, sdk string, random *rand.Rand) *simSubscriber {
	machines := len(l.world.machines)
	s := &simSubscriber{listWorkload: l, name: fmt.Sprintf("listener %d (%s)", number, sdk), caches: map[*listedService]*sdkCache{}}
	origin := simOrigin{world: l.world, machine: random.IntN(machines+1) + outside, ip: netip.AddrFrom4([4]byte{10, 4, 0, byte(1 + number)}), sdk: sdk}
	s.client = simSDK{simOrigin: origin, random: random, next: number % machines, redo: s.subscribe, notef: s.noteConnection}
	s.client.onPush = func(service string, list []byte) { s.take(l.byName[service], list, false) }
	for _, service := range l.services {
		s.caches[service] = &sdkCache{}
	}
	return s
}

// noteConnection is called whenever the connection changes.
func (s *simSubscriber) noteConnection(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subscribedOn = nil
	s.connected.set(false)
	for _, service := range s.services {
		service.note(historyLine{listener: s, actor: "  the listener", format: format, args: args})
	}
}

func (s *simSubscriber) step() (pause time.Duration) {
	if s.world.busy.Load() && !time.Now().Before(s.moveAt) {
		s.client.changeMember()
		s.moveAt = time.Now().Add(between(s.client.random, 10*time.Second, time.Minute))
	}
	s.client.keep(time.Second)
	return 0
}

func (s *simSubscriber) subscribe() {
	for _, service := range s.services {
		name := &grpcv2.ServiceName{Namespace: service.key.Namespace, Group: service.key.Group, Name: service.key.Name}
		answer, ok := s.client.ask(grpcv2.SubscribeService, grpcv2.AppendSubscribeRequest(nil, name, true))
		if !ok {
			return
		}
		s.take(service, answer.Info, true)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subscribedOn = s.client.conn
}

// take hands the JSON object of a list to the SDK. It is the answer to a subscription, or else a push.
func (s *simSubscriber) take(service *listedService, object []byte, isAnswer bool) {
	var info grpcv2.ServiceInfo
	var list []simEntry
	err := grpcv2.ReadServiceInfo(object, &info, func(h *grpcv2.Host) {
		e := simEntry{port: h.Port, unhealthy: !h.Healthy}
		grpcv2.EachMetadata(h.Metadata, func(key, value string) bool {
			e.setMetadata(key, value)
			return true
		})
		list = append(list, e)
	})
	if err != nil || service == nil || !info.HasHosts {
		s.world.t.Errorf("%s BROKEN: %s cannot use the list %q: %v", simTime(), s.name, object, err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	cache := s.caches[service]
	step := info.LastRefTime - cache.lastRefTime
	var tells bool
	if s.client.sdk == simJava {
		tells = cache.takeJava(list, instanceIDs(object), info.LastRefTime)
	} else {
		tells = cache.takeGo(list, info.LastRefTime)
	}
	if tells {
		cache.told = list
		cache.toldAt = time.Now()
	}
	service.note(historyLine{
		listener: s, actor: "  the listener", format: "gets %v, lastRefTime %+d; pushed: %v, event: %v",
		args: []any{list, step, !isAnswer, tells},
	})
}
