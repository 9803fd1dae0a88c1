package push

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// maxWorkers limits how many services are pushed at the same time. Several workers
	// keep a large service from delaying the others.
	maxWorkers = 4
	// drainLimit limits the time for the last pushes when the server stops.
	drainLimit = 2 * time.Second
)

// Run pushes until ctx ends. Then it pushes the pending changes at once, for at most
// two seconds, and returns nil. While the switch pushEnabled is off, changes are kept
// and not pushed. Subscribers of a protocol without a route get no pushes. Run may be called once.
func (p *Pusher) Run(ctx context.Context, routes ...Route) error {
	p.mu.Lock()
	p.routes = routes
	p.timer = time.AfterFunc(0, p.signal)
	p.mu.Unlock()

	var workers sync.WaitGroup
	for range min(maxWorkers, runtime.GOMAXPROCS(0)) {
		workers.Go(func() { p.work(ctx) })
	}
	workers.Wait()

	p.mu.Lock()
	p.timer.Stop()
	p.timer = nil
	p.mu.Unlock()
	p.drain()
	return nil
}

// work pushes one service after the other until ctx ends.
func (p *Pusher) work(ctx context.Context) {
	for ctx.Err() == nil {
		if s := p.next(); s != nil {
			p.push(s)
			continue
		}
		select {
		case <-ctx.Done():
		case <-p.wake:
		}
	}
}

// next removes the first service from the queue. It returns nil if there is none.
func (p *Pusher) next() *service {
	if !p.store.Switches().PushEnabled {
		return nil
	}
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for a := p.wakeups.due(now); a != nil; a = p.wakeups.due(now) {
		p.wakeupDue(a)
		p.enqueue(a.service)
	}
	p.arm()
	if len(p.queue) == 0 {
		return nil
	}
	s := p.queue[0]
	p.queue[0] = nil
	p.queue = p.queue[1:]
	if len(p.queue) > 0 {
		p.signal()
	}
	return s
}

// push pushes the pending changes of a service.
func (p *Pusher) push(s *service) {
	// A command may emit several events while it holds the service's lock, and the first one
	// has started this push. HasSubscribers takes the same lock, so afterwards all of them
	// have been recorded.
	p.store.HasSubscribers(s.key)

	p.holdForProviders(s)
	j := p.begin(s)
	subs := p.subscribers(&j)
	var cost time.Duration
	if len(subs) > 0 {
		cost = p.send(&j, subs)
	}
	p.startWindow(&j, cost)
}

// begin returns the pending pushes of s as a job; see [service.begin].
func (p *Pusher) begin(s *service) job {
	p.mu.Lock()
	defer p.mu.Unlock()
	j := s.begin(time.Now())
	if j.toAll {
		p.pending--
	}
	return j
}

// send reads the state of a service and passes it to the senders. It returns how long that
// takes, their backlog included.
func (p *Pusher) send(j *job, subs []*registry.Subscriber) (cost time.Duration) {
	start := time.Now()
	key := j.service.key
	view := p.store.View(key)
	if j.toAll {
		waited := p.clock.Now().Lease - j.firstChange.Lease
		p.observer.Pushed(j.changes, waited, view == nil || len(view.Instances) == 0)
	}
	var backlog time.Duration
	for _, r := range p.routes {
		// As in Nacos 1.x, changes of settings alone are not pushed over UDP (recorded:
		// packets_by_cause). UDP clients get them with their next poll, but gRPC clients never poll.
		if j.onlySettings && r.Protocol == registry.ProtocolUDP {
			continue
		}
		if selected := ofProtocol(subs, r.Protocol); len(selected) > 0 {
			backlog = max(backlog, r.Sender.Push(view, key, selected, j.firstChange, j.removal))
		}
	}
	return time.Since(start) + backlog
}

// subscribers returns the subscribers to push to. It must be called after [service.begin]:
// later subscribers see the change in the answer to their first look-up.
func (p *Pusher) subscribers(j *job) []*registry.Subscriber {
	key := j.service.key
	if j.toAll {
		return p.store.Audience(key)
	}
	var subs []*registry.Subscriber
	for _, t := range j.targets {
		if sub := p.store.Subscriber(key, t.key); sub != nil {
			subs = append(subs, sub)
		}
	}
	return subs
}

// ofProtocol returns the subscribers of a protocol to whom pushes may be sent. It copies the
// list only if some are left out.
func ofProtocol(subs []*registry.Subscriber, protocol registry.Protocol) []*registry.Subscriber {
	wanted := func(s *registry.Subscriber) bool { return s.Protocol == protocol && s.Refused == "" }
	n := 0
	for n < len(subs) && wanted(subs[n]) {
		n++
	}
	if n == len(subs) {
		return subs
	}
	selected := append([]*registry.Subscriber(nil), subs[:n]...)
	for _, s := range subs[n:] {
		if wanted(s) {
			selected = append(selected, s)
		}
	}
	return selected
}

// startWindow ends a job. If it was a push to all subscribers, it starts the merge window of
// the service.
func (p *Pusher) startWindow(j *job, cost time.Duration) {
	s := j.service
	unwatched := (j.toAll || j.unsubscribed) && !p.store.HasSubscribers(s.key)
	p.mu.Lock()
	defer p.mu.Unlock()
	s.busy = false
	if j.toAll {
		s.windowLength = p.cfg.nextWindow(s.windowLength, j.commands, j.queueDelay+cost)
		s.window = &wakeup{at: time.Now().Add(s.windowLength), service: s}
		p.setWakeup(s.window)
	}
	// A subscription that began since HasSubscribers was called may have been missed.
	if unwatched && s.subscriptions == j.subscriptions {
		s.watched = false
		p.drop(s)
	}
	p.enqueue(s)
}

// drop discards the changes of a service without subscribers. The caller holds p.mu.
func (p *Pusher) drop(s *service) {
	if n, _, _ := s.takeChanges(); n > 0 {
		p.pending--
	}
}

// drain pushes all remaining changes without waiting for merge windows. Call it when the workers have
// ended.
func (p *Pusher) drain() {
	if !p.store.Switches().PushEnabled {
		return
	}
	deadline := time.Now().Add(drainLimit)
	remaining := p.abandonWindows()
	for i, s := range remaining {
		if time.Now().After(deadline) {
			p.log.Warn("the server is stopping before all changes were pushed to subscribers", "services", len(remaining)-i)
			return
		}
		p.push(s)
	}
}

// abandonWindows ends all merge windows and returns the services with something to push.
func (p *Pusher) abandonWindows() []*service {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = nil
	var remaining []*service
	for _, s := range p.services {
		s.window = nil
		s.withdrawn = nil
		if s.actionable() {
			s.busy = true
			s.queuedAt = time.Now()
			remaining = append(remaining, s)
		}
	}
	return remaining
}
