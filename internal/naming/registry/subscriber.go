package registry

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Protocol is the protocol of a client or a push.
type Protocol string

// The ways to reach a subscriber.
const (
	ProtocolUDP  Protocol = "udp"
	ProtocolGRPC Protocol = "grpc"
)

// SubscriberKey identifies a subscription within its service. One client may have
// several, with different clusters.
type SubscriberKey struct {
	Client   ClientID       // the connection; empty for UDP
	Addr     netip.AddrPort // where UDP packets go, or the connection's peer
	Agent    string         // the client as it names itself
	Clusters string         // as in the request: clients use it as a key of their cache
}

// Subscriber is a subscription of a client to one service, which need not exist. It is
// immutable, except for the time of its last renewal, its [Permit], its [Receipt] and SenderState.
type Subscriber struct {
	SubscriberKey
	Service  ServiceKey
	Protocol Protocol
	App      string
	// Form is the form of the lists that the subscriber reads, if its protocol has
	// several; empty for the usual one.
	Form string
	// Refused says why the server never pushes to this subscriber; empty for all others.
	// The only reason is [OtherAddress].
	Refused string
	// Since is when the subscription began.
	Since command.Instant
	// SenderState belongs to the front-end that pushes to the subscriber. It saves look-ups for each push.
	SenderState atomic.Value
	// lastSeen is lease-clock time in nanoseconds.
	lastSeen atomic.Int64
	permit   atomic.Pointer[Permit]

	mu           sync.Mutex // guards the remaining fields; no other lock is taken while it is held
	acknowledged acknowledgement
	failure      *pushFailure // nil for almost all
}

// LastSeen returns when the subscription was last renewed, on the lease clock.
func (s *Subscriber) LastSeen() time.Duration { return time.Duration(s.lastSeen.Load()) }

// Renew renews the subscription.
func (s *Subscriber) Renew(at command.Instant) { s.lastSeen.Store(int64(at.Lease)) }

// Permit stands for the credentials with which a subscription was last renewed.
type Permit interface {
	// Allows reports whether they may read a service now. It must not block.
	Allows(ServiceKey) bool
}

// Permit returns the permit of the subscription, or nil if it has none.
func (s *Subscriber) Permit() Permit {
	if p := s.permit.Load(); p != nil {
		return *p
	}
	return nil
}

// SetPermit replaces the permit of the subscription.
func (s *Subscriber) SetPermit(p Permit) { s.permit.Store(&p) }

// Revoked reports whether the subscription has a permit that no longer allows it.
func (s *Subscriber) Revoked() bool {
	p := s.Permit()
	return p != nil && !p.Allows(s.Service)
}

// Subscribe is a local command: it adds or renews a subscription.
type Subscribe struct {
	Meta
	Subscriber *Subscriber
}

func (c *Subscribe) apply(s *Store) (Result, error) {
	sub := c.Subscriber
	sh := s.shard(sub.Service)
	sh.mu.RLock()
	known := sh.subs[sub.Service].find(&sub.SubscriberKey)
	if known != nil {
		known.Renew(c.At)
	}
	sh.mu.RUnlock()
	if known != nil && known.Refused == sub.Refused && known.Form == sub.Form {
		return Result{}, nil
	}
	return Result{}, s.subscribe(sh, c)
}

func (s *Store) subscribe(sh *shard, c *Subscribe) error {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	kept := &Subscriber{
		Protocol: c.Subscriber.Protocol, Form: c.Subscriber.Form, Refused: c.Subscriber.Refused, Since: c.At,
	}
	kept.Service = sh.keyForSubscriber(c.Subscriber.Service)
	kept.SubscriberKey = c.Subscriber.SubscriberKey
	kept.Agent = sh.interner.intern(c.Subscriber.Agent)
	kept.Clusters = sh.interner.intern(c.Subscriber.Clusters)
	kept.App = sh.interner.intern(c.Subscriber.App)
	kept.Renew(c.At)
	subs := sh.subs[kept.Service]
	old := subs.find(&kept.SubscriberKey)
	if kept.Client != "" && !s.clients.watch(kept, old) {
		return clientClosed(kept.Client)
	}
	if old == nil {
		s.counts.subscribers.Add(1)
	} else if old.Protocol == ProtocolUDP {
		sh.udpSubs--
	}
	if kept.Protocol == ProtocolUDP {
		sh.udpSubs++
	}
	sh.subs[kept.Service] = subs.with(kept)
	detail := kept.describe()
	s.emit(sh, Event{Kind: Subscribed, At: c.At, Cause: c.Cause, Service: kept.Service, Detail: detail.Text, DetailCode: detail.Code, Subscription: kept})
	return nil
}

// keyForSubscriber returns a copy of key that may be kept. The subscribers of a service share its
// memory. The caller holds sh.mu.
func (sh *shard) keyForSubscriber(key ServiceKey) ServiceKey {
	if others := sh.subs[key]; len(others) > 0 {
		return others[0].Service
	}
	kept, _ := key.clone(sh.interner.intern(key.Namespace))
	return kept
}

// Unsubscribe is a local command: it ends a subscription, if there is one.
type Unsubscribe struct {
	Meta
	Service    ServiceKey
	Subscriber SubscriberKey
}

func (c *Unsubscribe) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	subs := sh.subs[c.Service]
	if i, ok := subs.index(&c.Subscriber); ok {
		sub := subs[i]
		sh.keepSubscribers(sub.Service, slices.Delete(subs, i, i+1))
		s.unsubscribed(sh, sub, c.Meta)
	}
	return Result{}, nil
}

// keepSubscribers stores the subscribers that a service has left.
func (sh *shard) keepSubscribers(key ServiceKey, subs subscriptions) {
	if len(subs) == 0 {
		sh.subs = remove(sh.subs, key, &sh.mostSubs)
	} else {
		sh.subs[key] = subs
	}
}

// unsubscribed completes the removal of a subscriber from its service.
func (s *Store) unsubscribed(sh *shard, sub *Subscriber, m Meta) {
	s.counts.subscribers.Add(-1)
	if sub.Protocol == ProtocolUDP {
		sh.udpSubs--
	}
	if sub.Client != "" {
		s.clients.unwatch(sub)
	}
	detail := sub.describe()
	s.emit(sh, Event{Kind: Unsubscribed, At: m.At, Cause: m.Cause, Service: sub.Service, Detail: detail.Text, DetailCode: detail.Code})
}

// unsubscribeClient ends all subscriptions of a connection, in the order of their services.
func (s *Store) unsubscribeClient(c *client, m Meta) {
	for _, sub := range c.subscriptions() {
		_, _ = s.Apply(&Unsubscribe{Meta: m, Service: sub.Service, Subscriber: sub.SubscriberKey}) // never fails
	}
}

// subscriptions returns the subscriptions of a connection, sorted by service.
func (c *client) subscriptions() []*Subscriber {
	c.mu.Lock()
	subs := slices.Clone(c.subs)
	c.mu.Unlock()
	SortSubscribers(subs)
	return subs
}

// ClientSubscriptions returns the subscriptions of an open connection, sorted by service.
func (s *Store) ClientSubscriptions(id ClientID) []*Subscriber {
	if c := s.clients.get(id); c != nil {
		return c.subscriptions()
	}
	return nil
}

// ExpireSubscribers ends the UDP subscriptions that were not renewed for ttl. It scans
// all subscribers of the shards that have such subscriptions; call it every few seconds.
func (s *Store) ExpireSubscribers(at command.Instant, ttl time.Duration) {
	m := Meta{At: at, Cause: command.Cause{Kind: command.CauseExpiry}.Because(
		phrase.New("not-renewed", "not renewed for %{duration}s", "已 {duration} 未续期", ttl))}
	expired := func(sub *Subscriber) bool {
		return sub.Protocol == ProtocolUDP && at.Lease-sub.LastSeen() > ttl
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for key := range sh.subs {
			if sh.udpSubs == 0 {
				break
			}
			s.unsubscribeAll(sh, key, m, expired)
		}
		sh.mu.Unlock()
	}
}

// unsubscribeAll ends the subscriptions of a service that match, in one pass.
func (s *Store) unsubscribeAll(sh *shard, key ServiceKey, m Meta, match func(*Subscriber) bool) {
	var ended []*Subscriber
	left := slices.DeleteFunc(sh.subs[key], func(sub *Subscriber) bool {
		ends := match(sub)
		if ends {
			ended = append(ended, sub)
		}
		return ends
	})
	sh.keepSubscribers(key, left)
	for _, sub := range ended {
		s.unsubscribed(sh, sub, m)
	}
}

// Subscribers returns the subscribers of a service, in a stable order.
func (s *Store) Subscribers(key ServiceKey) []*Subscriber {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return sh.subs[key].rotated(0)
}

// Audience returns the subscribers of a service in a changing order, so that no subscriber is
// always the last to be pushed to.
func (s *Store) Audience(key ServiceKey) []*Subscriber {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return sh.subs[key].rotated(sh.audiences.Add(1))
}

// CountSubscribers returns how many subscribers a service has.
func (s *Store) CountSubscribers(key ServiceKey) int {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return len(sh.subs[key])
}

// HasSubscribers reports whether a service has subscribers.
func (s *Store) HasSubscribers(key ServiceKey) bool {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return len(sh.subs[key]) > 0
}

// SubscribedServices returns the services with subscribers that match, sorted.
func (s *Store) SubscribedServices(match func(ServiceKey) bool) []ServiceKey {
	var keys []ServiceKey
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.RLock()
		for key := range sh.subs {
			if match(key) {
				keys = append(keys, key)
			}
		}
		sh.mu.RUnlock()
	}
	slices.SortFunc(keys, ServiceKey.compare)
	return keys
}

// FindSubscribers returns the subscribers of all services that match, in the order of [SortSubscribers].
func (s *Store) FindSubscribers(match func(ServiceKey) bool) []*Subscriber {
	var lists [][]*Subscriber
	for _, key := range s.SubscribedServices(match) {
		lists = append(lists, s.Subscribers(key))
	}
	return slices.Concat(lists...)
}

// UDPSubscribers returns the subscribers that get UDP packets, in the order of [SortSubscribers]. It skips the
// shards that have none.
func (s *Store) UDPSubscribers() []*Subscriber {
	candidates := s.FindSubscribers(func(key ServiceKey) bool { return s.shard(key).udpSubs > 0 }) // runs under that shard's lock
	return slices.DeleteFunc(candidates, func(sub *Subscriber) bool { return sub.Protocol != ProtocolUDP })
}

// Subscriber returns a subscription, nil when there is none.
func (s *Store) Subscriber(service ServiceKey, key SubscriberKey) *Subscriber {
	sh := s.shard(service)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	return sh.subs[service].find(&key)
}

// SortSubscribers sorts subscribers by service, address and the rest of their key.
func SortSubscribers(list []*Subscriber) {
	slices.SortFunc(list, func(a, b *Subscriber) int {
		if a.Service != b.Service {
			return a.Service.compare(b.Service)
		}
		return a.compare(&b.SubscriberKey)
	})
}

func (s *Subscriber) describe() phrase.Phrase {
	text := string(s.Protocol) + " " + s.Addr.String()
	if s.Agent != "" {
		text += " " + s.Agent
	}
	if s.Clusters != "" {
		text += " clusters " + s.Clusters
	}
	if s.Refused == "" {
		return phrase.Plain(text) // it has only the request's parameters
	}
	why := OtherAddress()
	if s.Refused != why.Text {
		why = phrase.Plain(s.Refused)
	}
	return phrase.New("not-pushed-to", "%{subscriber}s (not pushed to: %{cause}v)", "{subscriber}（不推送：{cause}）", text, why)
}

// OtherAddress returns why a subscriber with another address than its requests gets no packets.
func OtherAddress() phrase.Phrase {
	return phrase.New("push-other-address", "the push address differs from the client's source address, and is not in push.udp-allow",
		"推送地址与请求来源不一致，且不在 push.udp-allow 中")
}
