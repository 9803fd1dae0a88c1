package fallback

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sites"
)

const (
	// lookupMemory is how long a look-up keeps a service wanted.
	lookupMemory = 10 * time.Minute
	// tick is the precision of leases.
	tick = 500 * time.Millisecond
	// sweepInterval is how often the copies of other servers are checked.
	sweepInterval = 5 * time.Second
	// parallel is the number of services whose copies are registered at once, to share writes of the log.
	parallel = 32
	// maxName limits the names of a look-up together, in bytes. No service has longer ones.
	maxName = 1 << 10
)

// Copier registers the instances of other sites for the clients of one server.
type Copier struct {
	site     string
	patterns sites.Patterns
	core     *naming.Core
	client   *sites.Client
	log      *slog.Logger
	id       registry.ClientID
	started  time.Time
	work     chan struct{} // signals that changed has an entry

	// mu guards the rest. It is taken while a lock of the registry is held, so the registry must not be
	// called with it.
	mu      sync.Mutex
	remotes []*remote
	changed map[registry.ServiceKey]struct{}  // services to look at
	lookups map[registry.ServiceKey]time.Time // the last look-up that found no local instance
	wanted  map[registry.ServiceKey]*copies   // services with callers and without a local instance
	others  map[registry.Owner]bool           // the copiers of other members and of earlier runs
	crowded time.Time                         // when a service was last left out because of MaxServices
}

// copies describes what is registered for a wanted service.
type copies struct {
	from   *remote // nil if there are none
	site   string
	digest string // of the registered instances
	count  int
	err    error // why the last registration has failed
}

// NewCopier returns the copier of a server. cfg must be valid. The copier must get the events of the
// registry and the look-ups of the core.
func NewCopier(cfg sites.Config, core *naming.Core, client *sites.Client, logger *slog.Logger) *Copier {
	patterns, _ := sites.ParsePatterns(cfg.FallbackServices) // [sites.Config.Validate] has reported an error
	c := &Copier{
		site: cfg.SiteName(), patterns: patterns, core: core, client: client, log: logger.With("component", "sites"),
		id: registry.ClientID(naming.CopierPrefix + rand.Text()[:12]), started: time.Now(), work: make(chan struct{}, 1),
		changed: map[registry.ServiceKey]struct{}{}, lookups: map[registry.ServiceKey]time.Time{},
		wanted: map[registry.ServiceKey]*copies{}, others: map[registry.Owner]bool{},
	}
	for _, url := range cfg.Fallback {
		c.remotes = append(c.remotes, &remote{url: url, wake: make(chan struct{}, 1), expired: true})
	}
	return c
}

func (c *Copier) matches(key registry.ServiceKey) bool {
	return c.patterns.Match(key.Namespace, key.Group, key.Name)
}

// Emit implements [registry.Sink].
func (c *Copier) Emit(e *registry.Event) {
	concerns := e.Revision != 0 || e.Instance != nil || e.Kind == registry.Subscribed || e.Kind == registry.Unsubscribed
	otherCopier := naming.IsCopier(e.Owner) && e.Owner.Client != c.id
	if !otherCopier && (!concerns || !c.matches(e.Service)) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if otherCopier {
		c.others[e.Owner] = true
		return
	}
	c.mark(cloneKey(e.Service))
}

// LookedUp notes the look-up of an application; see [naming.Core.ObserveLookups].
func (c *Copier) LookedUp(key registry.ServiceKey, view *registry.View) {
	if showsLocalInstance(view) || len(key.Namespace)+len(key.Group)+len(key.Name) > maxName || !c.matches(key) {
		return
	}
	key = cloneKey(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	_, known := c.lookups[key]
	if !known && len(c.lookups) >= MaxServices {
		c.crowded = time.Now()
		return
	}
	c.lookups[key] = time.Now()
	if c.wanted[key] == nil {
		c.mark(key)
	}
}

func cloneKey(key registry.ServiceKey) registry.ServiceKey {
	return registry.ServiceKey{Namespace: strings.Clone(key.Namespace), Group: strings.Clone(key.Group), Name: strings.Clone(key.Name)}
}

// mark makes Run look at a service. The caller holds mu.
func (c *Copier) mark(key registry.ServiceKey) {
	c.changed[key] = struct{}{}
	signal(c.work)
}

// Run watches the other sites and keeps the copies current. When ctx ends, it removes them and returns nil.
func (c *Copier) Run(ctx context.Context) error {
	c.core.Open(c.id)
	defer c.core.Close(command.Cause{Kind: command.CauseDisconnect, Detail: "the server that copied it from another site stops"}, c.id)
	defer c.client.Close()
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, r := range c.remotes {
		wg.Go(func() { c.watch(ctx, r) })
	}
	wg.Go(func() { c.sweep(ctx) })
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			c.expireLeases()
		case <-c.work:
		}
		c.mu.Lock()
		changed := c.changed
		c.changed = map[registry.ServiceKey]struct{}{}
		c.mu.Unlock()
		var group errgroup.Group
		group.SetLimit(parallel)
		for key := range changed {
			group.Go(func() error {
				c.update(ctx, key)
				return nil
			})
		}
		_ = group.Wait() // no function returns an error
	}
}

// sweep does the periodic work: it removes the copies of servers that are gone, forgets old look-ups, and
// tries failed registrations and services that had no room again.
func (c *Copier) sweep(ctx context.Context) {
	ticker := time.NewTicker(sweepInterval)
	defer ticker.Stop()
	for others := c.core.Copiers(); ; {
		maps.DeleteFunc(others, func(owner registry.Owner, _ bool) bool {
			return owner.Client == c.id || c.core.DropAbandonedCopies(ctx, owner)
		})
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		c.mu.Lock()
		maps.Copy(others, c.others)
		clear(c.others)
		for key, at := range c.lookups {
			if time.Since(at) > lookupMemory {
				delete(c.lookups, key)
				c.mark(key)
			}
		}
		for key, state := range c.wanted {
			if state.err != nil {
				c.mark(key)
			}
		}
		hasRoomAgain := !c.crowded.IsZero() && len(c.wanted) < MaxServices && len(c.lookups) < MaxServices
		if hasRoomAgain {
			c.crowded = time.Time{}
		}
		c.mu.Unlock()
		if hasRoomAgain {
			c.markSubscribed()
		}
	}
}

// markSubscribed marks all services with subscribers.
func (c *Copier) markSubscribed() {
	subscribers := c.core.FindSubscribers(c.matches)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range subscribers {
		c.mark(s.Service)
	}
}

// localInstances is what this site has of a service.
type localInstances struct {
	available bool
	addresses map[registry.InstanceKey]bool // of all local instances, available or not
	ownCopies int
}

func addressOf(i *registry.Instance) registry.InstanceKey {
	return registry.InstanceKey{IP: registry.CanonicalIP(i.IP), Port: i.Port}
}

func (c *Copier) localInstances(key registry.ServiceKey) (l localInstances) {
	if showsLocalInstance(c.core.Service(key)) {
		return localInstances{available: true}
	}
	l.addresses = map[registry.InstanceKey]bool{}
	for _, status := range c.core.InstanceStatuses(key, c.core.Now()) {
		local, available := localState(&status)
		if local {
			l.addresses[addressOf(status.Instance)] = true
			l.available = l.available || available
		}
		if slices.ContainsFunc(status.Owners, func(o registry.OwnerStatus) bool { return o.Client == c.id }) {
			l.ownCopies++
		}
	}
	return l
}

// update gives a service the copies that it should have now. It is not called twice at once for one service.
func (c *Copier) update(ctx context.Context, key registry.ServiceKey) {
	c.mu.Lock()
	_, asked := c.lookups[key]
	var before copies
	if state := c.wanted[key]; state != nil {
		before = *state
	}
	c.mu.Unlock()

	asked = asked || c.core.CountSubscribers(key) > 0
	var local localInstances
	if asked {
		local = c.localInstances(key)
	}
	wanted := asked && !local.available
	var next copies
	var instances []registry.Instance
	cause := command.Cause{Kind: command.CauseRequest, API: "site", Op: "fallback"}
	switch {
	case wanted:
		next.from, next.site, instances = c.want(key, local.addresses)
		next.digest = digestOf(instances)
		next.count = len(instances)
		cause.Detail = "no other site that answers has an available instance"
		if next.from != nil {
			cause.Detail = "site " + next.site + " serves the service, because this site has no available instance"
		}
	case asked:
		cause.Detail = "a local instance is available"
	default:
		cause.Detail = "no client of this server asks for the service"
	}
	if next.digest != before.digest || next.site != before.site || before.err != nil || wanted && local.ownCopies != next.count {
		next.err = c.publish(ctx, cause, key, next.site, instances)
		if next.err != nil && before.err == nil && ctx.Err() == nil {
			c.log.Warn("instances of another site cannot be registered", "namespace", key.Namespace, "service", key.Grouped(), "err", next.err)
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	switch state := c.wanted[key]; {
	case state == nil:
	case wanted || next.err != nil:
		*state = next
	default:
		delete(c.wanted, key)
	}
}

// publish replaces the copies of a service. If they are refused, it removes the earlier ones, which
// are outdated.
func (c *Copier) publish(ctx context.Context, cause command.Cause, key registry.ServiceKey, site string, instances []registry.Instance) error {
	err := c.core.PublishCopies(ctx, cause, site, naming.Slot{Service: key, Client: c.id, Instances: instances})
	if err != nil && len(instances) > 0 {
		cause.Detail = "the current instances of the other site cannot be registered"
		_ = c.core.PublishCopies(ctx, cause, site, naming.Slot{Service: key, Client: c.id}) // the first error leads to another attempt
	}
	return err
}

// want makes the other sites send a service, and returns the copies that it should have. Addresses that
// are taken here are left out: a copy would lend its health and metadata to the local instance.
func (c *Copier) want(key registry.ServiceKey, taken map[registry.InstanceKey]bool) (from *remote, site string, instances []registry.Instance) {
	c.mu.Lock()
	if c.wanted[key] == nil {
		if len(c.wanted) >= MaxServices {
			c.crowded = time.Now()
			c.mu.Unlock()
			return nil, "", nil
		}
		c.wanted[key] = &copies{}
		for _, r := range c.remotes {
			signal(r.wake)
		}
	}
	from = c.choose(key)
	if from == nil {
		c.mu.Unlock()
		return nil, "", nil
	}
	site = from.site
	received := from.services[key].Instances
	c.mu.Unlock()

	for _, i := range received {
		if !taken[addressOf(&i)] {
			i.Serial = 0 // serial numbers are unique only within a site
			i.Marked = false
			instances = append(instances, i)
		}
	}
	return from, site, instances
}
