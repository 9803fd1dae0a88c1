package workload

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/bench/fleet"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/load"
	"github.com/rollcall-registry/rollcall/internal/tools/bench/target"
)

// audience is a group of subscribers to the services of a fleet, distributed evenly.
// They keep their subscriptions until the audience is closed.
type audience struct {
	env     *Env
	fleet   *fleet.Fleet
	changes *changes // nil if pushes are not timed
	// onList, if not nil, is called with every list that a subscriber receives. It must
	// not block.
	onList func(*listener, target.Seen)

	groups      int
	told, acked *load.Series
	list        []*listener
	via         []target.Session // sessions for queries over HTTP
	stop        context.CancelFunc
	renewers    sync.WaitGroup
	wake        chan struct{} // capacity 1; signals that a subscriber received a list
	pushed      atomic.Int64  // number of pushed lists
}

// changes stores when each revision of each service was sent. It is safe for
// concurrent use, if each service is changed by one goroutine.
type changes struct {
	kept     int64 // number of revisions stored for each service
	services []changesOf
	lost     atomic.Int64 // revisions that arrived after their send time had been overwritten
}

// changesOf stores the changes of one service.
type changesOf struct {
	latest atomic.Int64   // latest revision
	sent   []atomic.Int64 // send times, by revision modulo kept; 0 if not sent
}

// The number of revisions of a service that can be on their way to a subscriber and
// still be timed: 64 Ki for one service, which is more than a run sends within its
// patience. For many services it is limited so that all together take 8 MiB, but is at
// least 16.
const (
	mostKept  = 64 << 10
	leastKept = 16
	allKept   = 1 << 20
)

func newChanges(services int) *changes {
	c := &changes{kept: int64(min(max(allKept/services, leastKept), mostKept)), services: make([]changesOf, services)}
	for i := range c.services {
		c.services[i].sent = make([]atomic.Int64, c.kept)
	}
	return c
}

// begin records that a revision, counted from 1, is about to be sent.
func (c *changes) begin(service int, revision, now int64) {
	s := &c.services[service]
	s.latest.Store(revision) // must come before an older time is overwritten
	s.sent[revision%c.kept].Store(now)
}

// each calls f with the send times of the revisions after one and up to another, as
// far as they are known.
func (c *changes) each(service int, after, upTo int64, f func(sent int64)) {
	s := &c.services[service]
	upTo = min(upTo, s.latest.Load())
	for r := after + 1; r <= upTo; r++ {
		sent := s.sent[r%c.kept].Load()
		if s.latest.Load()-r >= c.kept {
			c.lost.Add(1)
		} else if sent != 0 {
			f(sent)
		}
	}
}

// listener is one subscriber.
type listener struct {
	a       *audience
	n       int
	service fleet.Service

	revision, acked atomic.Int64 // highest revisions received and acknowledged
	hosts, enabled  atomic.Int64 // instance counts of the latest list

	mu  sync.Mutex // guards the fields below
	sub target.Subscriber
}

// renewEvery is how often subscribers renew their subscriptions. Source: nacos-client
// 1.4 queries every 10 s while pushes arrive; 2.x sends a health check every 5 s.
func renewEvery(p target.Protocol) time.Duration {
	if p == target.GRPC {
		return beatInterval
	}
	return 10 * time.Second
}

// newAudience returns n unconnected listeners for the services of a fleet, in groups.
// Each group may be used by one goroutine at a time.
func (e *Env) newAudience(f *fleet.Fleet, n, groups int) *audience {
	a := &audience{env: e, fleet: f, groups: min(groups, n), wake: make(chan struct{}, 1)}
	a.list = make([]*listener, n)
	for i := range a.list {
		a.list[i] = &listener{a: a, n: i, service: f.Service(i)}
	}
	return a
}

// time starts measuring how long changes take to reach the listeners.
func (a *audience) time(c *changes) {
	a.changes = c
	a.told = a.env.Rec.Series("change to receipt")
	a.acked = a.env.Rec.Series("change to acknowledgement")
}

// gather connects all listeners and subscribes them. They end with ctx.
func (a *audience) gather(ctx context.Context) (err error) {
	if a.env.Config.Protocol == target.HTTP {
		if a.via, err = a.env.dialAll(ctx, a.groups); err != nil {
			return err
		}
	}
	err = parallel(ctx, a.groups, func(_ context.Context, g int) error {
		for i := g; i < len(a.list); i += a.groups {
			if err := a.list[i].subscribe(ctx, a.session(g)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("subscribe: %w", err)
	}
	return nil
}

// keep renews all subscriptions until the audience is closed.
func (a *audience) keep(ctx context.Context) {
	ctx, a.stop = context.WithCancel(ctx)
	for g := range a.groups {
		a.renewers.Go(func() { a.renew(ctx, g) })
	}
}

// session returns the HTTP session of a group.
func (a *audience) session(group int) target.Session {
	if len(a.via) == 0 {
		return nil
	}
	return a.via[group]
}

// size returns the number of listeners in a group.
func (a *audience) size(group int) int { return (len(a.list) - group + a.groups - 1) / a.groups }

// renewOne renews the subscription of the n-th listener of a group.
func (a *audience) renewOne(group, n int) error {
	return a.list[group+n%a.size(group)*a.groups].renew(a.session(group))
}

// renew renews the subscriptions of a group at regular intervals until ctx ends.
func (a *audience) renew(ctx context.Context, group int) {
	tick := time.NewTicker(renewEvery(a.env.Config.Protocol) / time.Duration(a.size(group)))
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		_ = a.renewOne(group, n) // the verification detects lost subscriptions
	}
}

// close closes all subscribers. It can be called on a nil audience.
func (a *audience) close() {
	if a == nil {
		return
	}
	if a.stop != nil {
		a.stop()
	}
	a.renewers.Wait()
	_ = parallel(context.Background(), len(a.list), func(_ context.Context, i int) error {
		a.list[i].close()
		return nil
	})
	closeAll(a.via)
}

func (l *listener) subscribe(ctx context.Context, via target.Session) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	sub, err := l.a.env.Target.NewSubscriber(ctx, l.a.env.Config.Protocol, l)
	if err != nil {
		return err
	}
	l.sub = sub
	return sub.Subscribe(l.service, via)
}

func (l *listener) renew(via target.Session) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sub == nil {
		return nil
	}
	return l.sub.Renew(l.service, via)
}

func (l *listener) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sub != nil {
		l.sub.Close()
		l.sub = nil
	}
}

// Received implements [target.Listener].
func (l *listener) Received(s target.Seen) {
	if s.Pushed {
		l.a.pushed.Add(1)
	}
	l.hosts.Store(int64(s.Hosts))
	l.enabled.Store(int64(s.Enabled))
	l.arrived(&l.revision, s.Revision, l.a.told)
	if l.a.onList != nil {
		l.a.onList(l, s)
	}
	select {
	case l.a.wake <- struct{}{}:
	default:
	}
}

// Acked implements [target.Listener].
func (l *listener) Acked(s target.Seen) { l.arrived(&l.acked, s.Revision, l.a.acked) }

// arrived records the times of all revisions up to the received one, because a push
// may combine several changes.
func (l *listener) arrived(last *atomic.Int64, revision int64, times *load.Series) {
	for {
		before := last.Load()
		if revision <= before {
			return
		}
		if !last.CompareAndSwap(before, revision) {
			continue
		}
		if l.a.changes == nil {
			return
		}
		now := l.a.env.Rec.Now()
		l.a.changes.each(l.service.N, before, revision, func(sent int64) { times.Record(l.n, sent, now) })
		return
	}
}

// missingPush returns the error for subscribers that did not receive something in time. It
// says so if no subscriber received anything.
func (a *audience) missingPush(missing int, what string) error {
	err := fmt.Errorf("%d of %d subscribers did not receive %s within %v", missing, len(a.list), what, a.env.Patience)
	if a.pushed.Load() == 0 {
		return noPushes(err, a.env.Config.Protocol)
	}
	return err
}

// noPushes adds to an error that the server has sent no pushes at all, and how it
// was asked for them.
func noPushes(err error, p target.Protocol) error {
	asked := "by UDP (clientIP and udpPort of a query)"
	if p == target.GRPC {
		asked = "by SubscribeServiceRequest"
	}
	return fmt.Errorf("%w: the server sent no pushes at all, although clients subscribed %s", err, asked)
}

// wait waits until all listeners fulfil a condition, but no longer than the patience
// of the run. It returns the number of listeners that do not.
func (a *audience) wait(ctx context.Context, ok func(*listener) bool) (missing int) {
	give := time.NewTimer(a.env.Patience)
	defer give.Stop()
	first := 0
	for {
		for first < len(a.list) && ok(a.list[first]) {
			first++
		}
		if first == len(a.list) {
			break
		}
		select {
		case <-a.wake:
			continue
		case <-ctx.Done():
		case <-give.C:
		}
		break
	}
	for _, l := range a.list[first:] {
		if !ok(l) {
			missing++
		}
	}
	return missing
}
