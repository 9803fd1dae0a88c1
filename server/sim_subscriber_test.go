package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/test/listtest"
)

// simSubscriber is a program that listens to all services of [listWorkload] over gRPC, and changes its member now and then.
type simSubscriber struct {
	*listWorkload
	name   string
	client simSDK
	moveAt time.Time
	caches map[*listedService]*sdkCache

	subscribedOn atomic.Pointer[simConn] // nil until it has all subscriptions on its connection
}

// sdkCache is what an SDK keeps of one service. Both SDKs are set to accept empty lists.
type sdkCache struct {
	stored      []listtest.Entry
	lastRefTime int64
	hasTold     bool                 // the listener has had an event
	lastEntries map[string]javaEntry // by port
}

// javaEntry is what the Java SDK compares.
type javaEntry struct {
	listtest.Entry
	instanceID string
}

// takeJava follows the Java SDK. It stores every list, but tells its listener nothing about an older one. It
// compares a list with the stored one, and only by the last entry of each address.
func (c *sdkCache) takeJava(list []listtest.Entry, instanceIDs []string, lastRefTime int64) (tells bool) {
	last := map[string]javaEntry{}
	for n, e := range list {
		last[e.Address] = javaEntry{e, instanceIDs[n]}
	}
	tells = !c.hasTold || lastRefTime >= c.lastRefTime && !maps.Equal(c.lastEntries, last)
	c.lastEntries = last
	c.lastRefTime = lastRefTime
	return tells
}

// takeGo follows the Go SDK. It drops a list that is not newer than the stored one.
func (c *sdkCache) takeGo(list []listtest.Entry, lastRefTime int64) (tells bool) {
	if c.hasTold && lastRefTime <= c.lastRefTime {
		return false
	}
	tells = !c.hasTold || !slices.Equal(c.stored, list)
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
	l.record.Add(listtest.Subscription{Listener: s.name})
	return s
}

// noteConnection is called whenever the connection changes.
func (s *simSubscriber) noteConnection(format string, args ...any) {
	s.subscribedOn.Store(nil)
	s.record.Add(listtest.Subscription{Listener: s.name}, listtest.Note{Observer: s.name, Text: "  the listener " + fmt.Sprintf(format, args...)})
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
		answer, ok := s.client.ask(grpcv2.SubscribeService, grpcv2.AppendSubscribeRequest(nil, service.wireName(), true))
		if !ok {
			return
		}
		s.take(service, answer.Info, true)
	}
	conn := s.client.conn
	s.subscribedOn.Store(conn)
	s.record.Add(listtest.Subscription{Listener: s.name, Member: conn.run.name(), Conn: conn.number})
}

// take hands the JSON object of a list to the SDK. It is the answer to a subscription, or else a push.
func (s *simSubscriber) take(service *listedService, object []byte, isAnswer bool) {
	var info grpcv2.ServiceInfo
	var list []listtest.Entry
	err := grpcv2.ReadServiceInfo(object, &info, func(h *grpcv2.Host) {
		e := listtest.Entry{Address: fmt.Sprint(h.Port), Unhealthy: !h.Healthy}
		grpcv2.EachMetadata(h.Metadata, func(key, value string) bool {
			setMetadata(&e, key, value)
			return true
		})
		list = append(list, e)
	})
	if err != nil || service == nil || !info.HasHosts {
		s.world.t.Errorf("%s BROKEN: %s cannot use the list %q: %v", simTime(), s.name, object, err)
		return
	}
	cache := s.caches[service]
	step := info.LastRefTime - cache.lastRefTime
	var tells bool
	if s.client.sdk == simJava {
		tells = cache.takeJava(list, instanceIDs(object), info.LastRefTime)
		// The SDK misses a backdated empty list, which has no ID to mark. The manual names that exception.
		tells = tells || isAnswer && len(list) == 0 && s.client.conn.run.components.core.BackdatesLists()
	} else {
		tells = cache.takeGo(list, info.LastRefTime)
	}
	text := fmt.Sprintf("  the listener gets %v, lastRefTime %+d; pushed: %v, event: %v", list, step, !isAnswer, tells)
	s.record.Add(listtest.Note{Service: service.key.Name, Observer: s.name, Text: text})
	if tells {
		cache.hasTold = true
		s.record.Add(listtest.List{Observer: s.name, Service: service.key.Name, Entries: list})
	}
}
