package rollcall

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// pattern is a pattern that is watched by one or more watches.
type pattern struct {
	client  *Client
	pattern wire.Pattern
	job     *schedule.Job
	changed broadcast

	// guarded by Client.mu
	session  string // the session on which the server pushes or last sent the list
	limited  string // a session on which the server does not push the list, because it is too long
	tried    string // the session of the last attempt
	failures int
	failure  error
	compare  time.Time     // when to compare pushes with the server's list; zero for never
	count    time.Duration // how often to ask for the number of services; 0 for never

	// used by run only
	polled time.Time // when the list was last requested
	total  int       // the number of services before that; see [WithServiceCount]

	mu      sync.Mutex // below Client.mu
	watches []*ServiceWatch
	list    []Service     // the known services; sorted, never changed in place
	pushes  uint64        // number of changes that the server has pushed
	missing []Service     // services that the last comparison did not find
	shown   *servicesList // the list that the watches received last; never nil
}

// servicesList is an immutable state of a ServiceWatch.
type servicesList struct {
	services []Service // sorted
	known    bool
	err      error // why the list is out of date; nil if it is current
}

func (p *pattern) all() []*ServiceWatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.watches)
}

// run subscribes to the list, or polls servers that cannot push it. From time to time it
// compares pushes with the server's list, because pushes can be lost and Nacos 3.0 pushes
// no deletions.
func (p *pattern) run(ctx context.Context) time.Duration {
	c := p.client
	c.mu.Lock()
	l := c.link.Load()
	unwatched := len(p.all()) == 0
	asked := l != nil && p.session == l.session.ID
	var fuzzy wire.FuzzyTransport // nil if the server cannot push
	if l != nil && l.session.Fuzzy && p.limited != l.session.ID {
		fuzzy, _ = l.transport.(wire.FuzzyTransport)
	}
	pushed := asked && fuzzy != nil
	wait := time.Until(p.compare)
	counts := asked && p.count > 0
	if unwatched && !pushed {
		delete(c.patterns, p.pattern)
		p.job.Stop()
		c.changes.send()
	}
	c.mu.Unlock()
	if l == nil {
		return schedule.Idle
	}
	ctx, cancel := context.WithTimeout(ctx, operation)
	defer cancel()
	switch {
	case unwatched && pushed:
		return p.unwatch(ctx, fuzzy)
	case unwatched:
		return schedule.Idle
	case pushed && c.cfg.resync <= 0:
		return schedule.Idle
	case pushed && wait > 0:
		return wait
	case pushed:
		return p.compareList(ctx)
	case fuzzy != nil:
		err := fuzzy.WatchServices(ctx, p.pattern, p.have())
		if overLimit(err) {
			return p.pollInstead(ctx, l, fuzzy)
		}
		return p.end(l, true, err)
	default:
		return p.end(l, false, p.poll(ctx, counts))
	}
}

// unwatch ends the subscription. The next run removes the pattern, or subscribes again if a
// watch was added meanwhile; see entry.unsubscribe.
func (p *pattern) unwatch(ctx context.Context, fuzzy wire.FuzzyTransport) time.Duration {
	_ = fuzzy.UnwatchServices(ctx, p.pattern) // on failure, the subscription ends with the session
	p.client.mu.Lock()
	defer p.client.mu.Unlock()
	p.session = ""
	return 0
}

// overLimit reports whether a server refuses to push changes of a pattern because too many
// services match, or because too many patterns are watched. The limits of Nacos 3.x are 500
// and 20.
func overLimit(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && (e.ErrorCode == grpcv2.CodeMatchLimit || e.ErrorCode == grpcv2.CodePatternLimit)
}

// pollInstead polls the list for the rest of the session. It ends the subscription, with
// which the server would push a part of the list.
func (p *pattern) pollInstead(ctx context.Context, l *link, fuzzy wire.FuzzyTransport) time.Duration {
	_ = fuzzy.UnwatchServices(ctx, p.pattern) // on failure, the subscription ends with the session
	p.client.mu.Lock()
	defer p.client.mu.Unlock()
	p.limited = l.session.ID
	return 0
}

// end records the result of an attempt and returns when to run again.
func (p *pattern) end(l *link, pushed bool, err error) time.Duration {
	c := p.client
	c.mu.Lock()
	defer c.mu.Unlock()
	defer p.changed.send()
	defer c.changes.send()
	p.tried = l.session.ID
	p.failure = err
	p.publishRefusal(err)
	switch {
	case err == nil && pushed:
		p.failures = 0
		p.session = l.session.ID
		p.compare = time.Now().Add(c.comparePeriod())
		return 0
	case err == nil:
		p.failures = 0
		p.session = l.session.ID
		if period := pollPeriod(c.cfg.resync); p.count == 0 || period < p.count {
			return period
		}
		return p.count
	case wire.Final(err):
		return refusedPause
	}
	p.failures++
	c.logger.Warn("watch services", "namespace", p.pattern.Namespace, "group", p.pattern.Group, "service", p.pattern.Name, "err", err)
	return c.cfg.backoff.Delay(p.failures)
}

// servicesPoll is how often a server that cannot push is asked for the list.
const servicesPoll = 5 * time.Second

// pollPeriod returns how often to poll: every 5 s, or as often as [WithResync] says if that
// is more often.
func pollPeriod(resync time.Duration) time.Duration {
	if resync <= 0 {
		return servicesPoll
	}
	return min(max(resync, time.Second), servicesPoll)
}

// comparePeriod returns how often to compare pushes with the list of the server: as often as
// [WithResync] says, and at least every minute, because a server does not push more services
// than its limit.
func (c *Client) comparePeriod() time.Duration { return min(c.cfg.resync, defaultResync) }

func (p *pattern) have() []wire.Service {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := make([]wire.Service, len(p.list))
	for n, s := range p.list {
		known[n] = wire.Service(s)
	}
	return known
}

// pollPause is the least time between two requests of an unchanged list, for each service in it:
// 20 s for 10,000 services. It applies to watches that count services.
const pollPause = 2 * time.Millisecond

// poll queries the list and publishes it. If counts is true, it queries only when the list is
// older than the usual period or the number of services has changed.
func (p *pattern) poll(ctx context.Context, counts bool) error {
	if counts {
		page, err := p.client.page(ctx, p.pattern.Namespace, p.groupToList(), 1, 1)
		if err != nil {
			return err
		}
		pause := max(pollPeriod(p.client.cfg.resync), time.Duration(page.Total)*pollPause)
		if page.Total == p.total && time.Since(p.polled) < pause {
			return nil
		}
		p.total = page.Total
	}
	p.polled = time.Now()
	list, err := p.matching(ctx)
	if err != nil {
		p.total = -1 // so that the next call requests the list again
		return err
	}
	p.set(func([]Service) []Service { return list }, true)
	return nil
}

// The page sizes of polls. If the number of services is known, the client requests them in as few
// pages as possible, because Nacos goes through all services for each page.
const (
	servicesPage     = 1000
	mostServicesPage = 20_000
)

// groupToList returns the group whose services have to be listed; "" for all groups, which a
// pattern for the group needs.
func (p *pattern) groupToList() string {
	if strings.Contains(p.pattern.Group, "*") {
		return ""
	}
	return p.pattern.Group
}

// matching queries the server for the services that match.
func (p *pattern) matching(ctx context.Context) ([]Service, error) {
	size := min(max(p.total+100, servicesPage), mostServicesPage) // some may be added meanwhile
	var list []Service
	for s, err := range p.client.list(ctx, p.pattern.Namespace, p.groupToList(), size) {
		if err != nil {
			return nil, err
		}
		if p.pattern.Matches(s.wire()) {
			list = append(list, s)
		}
	}
	return list, nil
}

// compareList compares the pushed state with the server's list and returns when to do so
// again. If the server refuses the list, pushes remain the only source. The list may be
// older than a push, so a service is only removed if two comparisons in a row do not find
// it, with no push in between.
func (p *pattern) compareList(ctx context.Context) time.Duration {
	p.mu.Lock()
	pushes := p.pushes
	p.mu.Unlock()
	list, err := p.matching(ctx)
	next := p.client.comparePeriod()
	if err == nil {
		slices.SortFunc(list, compareServices)
		if !p.correct(list, pushes) {
			next = min(next, servicesPoll)
		}
	}
	p.client.mu.Lock()
	defer p.client.mu.Unlock()
	p.compare = time.Now().Add(next)
	return next
}

// correct applies the differences between the server's list and the pushed state. It
// returns false if they should be compared again soon. pushes is the number of changes that
// had been pushed when the list was requested.
func (p *pattern) correct(list []Service, pushes uint64) (done bool) {
	p.mu.Lock()
	if p.pushes != pushes {
		p.missing = nil
		p.mu.Unlock()
		return false
	}
	missing := without(p.list, list)
	gone := without(missing, without(missing, p.missing)) // missing now and before
	p.missing = missing
	p.mu.Unlock()
	p.set(func(shown []Service) []Service { return append(without(shown, gone), list...) }, false)
	return len(missing) == len(gone)
}

// servicesChanged receives a change that a server pushed.
func (c *Client) servicesChanged(change wire.ServicesChange) {
	c.mu.Lock()
	p := c.patterns[change.Pattern]
	c.mu.Unlock()
	if p == nil {
		return
	}
	p.mu.Lock()
	p.pushes++
	p.mu.Unlock()
	p.set(func(list []Service) []Service {
		list = slices.Clone(list)
		for _, s := range change.Added {
			list = append(list, Service(s))
		}
		return slices.DeleteFunc(list, func(s Service) bool { return slices.Contains(change.Removed, s.wire()) })
	}, change.Complete)
	p.changed.send()
}

// set changes the list. The watches receive nothing until the whole list is known.
func (p *pattern) set(change func([]Service) []Service, complete bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := change(p.list)
	slices.SortFunc(list, compareServices)
	list = slices.Compact(list)
	known := complete || p.shown.known
	if known == p.shown.known && slices.Equal(list, p.list) {
		return
	}
	p.list = list
	if !known {
		return
	}
	p.shown = &servicesList{list, true, p.shown.err}
	for _, w := range p.watches {
		w.feed.show(p.shown)
	}
}

// publishRefusal tells the watches that the server refuses the list, or that it has
// accepted again.
func (p *pattern) publishRefusal(err error) {
	if err != nil && !wire.Final(err) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil && p.shown.err == nil {
		return
	}
	shown := &servicesList{services: p.shown.services, known: p.shown.known}
	if err != nil {
		shown.err = Pattern(p.pattern).opError(err)
		if before := p.shown.err; before != nil && before.Error() == shown.err.Error() {
			return
		}
	}
	p.shown = shown
	for _, w := range p.watches {
		w.feed.show(shown)
	}
}

func compareServices(a, b Service) int {
	if c := strings.Compare(a.Namespace, b.Namespace); c != 0 {
		return c
	}
	if c := strings.Compare(a.Group, b.Group); c != 0 {
		return c
	}
	return strings.Compare(a.Name, b.Name)
}
