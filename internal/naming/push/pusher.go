package push

import (
	"log/slog"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Sender delivers the state of a service to subscribers of one protocol.
type Sender interface {
	// Push sends the state of a service to subscribers of the sender's protocol. view is nil if the
	// service does not exist. changed is the time of the first change in this push; zero if there is
	// none (see [Pusher.Schedule]). removal is set if one of the changes tells subscribers to stop
	// calling an instance.
	//
	// Push must not wait for subscribers: a newer state replaces one that a slow subscriber has not
	// taken yet. The sender may keep view and the subscribers, which are immutable, but not the slice.
	// Calls for the same service never overlap.
	//
	// backlog is how long the sender will be busy. The merge window grows with it.
	Push(view *registry.View, key registry.ServiceKey, subs []*registry.Subscriber, changed command.Instant, removal bool) (backlog time.Duration)
}

// Clock returns the time on the same clock as the time stamps of commands. Now must not block.
type Clock interface {
	Now() command.Instant
}

// Observer receives metrics of pushes. Its methods are called concurrently and must not
// block.
type Observer interface {
	// Pushed is called for each push to all subscribers of a service. changes is the number of merged
	// changes, waited is the age of the first one, and empty is set if the service has no instances.
	Pushed(changes int, waited time.Duration, empty bool)
}

// Pusher merges changes and pushes them to subscribers. Create it with [New], pass it to the
// store as its [registry.Sink], and call [Pusher.Run].
//
// It tracks which services have subscribers, so a change of any other service costs one map
// look-up. Its memory is bounded by the number of services with subscribers and of
// subscribers with a scheduled push.
type Pusher struct {
	cfg      Config
	store    *registry.Store
	clock    Clock
	observer Observer
	log      *slog.Logger
	routes   []Route // set by Run

	// wake holds a token while there may be something to do. One token is enough, because a
	// worker goes on until the queue is empty.
	wake chan struct{}

	mu       sync.Mutex
	services map[registry.ServiceKey]*service
	peak     int        // largest size of services since the map was created
	pending  int        // services with changes that were not pushed
	queue    []*service // services to push, each at most once
	wakeups  wakeups
	timer    *time.Timer // fires for the earliest wakeup; nil unless Run runs
	armed    time.Time   // when timer fires; zero if it is stopped

	scheduled map[recipient]*wakeup // the pushes of [Pusher.Schedule] that wait for their time
}

// Route names the sender for the subscribers of a protocol.
type Route struct {
	Protocol registry.Protocol
	Sender   Sender
}

// New returns a pusher. Senders need its Schedule method, so they are passed to [Pusher.Run].
func New(cfg Config, store *registry.Store, clock Clock, observer Observer, logger *slog.Logger) *Pusher {
	return &Pusher{
		cfg: cfg, store: store, clock: clock, observer: observer,
		log:      logger.With("component", "push"),
		wake:     make(chan struct{}, 1),
		services: map[registry.ServiceKey]*service{},
	}
}

// Emit implements [registry.Sink].
func (p *Pusher) Emit(e *registry.Event) {
	switch {
	case e.ChangesView():
		p.addChange(e)
	case e.Kind == registry.Subscribed:
		p.subscribed(e.Service)
	case e.Kind == registry.Unsubscribed:
		p.unsubscribed(e.Service)
	case e.Kind == registry.SwitchSet: // pushes may have been enabled
		p.signal()
	}
}

// addChange records a change of a service that has subscribers. Later subscribers see the
// change in the answer to their first look-up.
func (p *Pusher) addChange(e *registry.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.services[e.Service]
	if s == nil || !s.watched {
		return
	}
	s.addChange(e)
	if s.changes == 1 {
		p.pending++
	}
	p.enqueue(s)
}

// subscribed records a new subscription to a service.
func (p *Pusher) subscribed(key registry.ServiceKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.service(key)
	s.watched = true
	s.subscriptions++
}

// unsubscribed has a worker check whether the service still has subscribers.
func (p *Pusher) unsubscribed(key registry.ServiceKey) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.services[key]; s != nil {
		s.unsubscribed = true
		p.enqueue(s)
	}
}

// Schedule pushes the state of a service to one subscriber after a delay. The state is read when the
// delay is over, and nothing is pushed if the subscription has ended by then. Of two scheduled pushes
// to one subscriber, only the earlier stays. changed is passed to the sender; it is zero if no change
// caused the push. Schedule never blocks.
func (p *Pusher) Schedule(sub *registry.Subscriber, delay time.Duration, changed command.Instant) {
	a := &wakeup{at: time.Now().Add(delay), target: sub.SubscriberKey, changed: changed}
	p.mu.Lock()
	defer p.mu.Unlock()
	a.service = p.service(sub.Service)
	to := recipient{a.service, a.target}
	switch old := p.scheduled[to]; {
	case old == nil:
		a.service.scheduled++
	case !a.at.Before(old.at):
		return
	}
	if p.scheduled == nil {
		p.scheduled = map[recipient]*wakeup{}
	}
	p.scheduled[to] = a
	p.setWakeup(a)
}

// Pending returns the number of services that changed and were not pushed yet.
func (p *Pusher) Pending() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pending
}

// Delay returns how long the oldest due push has been waiting for a worker. It is 0 while pushes are switched off.
func (p *Pusher) Delay() time.Duration {
	isEnabled := p.store.Switches().PushEnabled
	p.mu.Lock()
	defer p.mu.Unlock()
	if !isEnabled || len(p.queue) == 0 {
		return 0
	}
	return time.Since(p.queue[0].queuedAt)
}

// signal wakes one worker, or leaves a token for the next.
func (p *Pusher) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// The methods below are called with p.mu held.

func (p *Pusher) service(key registry.ServiceKey) *service {
	s := p.services[key]
	if s == nil {
		s = &service{key: key}
		p.services[key] = s
		p.peak = max(p.peak, len(p.services))
	}
	return s
}

// enqueue queues a service for a worker if there is something to do. If the service has
// neither subscribers nor pending pushes, enqueue deletes its state.
func (p *Pusher) enqueue(s *service) {
	switch {
	case s.busy:
	case s.actionable():
		s.busy = true
		s.queuedAt = time.Now()
		p.queue = append(p.queue, s)
		p.signal()
	case s.unused():
		p.forget(s)
	}
}

// mapKept is the number of services above which the map is replaced once it is empty,
// because the memory of a map never shrinks.
const mapKept = 1024

func (p *Pusher) forget(s *service) {
	if p.services[s.key] != s { // already forgotten; only a wakeup was left
		return
	}
	delete(p.services, s.key)
	if len(p.services) == 0 && p.peak > mapKept {
		p.services = map[registry.ServiceKey]*service{}
		p.peak = 0
	}
}

func (p *Pusher) setWakeup(a *wakeup) {
	p.wakeups.set(a)
	p.arm()
}

// wakeupDue handles a wakeup whose time has come.
func (p *Pusher) wakeupDue(a *wakeup) {
	s := a.service
	to := recipient{s, a.target}
	switch a {
	case s.window:
		s.endWindow()
	case p.scheduled[to]: // otherwise an earlier one has replaced it
		delete(p.scheduled, to)
		if len(p.scheduled) == 0 {
			p.scheduled = nil // an empty map keeps its memory
		}
		s.scheduled--
		s.due = append(s.due, target{a.target, a.changed})
	}
}

// arm sets the timer to the earliest wakeup.
func (p *Pusher) arm() {
	if p.timer == nil {
		return
	}
	var at time.Time
	if len(p.wakeups) > 0 {
		at = p.wakeups[0].at
	}
	if at.Equal(p.armed) {
		return
	}
	p.armed = at
	if at.IsZero() {
		p.timer.Stop()
		return
	}
	p.timer.Reset(time.Until(at))
}
