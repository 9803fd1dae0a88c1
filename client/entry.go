package rollcall

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// entry is a watched service. All watches of a service share one subscription.
type entry struct {
	client  *Client
	service wire.Service
	job     *schedule.Job
	changed broadcast // signals that the state became known or that a subscription failed

	// guarded by Client.mu
	subscribed string // the session that has the subscription, or empty
	tried      string // the session of the last attempt
	failures   int
	failure    error     // error of the last attempt
	due        time.Time // when to query the server again

	switched bool // the failover switch has been applied; only run uses it

	mu      sync.Mutex // below Client.mu
	watches []*Watch
	live    *view      // the state as reported by servers
	asking  string     // the session of a request in progress, or empty
	early   *wire.List // the last push of that session that arrived before the answer
	over    *Snapshot  // the failover data while the failover switch is on, else nil
	shown   *Snapshot  // the snapshot that the watches received last; never nil
}

// entry returns the entry of a service and creates it if necessary. The caller holds mu.
func (c *Client) entry(s wire.Service) *entry {
	e := c.entries[s]
	if e == nil {
		e = &entry{client: c, service: s, live: new(view), shown: NewSnapshot(SnapshotInfo{Service: Service(s)})}
		e.job = c.queue.Job(schedule.Normal, e.run)
		c.entries[s] = e
	}
	return e
}

// list returns the watches of the service.
func (e *entry) list() []*Watch {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.watches)
}

// run is the job of the entry. It subscribes, queries the service again from time to time,
// and unsubscribes when there is no watch left.
func (e *entry) run(ctx context.Context) time.Duration {
	c := e.client
	c.mu.Lock()
	l := c.link.Load()
	unwatched := len(e.list()) == 0
	subscribed := l != nil && e.subscribed == l.session.ID
	wait := time.Until(e.due)
	if unwatched && !subscribed {
		delete(c.entries, e.service)
		e.job.Stop()
		c.counts.services.Add(-1)
		if e.subscribed != "" {
			c.counts.subscribed.Add(-1)
		}
		c.changes.send()
	}
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, operation)
	defer cancel()
	if !e.switched {
		e.switched = true
		c.disk.applySwitch(e)
	}
	switch {
	case unwatched && subscribed:
		return e.unsubscribe(ctx, l)
	case unwatched:
		return schedule.Idle
	case l == nil:
		return e.runDisconnected()
	case !subscribed:
		return e.ask(ctx, l, l.transport.Subscribe)
	}
	held := e.endProtection()
	next := schedule.Idle
	switch {
	case l.session.Polls || c.cfg.resync <= 0:
	case wait > 0:
		next = wait
	default:
		next = e.ask(ctx, l, l.transport.Query)
	}
	if held > 0 && (next < 0 || held < next) {
		return held
	}
	return next
}

// firstConnectWait is how long after its start a client waits for the outcome of its first connection
// before watches use the disk cache.
const firstConnectWait = 500 * time.Millisecond

// runDisconnected falls back to the disk cache and returns when to run again. The job is also woken
// when the client connects or fails to.
func (e *entry) runDisconnected() time.Duration {
	c := e.client
	if wait := firstConnectWait - time.Since(c.started); wait > 0 && errors.Is(*c.lastError.Load(), errNotTried) {
		return wait
	}
	e.fallBack()
	return schedule.Idle
}

// unsubscribe ends the subscription. The entry is removed by the next run, or subscribed again
// if a watch was added meanwhile. It stays in Client.entries until then, so that no new entry
// can subscribe before this request. Errors do not matter: later pushes are dropped, and the
// subscription ends with the session.
func (e *entry) unsubscribe(ctx context.Context, l *link) time.Duration {
	c := e.client
	started := time.Now()
	err := l.transport.Unsubscribe(ctx, e.service)
	c.done("unsubscribe", e.service, started, err)
	c.mu.Lock()
	defer c.mu.Unlock()
	e.subscribed = ""
	c.counts.subscribed.Add(-1)
	c.changes.send()
	return 0
}

// ask subscribes or queries, depending on how, and returns when to run again.
func (e *entry) ask(ctx context.Context, l *link, how func(context.Context, wire.Service) (wire.List, error)) time.Duration {
	c := e.client
	after := e.begin(l.session.ID)
	started := time.Now()
	list, err := how(ctx, e.service)
	c.done("watch", e.service, started, err)
	err = e.answered(list, after, err)
	c.mu.Lock()
	e.tried = l.session.ID
	e.failure = err
	if err == nil && e.subscribed != l.session.ID {
		if e.subscribed == "" {
			c.counts.subscribed.Add(1)
		}
		e.subscribed = l.session.ID
	}
	if err != nil {
		e.failures++
	} else {
		e.failures = 0
	}
	next := c.nextResync(l)
	if err != nil {
		next = c.cfg.backoff.Delay(e.failures)
	}
	e.due = time.Now().Add(next)
	c.mu.Unlock()
	e.changed.send()
	c.changes.send()
	switch {
	case err == nil:
		return next
	case wire.Final(err):
		e.fallBack()
		return refusedPause
	default:
		c.logger.Warn("watch", "namespace", e.service.Namespace, "group", e.service.Group, "service", e.service.Name, "err", err)
		e.fallBack()
		return next
	}
}

// nextResync returns when to query a service again. It varies by a fifth, so that watches
// that were started together do not send their queries together.
func (c *Client) nextResync(l *link) time.Duration {
	if l.session.Polls || c.cfg.resync <= 0 {
		return schedule.Idle
	}
	return c.cfg.resync*4/5 + rand.N(c.cfg.resync*2/5+1)
}

// begin records that a request is in progress and returns how many lists have been applied
// so far.
func (e *entry) begin(session string) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.asking = session
	e.early = nil
	return e.live.applied
}

// answered applies the answer to a request, and then a push of the same session that arrived
// before it.
func (e *entry) answered(list wire.List, after uint64, err error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	early := e.early
	e.asking = ""
	e.early = nil
	if err != nil {
		return err
	}
	if err := e.apply(&list, request{own: true, after: after}); err != nil {
		return err
	}
	if early != nil {
		_ = e.apply(early, request{}) // apply counts errors
	}
	return nil
}

// pushed receives a list that a server pushed or that a transport polled.
func (c *Client) pushed(list wire.List) {
	c.mu.Lock()
	e := c.entries[list.Service]
	c.mu.Unlock()
	if e == nil {
		c.cfg.metrics.Dropped("push_unwatched")
		return
	}
	e.mu.Lock()
	if e.asking == list.Session && e.live.session != list.Session {
		e.early = &list
	} else {
		_ = e.apply(&list, request{}) // apply counts errors
	}
	e.mu.Unlock()
	e.changed.send()
}

var errNoHosts = errors.New(`the list of instances has no field "hosts"`)

// apply applies a list unless it is outdated; see view.take. The caller holds mu.
func (e *entry) apply(list *wire.List, asked request) error {
	c := e.client
	received := time.Now()
	protection := c.cfg.emptyProtection
	lostLinks := c.lostLinks.Load()
	if e.live.lostLinks != lostLinks {
		protection = c.cfg.restartProtection
	}
	next, verdict, err := e.live.take(list, asked, protection)
	if err != nil {
		c.cfg.metrics.Dropped("list_malformed")
		return &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
	}
	switch verdict {
	case stale:
		c.cfg.metrics.Dropped("push_stale")
		return nil
	case otherSession:
		c.cfg.metrics.Dropped("push_foreign")
		return nil
	case taken:
	}
	next.lostLinks = lostLinks
	e.live = next
	if next.held {
		e.job.Within(time.Until(next.heldUntil))
	} else {
		c.disk.store(e.service, list.Raw)
	}
	if e.show() {
		c.cfg.metrics.Published(Service(e.service), len(next.instances), time.Since(received))
	}
	return nil
}

// endProtection publishes an empty list that was held back once its time is over. Otherwise
// it returns the remaining time, or 0 if nothing is held back.
func (e *entry) endProtection() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.live.held {
		return 0
	}
	if left := time.Until(e.live.heldUntil); left > 0 {
		return left
	}
	next := *e.live
	next.held = false
	next.listed = listed{}
	next.protected = false
	e.live = &next
	e.client.disk.store(e.service, next.empty)
	e.show()
	return 0
}

// fallBack publishes the state from the disk cache if no server has sent one yet.
func (e *entry) fallBack() {
	if list, at, ok := e.client.disk.load(e.service); ok {
		e.mu.Lock()
		if !e.live.known {
			if next, err := e.live.fromDisk(list, at); err == nil {
				e.live = next
				e.show()
			}
		}
		e.mu.Unlock()
	}
	e.changed.send()
}

// override replaces the live state by a snapshot from the failover directory; nil returns
// to the live state.
func (e *entry) override(s *Snapshot) {
	e.mu.Lock()
	e.over = s
	e.show()
	e.mu.Unlock()
	e.changed.send()
}

// show publishes the current state to the watches and reports whether it differs from the last
// one. The caller holds e.mu.
func (e *entry) show() bool {
	info := SnapshotInfo{
		Service: Service(e.service), Revision: e.shown.info.Revision + 1, Time: e.live.at,
		Source: e.live.source(), Protected: e.live.protected, HeldEmpty: e.live.held,
	}
	instances := e.live.instances
	if e.over != nil {
		instances = e.over.instances
		info.Source = FromFailover
		info.Time = e.over.info.Time
		info.Protected = false
		info.HeldEmpty = false
	}
	if e.shown.like(info, instances) {
		return false
	}
	e.shown = &Snapshot{info, instances}
	for _, w := range e.watches {
		w.offer(e.shown)
	}
	return true
}

// like reports whether a snapshot with this content would look the same to users. Equal
// instances are represented by the same pointer.
func (s *Snapshot) like(info SnapshotInfo, instances []*Instance) bool {
	return s.info.Source == info.Source && s.info.Protected == info.Protected && s.info.HeldEmpty == info.HeldEmpty &&
		slices.Equal(s.instances, instances)
}
