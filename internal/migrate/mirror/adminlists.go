package mirror

import (
	"context"
	"maps"
	"slices"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// Admin is a registry as its administrators see it. [*admin.Server] implements it. The
// methods are called concurrently, and wait for the server or the end of ctx. [admin.Refused]
// tells a refusal from other errors.
type Admin interface {
	Reader
	Writer
	Overrider
}

// Reader lists what a registry has. Look-ups and pushes leave out disabled and drained instances, so only
// these calls tell such an instance from a removed one.
type Reader interface {
	// Namespaces returns the namespaces, including unlisted ones with services if the registry names them.
	Namespaces(ctx context.Context) ([]admin.Namespace, error)
	// Counts returns the services of a namespace with the numbers of their instances, including disabled ones.
	Counts(ctx context.Context, namespace string) (map[rollcall.Service]int, error)
	// Instances returns all instances of a service, including disabled ones.
	Instances(ctx context.Context, s rollcall.Service) ([]rollcall.Instance, error)
	// NeverHad reports whether the registry can show that nobody has removed the instance from it.
	NeverHad(ctx context.Context, s rollcall.Service, i rollcall.Instance) (bool, error)
}

// Writer changes instances. After an error, the change may still have been made.
type Writer interface {
	// Register adds or replaces a persistent instance.
	Register(ctx context.Context, s rollcall.Service, i rollcall.Instance) error
	// Update sets weight, metadata and enabled as an operator does: they take precedence over the registration.
	Update(ctx context.Context, s rollcall.Service, i rollcall.Instance) error
	// Deregister removes a persistent instance.
	Deregister(ctx context.Context, s rollcall.Service, i rollcall.Instance) error
	// Beat sends a heartbeat for an ephemeral instance. A registry that lacks the instance registers it as enabled.
	Beat(ctx context.Context, s rollcall.Service, i rollcall.Instance) error
}

// Overrider reads and changes the overrides of instances, which only Rollcall has.
type Overrider interface {
	// Override adds the values of o to the override of an instance.
	Override(ctx context.Context, s rollcall.Service, i rollcall.Instance, o admin.Override) error
	// EndOverride returns an instance to the values of its client.
	EndOverride(ctx context.Context, s rollcall.Service, i rollcall.Instance) error
	// HasOverride reports whether an instance has an override, and whether that disables it.
	HasOverride(ctx context.Context, s rollcall.Service, i rollcall.Instance) (has, disables bool, err error)
}

const (
	// listWorkers is how many services are read from the admin APIs at once.
	listWorkers = 4
	// surveyPeriod is the shortest pause between two comparisons of the numbers of instances.
	surveyPeriod = 10 * time.Second
	// hiddenPeriod is how often a service with disabled or drained instances is read. No push says that they
	// have changed or left.
	hiddenPeriod = 5 * time.Second
	// movePeriod is how often the mirror acts on an instance that moves.
	movePeriod = 250 * time.Millisecond
)

// listing has the instances of a service on one side.
type listing map[address]*entries

// add adds an entry. A client's registration takes precedence over a copy. The instances of
// other sites are left out: they are not registered here.
func (l listing) add(i *rollcall.Instance) {
	if admin.IsOfOtherSite(i) {
		return
	}
	a := addressOf(i)
	switch before := l[a]; {
	case before == nil || before.isCopy():
		l[a] = &entries{Instance: *i}
	case i.Ephemeral && before.Ephemeral && !admin.IsCopy(i):
		l[a] = before.with(i)
	}
}

// hasAvailable reports whether callers can use one of the instances.
func (l listing) hasAvailable() bool {
	for _, i := range l {
		if i.Available() {
			return true
		}
	}
	return false
}

// disableDrained replaces the ephemeral instances with weight 0 by disabled ones. Both registries show a
// drain as that weight. Dubbo does not read the weight, so only a disabled copy gets no calls.
func (l listing) disableDrained() {
	for a, i := range l {
		l[a] = new(i.changed(func(entry *rollcall.Instance) rollcall.Instance {
			shown := *entry
			shown.Enabled = entry.Enabled && (entry.Weight > 0 || !entry.Ephemeral)
			return shown
		}))
	}
}

// hasAdmins reports whether both sides have an admin API.
func (m *Mirror) hasAdmins() bool { return m.sides[0].Admin != nil && m.sides[1].Admin != nil }

// noteUpdate reacts to a push. The admin API is read only if the push leaves a question open.
func (m *Mirror) noteUpdate(p *pair, side int, u *rollcall.Update) {
	p.mu.Lock()
	p.noteAdded(side, u)
	p.pushed[side] = time.Now()
	ask := len(u.Removed) > 0 || p.adminLists[side] != nil || side == 0 && (p.showsOverride(u.Added) || p.showsOverride(u.Changed))
	p.mu.Unlock()
	for i := range u.Snapshot.All() {
		ask = ask || !i.Ephemeral || !admin.InService(i)
	}
	m.queue.add(p.service)
	arrived := side == 1 && (slices.ContainsFunc(u.Added, isOriginal) || slices.ContainsFunc(u.Changed, isOriginal))
	if ask || arrived { // the old registry may have an instance that has arrived as disabled
		m.reads.add(p.service)
	}
	if arrived { // or it may apply an override to the copy
		m.reads.addAfter(p.service, time.Second)
	}
}

// noteAdded remembers the persistent instances that a push adds to an earlier list. The caller holds mu.
func (p *pair) noteAdded(side int, u *rollcall.Update) {
	isChange := p.hasList[side]
	p.hasList[side] = u.Snapshot.Source() != rollcall.FromNowhere
	for _, i := range u.Added {
		if i.Ephemeral || !isChange || p.allKnown {
			continue
		}
		if p.added == nil {
			p.added = make(map[address]bool)
		}
		p.added[addressOf(i)] = true
	}
}

// readLists reads a service on both sides, and does what depends on that.
func (m *Mirror) readLists(ctx context.Context, service rollcall.Service) {
	p := m.pair(service)
	if p == nil || !m.hasAdmins() {
		return
	}
	began := time.Now()
	var lists [2]listing
	var old []rollcall.Instance
	for side, s := range m.sides {
		instances, err := s.Admin.Instances(ctx, service)
		if err != nil {
			if ctx.Err() == nil {
				s.noteFailure(err)
				m.obstacles.set(p.topic(topicList), Obstacle{service.String(), "", s.Name, "cannot read its disabled and persistent instances: " + err.Error()})
				m.reads.addAfter(service, hiddenPeriod)
			}
			return
		}
		if side == 0 {
			old = instances
		}
		lists[side] = make(listing, len(instances))
		for n := range instances {
			lists[side].add(&instances[n])
		}
	}
	obstacles := m.syncPersistent(ctx, p, lists, began)
	obstacles = append(obstacles, m.updateOutages(ctx, p, lists)...)
	obstacles = append(obstacles, m.updateDisablings(ctx, p, lists)...)
	obstacles = append(obstacles, m.carryOverrides(ctx, p, old, lists[1])...)
	m.obstacles.set(p.topic(topicList), obstacles...)
	if pause := p.keepLists(m, lists, began); pause > 0 {
		m.reads.addAfter(service, pause)
	}
	m.queue.add(service)
}

// keepLists stores the lists if they have more than the watches, and returns when to read them
// again; 0 for never.
func (p *pair) keepLists(m *Mirror, lists [2]listing, began time.Time) (pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	hidden := len(p.outages)+len(p.disablings) > 0
	late := false
	for side, list := range lists {
		overHTTP := m.sides[side].overHTTP.Load()
		hidden = hidden || len(p.records) > 0 && overHTTP
		late = late || overHTTP && time.Now().Before(p.movesUntil)
		var watched listing
		if w := p.watches[side]; w != nil {
			watched = originalsIn(w.Snapshot())
		}
		maps.DeleteFunc(watched, func(_ address, i *entries) bool { return !i.inService() })
		serving := 0
		for a, i := range list {
			hidden = hidden || !i.inService()
			if i.inService() && !i.isCopy() {
				serving++
				late = late || overHTTP && watched[a] == nil
			}
		}
		late = late || overHTTP && serving != len(watched)
	}
	p.adminLists = [2]listing{}
	p.listsRead = began
	if hidden || late {
		p.adminLists = lists
	}
	switch {
	case late: // pushes over HTTP are late or missing
		return time.Second
	case hidden:
		return hiddenPeriod
	default:
		return 0
	}
}

// complete adds to the originals of a watch what only the admin API shows. Over HTTP, an admin API that
// is newer than the last push also decides which instances exist. The caller holds mu.
func (p *pair) complete(side int, originals listing, overHTTP bool) {
	adminList := p.adminLists[side]
	newer := adminList != nil && overHTTP && p.listsRead.After(p.pushed[side])
	if newer {
		maps.DeleteFunc(originals, func(a address, _ *entries) bool {
			return adminList[a] == nil || adminList[a].isCopy() || !adminList[a].inService()
		})
	}
	for a, i := range adminList {
		if originals[a] == nil && !i.isCopy() && (newer || !i.inService()) {
			originals[a] = i
		}
	}
	if side == 0 {
		p.addOutages(originals)
	}
}

// survey compares the numbers of instances in the admin APIs with those that the mirror knows, until
// ctx ends. That finds instances that were disabled from their start, and namespaces that are left
// out.
func (m *Mirror) survey(ctx context.Context) {
	for pause := time.Second; ; {
		if !sleep.For(ctx, pause) {
			return
		}
		began := time.Now()
		var obstacles []Obstacle
		for side, s := range m.sides {
			if err := m.surveySide(ctx, side); err != nil && ctx.Err() == nil {
				obstacles = append(obstacles, Obstacle{Registry: s.Name, Text: "cannot look for disabled instances: " + err.Error()})
			}
		}
		m.obstacles.set(topic{kind: topicSurvey}, obstacles...)
		pause = max(surveyPeriod, 10*time.Since(began))
	}
}

func (m *Mirror) surveySide(ctx context.Context, side int) error {
	api := m.sides[side].Admin
	cfg := m.current()
	for _, namespace := range cfg.namespaces() {
		counts, err := api.Counts(ctx, namespace)
		if err != nil {
			return err
		}
		for service, n := range counts {
			if p := m.pair(service); p != nil && p.hides(side, n) {
				m.reads.add(service)
			}
		}
	}
	if side != 0 || cfg.AllNamespaces {
		return nil
	}
	others, err := OtherNamespaces(ctx, api, cfg)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.otherNamespaces = others
	return err
}

// hides reports whether a side has more instances than its watch shows.
func (p *pair) hides(side, count int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.watches[side]
	if w == nil || w.Snapshot().Source() == rollcall.FromNowhere {
		return false
	}
	addresses := map[address]bool{}
	for i := range w.Snapshot().All() {
		addresses[addressOf(i)] = true
	}
	return len(addresses) < count
}

// OtherNamespaces returns the namespaces that have instances and are not mirrored, as far as the
// user may read them.
func OtherNamespaces(ctx context.Context, api Reader, cfg Config) (others []string, err error) {
	all, err := api.Namespaces(ctx)
	for _, n := range all {
		if slices.Contains(cfg.namespaces(), n.ID) {
			continue
		}
		counts, err := api.Counts(ctx, n.ID)
		if err != nil && !admin.Refused(err) {
			return nil, err
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(counts)), func(n int) bool { return n > 0 }) {
			others = append(others, n.ID)
		}
	}
	if admin.Refused(err) {
		return nil, nil
	}
	return others, err
}
