package detect

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

const (
	second = int64(1000)
	// roundTime is the time between two rounds of judging, and between two questions to the other
	// members.
	roundTime = time.Second
	// minListLife is the least time for which readers get the same list.
	minListLife = 200 * time.Millisecond
	// settleSlack is added to the reconnect time, at whose end the remaining instances are removed.
	settleSlack = 5 * second
	// maxLogged limits the log lines about opened and ended problems in one round.
	maxLogged = 20
)

// Config connects a [Monitor] to the rest of the server.
type Config struct {
	Registry Registry
	// Configs has the listeners. Only the monitor may call its Take methods, and read its Published.
	Configs *configs.Store
	// Source reports the problems of other components. The other members are told of them.
	Source problem.Source
	// OwnView reports the problems that each member judges for itself, such as which members are
	// down. It may be nil.
	OwnView problem.Source
	// OwnEnds says why problems of OwnView have ended, by their IDs, unless they have recovered. It may be nil.
	OwnEnds func() map[string]problem.End
	// Silence returns the silence that covers a problem, or nil. It may be nil.
	Silence func(*problem.Problem) *problem.Silence
	// Resolutions returns the resolutions of the last day, oldest first. It may be nil.
	Resolutions func() []problem.Resolution
	// MustRun says since when applications are marked "must run". Its result must not change later. It may be nil.
	MustRun func() map[application.Key]int64
	// IsSuperseded returns the value of [judge.Change.IsSuperseded]. It may be nil.
	IsSuperseded func(registry.ServiceKey) bool
	// PrimaryOf says at which site a configuration can be changed, if it is a copy. It may be nil.
	PrimaryOf func(*catalog.Config) (site, url string, copied bool)
	// Members is nil on a standalone server.
	Members members.Cluster
	// HasLeader reports whether this member has contact with a leader. It is needed only with Members.
	HasLeader func() bool
	// Storage keeps the state of the judge over a restart. It may be nil.
	Storage Storage
	// ReconnectTime is how long clients may need to return after a restart or the loss of a member.
	ReconnectTime time.Duration
	// Now returns the time of the cluster in milliseconds.
	Now    func() int64
	Logger *slog.Logger
}

// Monitor finds the open problems. It is safe for concurrent use.
type Monitor struct {
	cfg   Config
	log   *slog.Logger
	queue changeQueue
	run   string // identifies this run of this member
	// saveNow asks [Monitor.keepSaving] not to wait for its next turn. Its capacity is 1.
	saveNow      chan struct{}
	refusedBeats refusedBeats

	// mu guards the remaining fields. The registry, the configurations, and the functions of cfg but the sources are
	// called with it, so they must not call the monitor.
	mu        sync.Mutex
	judge     *judge.Judge
	factLog   factLog
	peers     map[string]*peer          // by member ID
	postponed map[listKey]*judge.Demand // see [Monitor.addDemand]
	startedAt int64                     // 0 before Run
	lastNow   int64                     // see [Monitor.noteTime]
	// restoredAt is when this server started from a backup, or 0.
	restoredAt int64
	coverage   coverage
	// hadLeaderAt is when this member last had a leader.
	hadLeaderAt int64
	// copyAt is when this member should copy the state of another member's judge, or 0.
	copyAt int64
	// missedFactsAt is when a member answered again after longer than facts are kept, or 0.
	missedFactsAt int64
	// unsettledUntil is when the clients of a lost or restarted member have had their time to return.
	unsettledUntil int64
	demandsRead    int64 // when the callers of all services were last read
	urgentRead     int64 // when the callers of empty lists were last read
	usesRead       int64 // when all listeners were last read

	shared    []problem.Problem // what the other members are told
	incidents []uint32          // see [report.Incidents]
	list      *List
	order     []int         // see [sortByUrgency]
	basis     listBasis     // of list
	listedAt  time.Time     // when list was finished
	listTook  time.Duration // how long that round took
	// endsKey identifies judgedEnds by their number and their first and last time.
	endsKey    [3]int64
	judgedEnds map[string]problem.End // see [Monitor.ends]
	resolved   map[string]problem.End // see [Monitor.withoutResolved]

	// refusals explain the timeouts that the problems name. ownRefusals has those of this member, which the others are
	// told. Each round makes new maps.
	refusals, ownRefusals map[instanceID]refusal

	wordings wordings

	callerSource CallerSource
	callers      map[string]problem.Callers // by incident
}

// New returns a monitor. It must get the events of the registry, through [Monitor.Emit].
func New(cfg Config) *Monitor {
	m := &Monitor{
		cfg:   cfg,
		log:   cfg.Logger.With("component", "problems"),
		queue: changeQueue{full: make(chan struct{}, 1)},
		run:   rand.Text()[:12],
		judge: judge.New(),
		peers: map[string]*peer{},
		list:  &List{},

		saveNow:   make(chan struct{}, 1),
		postponed: map[listKey]*judge.Demand{},
		resolved:  map[string]problem.End{},
	}
	if cfg.Members != nil {
		cfg.Members.Handle(callProblems, m.answer)
	}
	return m
}

// Run judges once a second until ctx ends, and then returns nil. Start it when the registry and the
// configurations are loaded.
func (m *Monitor) Run(ctx context.Context) error {
	m.start()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { m.keepNamingCallers(ctx) })
	if m.cfg.Members != nil {
		tasks.Go(func() { m.askMembers(ctx) })
		tasks.Go(func() { m.tellListeners(ctx) })
	}
	if m.cfg.Storage != nil {
		tasks.Go(func() { m.keepSaving(ctx) })
	}
	rounds := time.NewTicker(roundTime)
	defer rounds.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-rounds.C:
			m.recentList(minListLife) // alerts need a round every second
		case <-m.queue.full:
			m.mu.Lock()
			m.applyChanges()
			m.mu.Unlock()
		}
	}
}

func (m *Monitor) start() {
	loaded, origin := m.load()
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.cfg.Now()
	m.startedAt = now
	m.lastNow = now
	m.coverage = coverage{Origin: cmp.Or(origin, now), Started: now, Since: now}
	m.hadLeaderAt = now
	m.copyAt = now
	hasInstances := m.useJudge(loaded)
	if hasInstances || m.judge.Revision() != 0 || m.restoredAt != 0 {
		m.unsettle() // this is a restart, so clients may be on their way back
	}
}

// NoteRestore says that the server has started from a backup, which has no ephemeral instances. A service that
// has subscribers and gets no instance is then a problem.
func (m *Monitor) NoteRestore() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.restoredAt = m.cfg.Now()
	m.judge.NoteRestore(m.restoredAt)
}

// unsettle begins the time in which clients may be looking for a member.
func (m *Monitor) unsettle() { m.unsettledUntil = m.cfg.Now() + m.settleTime() }

func (m *Monitor) settleTime() int64 { return m.cfg.ReconnectTime.Milliseconds() + settleSlack }

// List returns the open problems, judged up to a second ago; see also [longList]. It does not wait for other members, which
// report once a second.
func (m *Monitor) List() *List { return m.recentList(roundTime) }

// Latest returns the list of the last round. Unlike [Monitor.List], it never starts a round.
func (m *Monitor) Latest() *List {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.list
}

// recentList returns the latest list if that is fresh, and otherwise judges again.
func (m *Monitor) recentList(maxAge time.Duration) *List {
	m.mu.Lock()
	list := m.list
	isFresh := m.startedAt == 0 || m.isListFresh(maxAge)
	m.mu.Unlock()
	if isFresh {
		return list
	}
	reported := m.sourceProblems()
	var viewed []problem.Problem
	if m.cfg.OwnView != nil {
		viewed = m.cfg.OwnView()
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isListFresh(maxAge) {
		return m.list
	}
	began := time.Now()
	now := m.cfg.Now()
	result := m.round(now)
	m.explainTimeouts(&result, now)
	m.shared = reported
	if now >= m.unsettledUntil {
		m.shared = append(m.shared, m.delayedExpiries(result.Incidents)...)
	}
	m.judgedEnds = m.ends(result.Ends)
	ofMembers := m.withoutResolved(slices.Concat(m.shared, m.peerProblems(now)))
	others := slices.Concat(m.clientProblems(ofMembers, now), ofMembers, viewed)
	basis := basisOf(&result, others, now)
	if m.canKeepList(&basis) {
		m.list.date(m.shared)
	} else {
		m.list, m.basis = m.newList(append(m.describe(&result), others...), now), basis
		m.list.Ends = m.withOtherEnds(m.judgedEnds)
	}
	m.listedAt = time.Now()
	m.listTook = m.listedAt.Sub(began)
	return m.list
}

// isListFresh reports whether the latest list can be reused. Rounds are slow in a large outage, when many people ask.
// A list lasts four times as long as its round took, up to maxAge, so that readers rarely start a slow round.
func (m *Monitor) isListFresh(maxAge time.Duration) bool {
	life := max(4*m.listTook, minListLife)
	return time.Since(m.listedAt) < min(life, maxAge)
}

// Invalidate makes the next call of [Monitor.List] judge again, so that it shows a decision that was just stored.
func (m *Monitor) Invalidate() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listedAt = time.Time{}
}

// round lets the judge apply its rules to the newest facts.
func (m *Monitor) round(now int64) judge.Result {
	if m.cfg.Members != nil {
		m.noteLeader(m.cfg.HasLeader(), now)
	}
	m.collect(now)
	result := m.judge.Round(m.moment(now))
	m.incidents = nil
	if m.cfg.Members != nil && m.hadLeaderAt == now {
		m.incidents = fingerprints(result.Incidents)
	}
	return result
}

func (m *Monitor) moment(now int64) judge.Moment {
	moment := judge.Moment{
		Now:            now,
		Unsettled:      now < m.unsettledUntil,
		ReconnectTime:  m.settleTime(),
		Config:         m.cfg.Configs.Peek,
		HasNetworkMark: m.hasNetworkMark,
		Answering:      []string{m.run},
	}
	for _, p := range m.peers {
		if p.failure == "" {
			moment.Answering = append(moment.Answering, p.run)
		}
	}
	if m.cfg.Resolutions != nil {
		moment.Resolutions = pastResolutions(m.cfg.Resolutions(), now)
	}
	if m.cfg.MustRun != nil {
		moment.MustRun = m.cfg.MustRun()
	}
	return moment
}

// ends returns the judge's part of [List.Ends]. It reuses the map of the last list if the ends have not changed.
func (m *Monitor) ends(ends []judge.End) map[string]problem.End {
	if len(ends) == 0 {
		return nil
	}
	key := [...]int64{int64(len(ends)), ends[0].At, ends[len(ends)-1].At}
	if key == m.endsKey && m.judgedEnds != nil {
		return m.judgedEnds
	}
	m.endsKey = key
	return endsByID(ends)
}

// delayedExpiries returns the problems of the services that the brake holds. Each belongs to the incident of its
// application, which usually follows.
func (m *Monitor) delayedExpiries(incidents []*judge.Incident) []problem.Problem {
	held := m.cfg.Registry.HeldServices()
	if len(held) == 0 {
		return nil
	}
	refused := m.refusedEntries(incidents)
	list := make([]problem.Problem, 0, len(held))
	for _, key := range held {
		p := expiryDelayedProblem(key)
		app := m.judge.ProviderOf(key)
		p.Application = app.Name
		p.Incident = app.String()
		if e := refused[key]; e != nil {
			r := m.refusalOf(key, e.Last)
			p.Cause = r.describe(e.Last)
			p.Advice = r.adviceOr(p.Advice, m.cfg.Now())
		}
		list = append(list, p)
	}
	return list
}

// sourceProblems returns the problems of other components, with the name of this member in the local ones.
func (m *Monitor) sourceProblems() []problem.Problem {
	list := slices.Clone(m.cfg.Source())
	if m.cfg.Members == nil {
		return list
	}
	for i := range list {
		if p := &list[i]; p.Local {
			self := m.cfg.Members.Address()
			p.Subject = self + "/" + p.Subject
			p.Summary = problem.Textf("Member %s: %s", "节点 %s：%s", self, p.Summary)
		}
	}
	return list
}
