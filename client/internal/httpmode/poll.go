package httpmode

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// The schedule of polls. Source: UpdateTask of Nacos clients. It begins after 1 s and then
// follows the cacheMillis of the answers. After failures the pause doubles from 1 s up to
// 60 s.
const (
	firstPoll    = time.Second
	failedPoll   = time.Second
	slowestPoll  = time.Minute
	maxPollFails = 6
	// defaultInterval is the interval if the server names none.
	defaultInterval = 5 * time.Second
	// renewal is the longest interval that keeps the subscription to pushes alive.
	renewal = 10 * time.Second
	// soonest is the minimum time between two polls of a service.
	soonest = time.Second
)

// subscription is a subscribed service.
type subscription struct {
	transport *Transport
	service   wire.Service
	job       *schedule.Job

	mu      sync.Mutex
	fails   int
	polled  time.Time
	pushed  bool       // a push arrived since the last poll
	from    netip.Addr // the server that answered the last poll; invalid if unknown
	stopped bool
}

// Subscribe returns the state of a service and starts to poll it.
func (t *Transport) Subscribe(ctx context.Context, s wire.Service) (wire.List, error) {
	d, err := t.connected()
	if err != nil {
		return wire.List{}, err
	}
	list, from, err := t.query(ctx, d, s, t.target(ctx, d))
	if err != nil {
		return wire.List{}, err
	}
	t.mu.Lock()
	sub := t.subscriptions[s]
	if sub == nil {
		sub = &subscription{transport: t, service: s}
		sub.job = t.queue.Job(schedule.Normal, sub.run)
		t.subscriptions[s] = sub
	}
	t.mu.Unlock()
	sub.mu.Lock()
	sub.polled = time.Now()
	sub.from = from
	sub.pushed = false
	sub.mu.Unlock()
	sub.job.Within(firstPoll)
	return list, nil
}

// Unsubscribe ends the polls. The subscription on the server expires.
func (t *Transport) Unsubscribe(_ context.Context, s wire.Service) error {
	t.mu.Lock()
	sub := t.subscriptions[s]
	delete(t.subscriptions, s)
	t.mu.Unlock()
	if sub != nil {
		sub.job.Stop()
		sub.mu.Lock()
		sub.stopped = true
		sub.mu.Unlock()
	}
	return nil
}

// target returns the address for pushes.
func (t *Transport) target(ctx context.Context, d lister) udpTarget {
	t.mu.Lock()
	udp := t.udp
	t.mu.Unlock()
	if udp == nil || !d.pushes() {
		return udpTarget{ip: t.cfg.LocalIP}
	}
	return udpTarget{ip: t.address(ctx), port: udp.port()}
}

// cachedIP is the local address of the route to a server.
type cachedIP struct {
	server servers.Server
	ip     string
	found  time.Time
}

// localIPAge is how long the local address is cached. It changes when the machine moves to
// another network.
const localIPAge = 30 * time.Second

// address returns the local address, or an empty text if no server can be reached.
func (t *Transport) address(ctx context.Context) string {
	round := t.caller.order()
	if t.cfg.LocalIP != "" || len(round) == 0 {
		return t.cfg.LocalIP
	}
	h := t.localIP.Load()
	if h == nil || h.server != round[0] || time.Since(h.found) > localIPAge {
		ip, err := servers.LocalIP(ctx, round[0])
		if err != nil {
			return ""
		}
		h = &cachedIP{round[0], ip, time.Now()}
		t.localIP.Store(h)
	}
	return h.ip
}

// run polls the service once. If a push arrived meanwhile, the answer is ignored: it may come
// from another server that does not know the change yet. The poll has then only renewed the
// subscription.
func (s *subscription) run(ctx context.Context) time.Duration {
	s.mu.Lock()
	s.pushed = false
	s.polled = time.Now()
	s.mu.Unlock()
	d, err := s.transport.connected()
	if err != nil {
		return schedule.Idle // woken when the client connects
	}
	var list wire.List
	var from netip.Addr
	list, from, err = s.transport.query(ctx, d, s.service, s.transport.target(ctx, d))
	if ctx.Err() != nil {
		return schedule.Idle
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return schedule.Idle
	}
	if err != nil {
		s.fails = min(s.fails+1, maxPollFails)
		return servers.Backoff{Min: 2 * failedPoll, Max: slowestPoll}.Ceiling(s.fails)
	}
	s.fails = 0
	moved := s.from != from
	s.from = from
	if !s.pushed || moved {
		s.transport.deliver(list)
	}
	return spread(pollInterval(list.Raw, d.pushes()))
}

// spread shortens an interval by up to a tenth, so that polls that started together drift
// apart.
func spread(d time.Duration) time.Duration { return d - rand.N(d/10+1) }

// deliver passes a list to the engine.
func (t *Transport) deliver(list wire.List) {
	t.mu.Lock()
	events := t.events
	t.mu.Unlock()
	if events != nil {
		events.Pushed(list)
	}
}

// pollInterval returns the poll interval that the server asks for.
func pollInterval(raw []byte, pushes bool) time.Duration {
	var info grpcv2.ServiceInfo
	if grpcv2.ReadServiceInfo(raw, &info, nil) != nil || info.CacheMillis <= 0 {
		return defaultInterval
	}
	d := time.Duration(min(info.CacheMillis, slowestPoll.Milliseconds())) * time.Millisecond
	if pushes {
		d = min(d, renewal)
	}
	return max(d, soonest)
}

// comesFromServer reports whether a push comes from the server that is polled. The times in the
// lists of two servers cannot be compared.
func (s *subscription) comesFromServer(ip netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.from.IsValid() || s.from == ip.Unmap()
}

// pollSoon polls the service early, because it may have changed.
func (s *subscription) pollSoon() {
	s.mu.Lock()
	wait := max(soonest-time.Since(s.polled), 0)
	s.mu.Unlock()
	s.job.Within(wait)
}
