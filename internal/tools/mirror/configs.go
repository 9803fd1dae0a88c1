package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// ConfigStore is a server with configurations. [*admin.Server] implements it.
type ConfigStore interface {
	Namespaces(ctx context.Context) ([]admin.Namespace, error)
	Configs(ctx context.Context, namespaces []string, unlisted bool) ([]admin.Listed, error)
	CountConfigs(ctx context.Context, namespace string) (int, error)
	Config(ctx context.Context, key admin.Listed, hint admin.Config) (admin.Config, error)
	History(ctx context.Context, key admin.Key) ([]admin.Version, error)
	Write(ctx context.Context, changes ...admin.Change) error
}

// ConfigSide is one of the two servers of a [Configs] mirror.
type ConfigSide struct {
	Name  string
	Store ConfigStore
	// Watch calls changed when the content of a configuration changes, until ctx ends or it fails.
	// Only the source needs it.
	Watch func(ctx context.Context, key admin.Key, changed func()) error
}

const (
	configWorkers = 8
	// listPeriod is the shortest pause between two listings while the numbers of configurations
	// stay the same.
	listPeriod = 5 * time.Second
	// sweepSize is how many configurations are compared each countPeriod without a cause. No
	// server pushes changes of attributes and gray releases, and the receiver is not watched.
	sweepSize = 10
	// retryPause is the time until a failed comparison is repeated.
	retryPause = 2 * time.Second
)

// Configs copies configurations from one server to another. It replaces or deletes only what the
// receiver has not edited since both agreed; everything else is a conflict, which it reports.
type Configs struct {
	from, to   ConfigSide
	namespaces []string // nil for all
	grace      time.Duration
	queue      *queue[admin.Key]
	log        *slog.Logger
	problems   problems
	watches    sync.WaitGroup

	mu      sync.Mutex
	entries map[admin.Key]*entry
	failed  time.Time // the start, or when the source failed last
	listed  bool      // both sides were listed once
	copied  int
}

// entry is a configuration that either side has.
type entry struct {
	unwatch context.CancelFunc
	listed  [2]bool // by the source and the receiver; guarded by Configs.mu
	agreed  bool    // guarded by Configs.mu

	// The rest belongs to the worker that has the key.
	source, receiver admin.Config // when both agreed last
	missingSince     time.Time    // at the source
}

// NewConfigs returns a mirror of the configurations in the namespaces; nil means all. It deletes
// nothing until the source has answered for the time of grace.
func NewConfigs(from, to ConfigSide, namespaces []string, grace time.Duration, logger *slog.Logger) *Configs {
	log := logger.With("component", "mirror")
	return &Configs{
		from: from, to: to, namespaces: namespaces, grace: grace, queue: newQueue[admin.Key](), log: log,
		problems: problems{log: log}, entries: make(map[admin.Key]*entry), failed: time.Now(),
	}
}

// Run mirrors until ctx ends.
func (m *Configs) Run(ctx context.Context) {
	var workers sync.WaitGroup
	defer m.queue.close()
	defer m.watches.Wait()
	defer workers.Wait()
	for range configWorkers {
		workers.Go(func() { m.queue.work(ctx, m.compare) })
	}
	var l lister
	var sweep []admin.Key
	ticker := time.NewTicker(countPeriod)
	defer ticker.Stop()
	for {
		side, err := l.poll(ctx, m)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			m.noteFailure(side)
			m.problems.set(topic{kind: topicSurvey}, Problem{Registry: side.Name, Text: "cannot list the configurations: " + err.Error()})
		default:
			m.problems.set(topic{kind: topicSurvey})
		}
		if len(sweep) == 0 {
			m.mu.Lock()
			sweep = slices.Collect(maps.Keys(m.entries))
			m.mu.Unlock()
		}
		for n := 0; n < sweepSize && len(sweep) > 0 && err == nil && m.queue.length() < sweepSize; n++ {
			m.queue.add(sweep[0])
			sweep = sweep[1:]
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

func (m *Configs) noteFailure(side *ConfigSide) {
	if side == &m.from {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.failed = time.Now()
	}
}

// lister finds new configurations. Servers before Nacos 3 do not push them, so it counts them
// often, and lists a namespace when its number has changed.
type lister struct {
	counts map[string]int // of the source
	due    time.Time      // of the next complete listing
}

// poll returns the side that failed with its error.
func (l *lister) poll(ctx context.Context, m *Configs) (*ConfigSide, error) {
	if !time.Now().Before(l.due) {
		return l.listAll(ctx, m)
	}
	for namespace, before := range l.counts {
		n, err := m.from.Store.CountConfigs(ctx, namespace)
		if err == nil && n != before {
			var keys []admin.Listed
			if keys, err = m.from.Store.Configs(ctx, []string{namespace}, false); err == nil {
				l.counts[namespace] = n
				m.setListed(ctx, 0, namespace, keys)
			}
		}
		if err != nil {
			l.due = time.Time{}
			return &m.from, err
		}
	}
	return nil, nil
}

func (l *lister) listAll(ctx context.Context, m *Configs) (*ConfigSide, error) {
	began, counts := time.Now(), make(map[string]int)
	for n, side := range []*ConfigSide{&m.from, &m.to} {
		namespaces := m.namespaces
		if namespaces == nil {
			all, err := side.Store.Namespaces(ctx)
			if err != nil {
				return side, err
			}
			for _, namespace := range all {
				namespaces = append(namespaces, namespace.ID)
			}
		}
		keys, err := side.Store.Configs(ctx, namespaces, m.namespaces == nil)
		if err != nil {
			return side, err
		}
		m.setListed(ctx, n, "", keys)
		if n == 0 {
			for _, namespace := range namespaces {
				counts[namespace] = 0
			}
			for _, key := range keys {
				counts[key.Namespace]++
			}
		}
	}
	l.counts, l.due = counts, time.Now().Add(max(listPeriod, 20*time.Since(began)))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listed = true
	return nil, nil
}

// setListed records the keys that a side lists in a namespace, or in all if that is empty.
func (m *Configs) setListed(ctx context.Context, side int, namespace string, keys []admin.Listed) {
	m.mu.Lock()
	defer m.mu.Unlock()
	listed := make(map[admin.Key]bool, len(keys))
	for _, key := range keys {
		listed[key.Key] = true
		if m.entries[key.Key] == nil {
			m.entries[key.Key] = &entry{unwatch: m.watch(ctx, key.Key)}
		}
	}
	for key, e := range m.entries {
		if (namespace == "" || key.Namespace == namespace) && e.listed[side] != listed[key] {
			e.listed[side] = listed[key]
			if m.listed {
				m.queue.addFirst(key)
			} else {
				m.queue.add(key)
			}
		}
	}
}

// watch follows a key at the source until the result is called.
func (m *Configs) watch(ctx context.Context, key admin.Key) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	m.watches.Go(func() {
		for pause := retryPause; ; pause = min(2*pause, time.Minute) {
			_ = m.from.Watch(ctx, key, func() { m.queue.addFirst(key) }) // meanwhile the sweep finds changes, and reports errors
			select {
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
		}
	})
	return cancel
}

// compare brings one configuration in line.
func (m *Configs) compare(ctx context.Context, key admin.Key) {
	m.mu.Lock()
	e := m.entries[key]
	m.mu.Unlock()
	if e == nil {
		return
	}
	side, conflict, err := m.copy(ctx, key, e)
	t := topic{topicConfig, key.String()}
	switch {
	case ctx.Err() != nil:
	case admin.Refused(err):
		m.problems.set(t, Problem{Name: key.String(), Registry: side.Name, Text: err.Error()})
		m.queue.addAfter(key, listPeriod)
	case err != nil: // the listing reports that a server is away
		m.noteFailure(side)
		m.queue.addAfter(key, retryPause)
	case conflict != "":
		m.problems.set(t, Problem{Name: key.String(), Registry: side.Name, Text: conflict})
	default:
		m.problems.set(t)
	}
}

func equal(a, b admin.Config) bool { return len(admin.Differences(a, b)) == 0 }

// union returns a hint with the gray releases of two configurations.
func union(a, b admin.Config) admin.Config {
	all := make(map[string]admin.Version)
	maps.Copy(all, a.Versions)
	maps.Copy(all, b.Versions)
	return admin.Config{Versions: all}
}

// copy copies a configuration if it has changed. It returns a conflict or an error with its side.
func (m *Configs) copy(ctx context.Context, key admin.Key, e *entry) (side *ConfigSide, conflict string, err error) {
	listed := admin.Listed{Key: key}
	want, err := m.from.Store.Config(ctx, listed, e.source)
	if err != nil {
		return &m.from, "", err
	}
	have, err := m.to.Store.Config(ctx, listed, union(want, e.source))
	if err != nil {
		return &m.to, "", err
	}
	if !equal(want, have) && len(have.Versions) > 1 { // the source may have gray releases that it does not list
		if want, err = m.from.Store.Config(ctx, listed, have); err != nil {
			return &m.from, "", err
		}
	}
	if want.Exists() {
		e.missingSince = time.Time{}
	} else {
		e.missingSince = cmp.Or(e.missingSince, time.Now())
	}
	if equal(want, have) {
		m.agree(key, e, want, have)
		return nil, "", nil
	}
	switch edited, side, err := m.isEdited(ctx, key, e, want, have); {
	case err != nil:
		return side, "", err
	case edited:
		return &m.to, describeConflict(want, have), nil
	}
	if !want.Exists() {
		if rest, mass := m.deletionWaits(e); mass {
			return &m.from, "it is not deleted, because half of the configurations are missing here; restore them, or delete them on both sides", nil
		} else if rest > 0 {
			m.queue.addAfter(key, rest)
			return nil, "", nil
		}
	}
	return m.write(ctx, e, admin.Change{Key: key, Have: have, Want: want})
}

func (m *Configs) write(ctx context.Context, e *entry, c admin.Change) (side *ConfigSide, conflict string, err error) {
	failure := m.to.Store.Write(ctx, c)
	now, err := m.to.Store.Config(ctx, admin.Listed{Key: c.Key}, union(c.Want, c.Have))
	if err != nil {
		return &m.to, "", cmp.Or(failure, err)
	}
	if equal(now, c.Want) {
		m.log.Info("copied a configuration", "name", c.String(), "registry", m.to.Name, "deleted", !now.Exists())
		m.mu.Lock()
		m.copied++
		m.mu.Unlock()
		m.agree(c.Key, e, c.Want, now)
		return nil, "", nil
	}
	if isBetween(now, c.Have, c.Want) { // a part was written, which is no edit of the receiver
		m.agree(c.Key, e, c.Want, now)
	}
	m.queue.addAfter(c.Key, retryPause)
	return &m.to, "it does not show the written " + strings.Join(admin.Differences(c.Want, now), ", "), failure
}

// isBetween reports whether each version of c is as in a or as in b. Nacos writes one version after
// another, and shows tagged ones with a delay.
func isBetween(c, a, b admin.Config) bool {
	fromB := admin.Changed(c, b)
	return !slices.ContainsFunc(admin.Changed(c, a), func(name string) bool { return slices.Contains(fromB, name) })
}

// agree records that the receiver has what it can take of the source.
func (m *Configs) agree(key admin.Key, e *entry, source, receiver admin.Config) {
	e.source, e.receiver = source, receiver
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.agreed = true; !source.Exists() && !receiver.Exists() {
		e.unwatch()
		delete(m.entries, key)
	}
}

// isEdited reports whether somebody has changed the receiver's configuration. If the mirror has not
// seen both sides agree, the servers tell: by the author of the last change, or by their histories.
// A copy that the source never had counts as edited, since it was imported from another server.
// With an error it returns the side that failed.
func (m *Configs) isEdited(ctx context.Context, key admin.Key, e *entry, want, have admin.Config) (bool, *ConfigSide, error) {
	m.mu.Lock()
	agreed := e.agreed
	m.mu.Unlock()
	switch {
	case agreed:
		return !isBetween(have, e.receiver, e.source), nil, nil
	case have.Copied && want.Exists():
		return false, nil, nil
	}
	ours, err := m.to.Store.History(ctx, key)
	switch {
	case admin.Refused(err):
		return have.Exists() || have.Edited, nil, nil
	case err != nil || !have.Exists() && len(ours) == 0:
		return false, &m.to, err
	}
	theirs, err := m.from.Store.History(ctx, key)
	switch {
	case admin.Refused(err):
		return true, nil, nil
	case have.Copied:
		return len(theirs) == 0, &m.from, err
	default:
		return !isBehind(have, ours, want, theirs), &m.from, err
	}
}

// isBehind reports whether a receiver has only missed changes of the source: the source had its
// content, and the receiver never had one of those that followed. After a rollback, only the first
// is true. ours and theirs are the histories, in which a deletion is an empty content. They do not
// tell who has changed attributes or gray releases.
func isBehind(have admin.Config, ours []admin.Version, want admin.Config, theirs []admin.Version) bool {
	content := have.Versions[""].Content
	if content == want.Versions[""].Content || slices.ContainsFunc(admin.Changed(have, want), func(name string) bool { return name != "" }) {
		return false
	}
	later := map[string]bool{want.Versions[""].Content: true}
	for _, v := range slices.Backward(theirs) {
		if v.Content == content {
			return !slices.ContainsFunc(ours, func(v admin.Version) bool { return later[v.Content] })
		}
		later[v.Content] = true
	}
	return false
}

func describeConflict(want, have admin.Config) string {
	const advice = "; make both sides equal, and it is mirrored again"
	switch {
	case !have.Exists():
		return "conflict: it was deleted here" + advice
	case !want.Exists() && have.Copied:
		return "conflict: it was imported, and the source has neither it nor its history" + advice
	case !want.Exists():
		return "conflict: it was created or edited here, and the source does not have it" + advice
	default:
		return "conflict: it was edited here, and differs in " + strings.Join(admin.Differences(want, have), ", ") + advice
	}
}

// deletionWaits returns how long a configuration that the source lacks must stay. mass is true if
// the source lacks so many that it has probably lost its database.
func (m *Configs) deletionWaits(e *entry) (rest time.Duration, mass bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	lacking, total := 0, 0
	for _, other := range m.entries {
		if other.agreed || other.listed[1] {
			if total++; !other.listed[0] {
				lacking++
			}
		}
	}
	rest = max(m.grace-time.Since(m.failed), min(emptyHold, m.grace)-time.Since(e.missingSince))
	if e.listed[0] || !m.listed { // the next list tells whether others are missing, too
		rest = max(rest, countPeriod)
	}
	return rest, rest <= 0 && lacking >= massLoss && 2*lacking >= total
}

// ConfigStatus is how far a mirror of configurations is.
type ConfigStatus struct {
	From string `json:"from"`
	To   string `json:"to"`
	// Configs counts the configurations that either side has, and Waiting those that were not
	// compared yet or wait for their deletion. Copied counts the changes since the start.
	Configs  int       `json:"configs"`
	Waiting  int       `json:"waiting"`
	Copied   int       `json:"copied"`
	Problems []Problem `json:"problems,omitempty"`
}

// Status returns the present state.
func (m *Configs) Status() ConfigStatus {
	status := ConfigStatus{From: m.from.Name, To: m.to.Name, Problems: m.problems.list()}
	reported := make(map[string]bool)
	for _, p := range status.Problems {
		reported[p.Name] = true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	status.Configs, status.Copied = len(m.entries), m.copied
	for key, e := range m.entries {
		if (!e.agreed || !e.listed[0]) && !reported[key.String()] {
			status.Waiting++
		}
	}
	return status
}
