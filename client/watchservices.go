package rollcall

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// Pattern selects services by name. In Group and Name, * matches any text. An empty Namespace
// or Group means the default of the client, an empty Name means *.
type Pattern struct{ Namespace, Group, Name string }

// ServicesOption changes how [Client.WatchServices] works.
type ServicesOption interface{ applyServices(*servicesConfig) }

type servicesConfig struct {
	async bool
	count time.Duration
}

func (AsyncOption) applyServices(c *servicesConfig) { c.async = true }

// CountOption is the type of [WithServiceCount].
type CountOption time.Duration

func (o CountOption) applyServices(c *servicesConfig) { c.count = time.Duration(o) }

// WithServiceCount makes [Client.WatchServices] notice new and removed services sooner on servers
// that do not push them. The client asks every period how many services there are, which is cheap,
// and requests the list at once when the number has changed. The shortest period is 100 ms.
func WithServiceCount(period time.Duration) CountOption {
	return CountOption(max(period, minCountPeriod))
}

const minCountPeriod = 100 * time.Millisecond

// ServiceWatch follows the list of services that match a pattern. [Client.WatchServices] creates
// it, and [ServiceWatch.Close] ends it.
type ServiceWatch struct {
	feed    *feed[servicesList, ServicesUpdate]
	pattern *pattern
}

// ServicesUpdate is a change of the list. Added and Removed are the differences from the update
// that the same reader received before, even if it missed some in between. In the first update,
// all services are Added. The slices must not be changed.
type ServicesUpdate struct {
	Services, Added, Removed []Service
	// Known is false until a server has sent the list.
	Known bool
	// Err is why Services is out of date: the server refuses to send the list. The client asks
	// again every 30 s.
	Err error
}

// newServicesUpdate returns the difference between two lists. from may be nil.
func newServicesUpdate(from, to *servicesList) ServicesUpdate {
	u := ServicesUpdate{Services: to.services, Known: to.known, Err: to.err}
	var before []Service
	if from != nil {
		before = from.services
	}
	u.Added = without(to.services, before)
	u.Removed = without(before, to.services)
	return u
}

// without returns the services of list that other does not contain. Both are sorted.
func without(list, other []Service) (rest []Service) {
	for _, s := range list {
		for len(other) > 0 && compareServices(other[0], s) < 0 {
			other = other[1:]
		}
		if len(other) == 0 || other[0] != s {
			rest = append(rest, s)
		}
	}
	return rest
}

// WatchServices starts to follow the list of services that match a pattern. It returns when
// the list is known. If ctx ends first, WatchServices fails; see [WithAsync]. The watch
// lives until it is closed, independently of ctx.
//
// Nacos 3.x and Rollcall push changes. Other servers are queried every 5 s; see
// [WithServiceCount] for a shorter time. On such servers, a pattern for the group needs the list of all
// groups, which Nacos returns only to users of its console. If the server refuses the list, the updates
// have an Err.
func (c *Client) WatchServices(ctx context.Context, p Pattern, options ...ServicesOption) (*ServiceWatch, error) {
	var cfg servicesConfig
	faults := applyEach(options, func(o ServicesOption) { o.applyServices(&cfg) })
	p = c.completePattern(p)
	if err := errors.Join(faults, checkNames("Pattern", p.Namespace, p.Group, p.Name)); err != nil {
		return nil, p.opError(err)
	}
	w, err := c.addServiceWatch(wire.Pattern(p), cfg.count)
	if err == nil && !cfg.async {
		err = w.waitKnown(ctx)
	}
	if err != nil {
		return nil, p.opError(err)
	}
	return w, nil
}

// completePattern fills in the defaults.
func (c *Client) completePattern(p Pattern) Pattern {
	return Pattern{cmp.Or(p.Namespace, c.cfg.namespace), cmp.Or(p.Group, c.cfg.group), cmp.Or(p.Name, "*")}
}

func (p Pattern) opError(err error) error { return opError("watch services", Service(p), err) }

func (c *Client) addServiceWatch(key wire.Pattern, count time.Duration) (*ServiceWatch, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed() {
		return nil, ErrClosed
	}
	p := c.patterns[key]
	if p == nil {
		p = &pattern{client: c, pattern: key, shown: new(servicesList)}
		p.job = c.queue.Job(schedule.Normal, p.run)
		c.patterns[key] = p
	}
	p.failure = nil // the new watch waits for the result of a new request
	if count > 0 && (p.count == 0 || count < p.count) {
		p.count = count
	}
	p.mu.Lock()
	w := &ServiceWatch{newFeed(c, p.shown, newServicesUpdate), p}
	p.watches = append(p.watches, w)
	p.mu.Unlock()
	p.job.Wake()
	return w, nil
}

// waitKnown waits until the list is known. If that fails, it closes the watch.
func (w *ServiceWatch) waitKnown(ctx context.Context) error {
	err := w.feed.first(ctx, &w.pattern.changed, func() (bool, error) { return w.feed.state.Load().known, w.pattern.failure })
	if err != nil {
		_ = w.Close()
	}
	return err
}

// Pattern returns the pattern, with the defaults of the client filled in.
func (w *ServiceWatch) Pattern() Pattern { return Pattern(w.pattern.pattern) }

// Services returns the current list, sorted. It must not be changed. Services takes no lock;
// after Close it returns the last list.
func (w *ServiceWatch) Services() []Service { return w.feed.state.Load().services }

// Updates returns the channel of changes, as [Watch.Updates] does.
func (w *ServiceWatch) Updates() <-chan ServicesUpdate { return w.feed.channel() }

// All yields the current list and then each change, as [Watch.All] does.
func (w *ServiceWatch) All(ctx context.Context) iter.Seq2[ServicesUpdate, error] {
	return w.feed.all(ctx, w.Pattern().opError)
}

// OnUpdate calls f with the current list and then with each change, as [Watch.OnUpdate] does.
func (w *ServiceWatch) OnUpdate(f func(ServicesUpdate)) (stop func()) { return w.feed.each(f) }

// Close ends the watch. Closing again does nothing.
func (w *ServiceWatch) Close() error {
	if w.end() {
		p := w.pattern
		p.mu.Lock()
		p.watches = slices.DeleteFunc(p.watches, func(o *ServiceWatch) bool { return o == w })
		p.mu.Unlock()
		p.job.Wake()
	}
	return nil
}

// end closes the channels of the watch and reports whether they were open.
func (w *ServiceWatch) end() bool { return w.feed.end() }
