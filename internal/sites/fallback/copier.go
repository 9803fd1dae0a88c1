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
	"github.com/rollcall-registry/rollcall/internal/phrase"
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
	changed map[registry.ServiceKey]struct{} // services to look at
	lookups map[registry.ServiceKey]lookups
	wanted  map[registry.ServiceKey]*copies // services with callers who get no local instance
	others  map[registry.Owner]bool         // the copiers of other members and of earlier runs
	crowded time.Time                       // when a service was last left out because of MaxServices
}

// copies describes what is registered for a wanted service.
type copies struct {
	from   map[*remote]int // their number, by origin
	digest string          // of the instances and their sites
	err    error           // why the last registration has failed
}

// NewCopier returns the copier of a server. cfg must be valid. The copier must get the events of the
// registry and the look-ups of the core.
func NewCopier(cfg sites.Config, core *naming.Core, client *sites.Client, logger *slog.Logger) *Copier {
	patterns, _ := sites.ParsePatterns(cfg.FallbackServices) // [sites.Config.Validate] has reported an error
	c := &Copier{
		site: cfg.SiteName(), patterns: patterns, core: core, client: client, log: logger.With("component", "sites"),
		id: registry.ClientID(naming.CopierPrefix + rand.Text()[:12]), started: time.Now(), work: make(chan struct{}, 1),
		changed: map[registry.ServiceKey]struct{}{}, lookups: map[registry.ServiceKey]lookups{},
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

// LookedUp notes the look-up of an application; see [naming.Hooks].
func (c *Copier) LookedUp(key registry.ServiceKey, clusters string, view *registry.View) {
	if demand(clusters).isShownIn(view) || len(key.Namespace)+len(key.Group)+len(key.Name) > maxName || len(clusters) > maxName || !c.matches(key) {
		return
	}
	key = cloneKey(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lookups[key] == nil {
		if len(c.lookups) >= MaxServices {
			c.crowded = time.Now()
			return
		}
		c.lookups[key] = lookups{}
	}
	if isNew := c.lookups[key].add(demand(clusters)); isNew || c.wanted[key] == nil {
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
	stopping := phrase.New("copier-stops", "the server that copied this instance from another site is shutting down",
		"从其他站点复制此实例的节点正在停止")
	defer c.core.Close(command.Cause{Kind: command.CauseDisconnect}.Because(stopping), c.id)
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
		for key, recent := range c.lookups {
			if recent.expire() {
				c.mark(key)
			}
			if len(recent) == 0 {
				delete(c.lookups, key)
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

// selection has the copies that a service should have.
type selection struct {
	instances []registry.Instance
	sites     []string // of each instance
	from      map[*remote]int
	addresses int // fewer than instances if an address has several entries
}

func (s selection) digest() string {
	if len(s.instances) == 0 {
		return ""
	}
	return digestOf(s.instances) + " " + s.siteNames()
}

func (s selection) siteNames() string {
	return strings.Join(slices.Compact(slices.Clone(s.sites)), ", ")
}

// update gives a service the copies that it should have now. It is not called twice at once for one service.
func (c *Copier) update(ctx context.Context, key registry.ServiceKey) {
	c.mu.Lock()
	var before copies
	if state := c.wanted[key]; state != nil {
		before = *state
	}
	c.mu.Unlock()

	demands := c.demands(key)
	local := c.localInstances(key, demands)
	wanted := len(local.unserved) > 0
	var selected selection
	cause := command.Cause{Kind: command.CauseRequest, API: "site", Op: "fallback"}
	switch {
	case wanted:
		selected = c.want(key, local)
		cause = cause.Because(phrase.New("fallback-none", "no reachable fallback site has an available instance",
			"可访问的后备站点都没有可用实例"))
		if len(selected.instances) > 0 {
			cause = cause.Because(phrase.New("fallback-used", "site %{site}s provides fallback instances, because this site has no available instance for some callers",
				"部分调用方在本站点没有可用实例，改由站点 {site} 提供", selected.siteNames()))
		}
	case len(demands) > 0:
		cause = cause.Because(phrase.New("fallback-local", "a local instance is available", "本站点已有可用实例"))
	default:
		cause = cause.Because(phrase.New("fallback-unused", "no client of this server asks for the service",
			"本节点没有客户端请求该服务"))
	}
	next := copies{from: selected.from, digest: selected.digest()}
	if next.digest != before.digest || before.err != nil || wanted && local.ownCopies != selected.addresses {
		next.err = c.publish(ctx, cause, key, selected)
		if next.err != nil && before.err == nil && ctx.Err() == nil {
			c.log.Warn("cannot register fallback instances from another site, so local callers do not get them", "namespace", key.Namespace, "service", key.Grouped(), "err", next.err)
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
func (c *Copier) publish(ctx context.Context, cause command.Cause, key registry.ServiceKey, s selection) error {
	err := c.core.PublishCopies(ctx, cause, s.sites, naming.Slot{Service: key, Client: c.id, Instances: s.instances})
	if err != nil && len(s.instances) > 0 {
		cause = cause.Because(phrase.New("fallback-refused", "the current instances of the other site cannot be registered",
			"无法注册其他站点当前的实例"))
		_ = c.core.PublishCopies(ctx, cause, nil, naming.Slot{Service: key, Client: c.id}) // the first error leads to another attempt
	}
	return err
}

// want makes the other sites send a service, and returns the copies that it should have. Each list
// without a local instance gets the instances of the first site that has some.
func (c *Copier) want(key registry.ServiceKey, local localInstances) (s selection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wanted[key] == nil {
		if len(c.wanted) >= MaxServices {
			c.crowded = time.Now()
			return s
		}
		c.wanted[key] = &copies{}
		for _, r := range c.remotes {
			signal(r.wake)
		}
	}
	s.from = map[*remote]int{}
	remotes := c.usableRemotes()
	copied := map[registry.InstanceKey]bool{}
	for _, d := range local.unserved {
		for _, r := range remotes {
			offered := r.offer(key, d, local.addresses)
			added := map[registry.InstanceKey]bool{}
			for _, i := range offered {
				if key := i.Key().Identity(); !copied[key] {
					added[key] = true
					s.instances = append(s.instances, i)
					s.sites = append(s.sites, r.site)
				}
			}
			if len(added) > 0 {
				maps.Copy(copied, added)
				s.from[r] += len(added)
				s.addresses += len(added)
			}
			if len(offered) > 0 {
				break
			}
		}
	}
	return s
}
