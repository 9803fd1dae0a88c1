package years

import (
	"context"
	"io/fs"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/cluster"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/members/memberstest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/replica"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/notify"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/problem/triage"
	"github.com/rollcall-registry/rollcall/internal/storage/state"
)

const (
	reconnectTime = 45 * time.Second
	// historyAge is short, so that each step removes old versions.
	historyAge = 5 * time.Minute
)

// member is one run of a server.
type member struct {
	cluster *testCluster
	place   int
	run     registry.MemberRun
	components

	events  naming.EventRelay
	disk    *disk // of the judge; nil if the member never restarts
	isOpen  atomic.Bool
	cutAt   atomic.Pointer[time.Time] // nil while the member has a leader
	backlog []entry                   // what was committed since then
	list    atomic.Pointer[detect.List]
	// rest stops the goroutines that wake has started.
	rest func()
}

// components are the parts of a member whose size is measured.
type components struct {
	table    state.Table
	core     *naming.Core
	replica  *replica.Replica
	traffic  *traffic.Controller
	tasks    *cluster.LeaderTasks
	configs  *configs.Store
	guard    *auth.Guard
	accounts *auth.Accounts
	desk     *triage.Desk
	monitor  *detect.Monitor
	notifier *notify.Notifier
}

// newMember connects the components as package server does. It starts nothing.
func (c *testCluster) newMember(place int, epoch uint64, saved *disk) *member {
	m := &member{cluster: c, place: place, run: registry.MemberRun{Member: "member-" + strconv.Itoa(place), Epoch: epoch}, disk: saved, rest: func() {}}
	logger := slog.New(slog.DiscardHandler)
	clock := leaseClock{time.Now()}

	store := registry.NewStore(registry.DefaultConfig(), &m.events)
	services := replica.NewState(store, clock)
	m.replica = replica.New(services, m)
	m.core = naming.NewClustered(naming.DefaultConfig(), store, m, clock, naming.NoHooks{}, naming.MemberDeps{
		Replica: m.replica, Sync: m.Sync, Unavailable: func(err error) error { return err },
		Others: new(memberstest.Cluster).Add(m.run.Member, m.run.Member),
	}, logger)
	m.traffic = traffic.New(m.core, store, nil)
	allAway := func(ids []registry.ClientID) []registry.ClientID { return ids }
	m.tasks = cluster.NewLeaderTasks(store, clock, peers{m}, reconnect.NewWaits(reconnectTime), allAway, logger)

	limits := configs.DefaultConfig()
	limits.HistoryAge = historyAge
	versions := configs.NewState(limits)
	m.configs = configs.New(versions, m, configs.Unlimited{}, configs.Options{Fetched: func(configs.Fetch) bool { return false }, Logger: logger})

	directory := auth.NewDirectory()
	m.guard, m.accounts = auth.New(auth.DefaultConfig(), directory, m, auth.Providers{}, time.Now)

	decisions := triage.NewState(func(triage.Decision) {})
	mustRun := triage.NewMarks(func(triage.Decision) {})
	judging := detect.Config{
		Registry: m.core, Configs: m.configs, Source: func() []problem.Problem { return nil },
		Silence:     func(p *problem.Problem) *problem.Silence { return decisions.Covering(p, time.Now()) },
		Resolutions: decisions.Resolutions, MustRun: mustRun.Since,
		ReconnectTime: reconnectTime, Now: func() int64 { return time.Now().UnixMilli() }, Logger: logger,
	}
	if saved != nil {
		judging.Storage = saved
	}
	m.monitor = detect.New(judging)
	m.list.Store(m.monitor.List())
	m.desk = &triage.Desk{
		State: decisions, Marks: mustRun, ServicesOf: m.monitor.ServicesOf, Log: m, Now: time.Now, Stored: m.monitor.Invalidate,
		Open: func() []problem.Problem { return m.monitor.List().Problems },
	}

	progress := notify.NewState()
	m.notifier = notify.New(notify.Config{Targets: []notify.Target{{Format: "webhook", URL: "https://hook.example/"}}, ConsoleURL: "https://console.example"}, notify.Deps{
		State: progress, Log: m, Versions: m.configs, Self: func() string { return m.run.Member }, Transport: c, Logger: logger,
		Problems: func() notify.View {
			list := m.list.Load()
			return notify.View{Open: list.Problems, Ends: list.Ends, Settled: list.Settled}
		},
	})

	m.table = state.Table{
		{Section: "accounts", Prefix: auth.CommandPrefix, FSM: auth.StateMachine{Directory: directory, Changed: func(auth.Change) {}}},
		{Section: "configs", Prefix: catalog.CommandPrefix, FSM: versions},
		{Section: "notify", Prefix: notify.CommandPrefix, FSM: progress},
		{Section: "triage", Prefix: triage.CommandPrefix, FSM: decisions},
		{Section: "must-run", Prefix: triage.MarkPrefix, FSM: mustRun},
		{FSM: services},
	}
	return m
}

// open ends the replay of the log.
func (m *member) open() {
	m.isOpen.Store(true)
	m.events.Open(m.monitor)
	if m.disk != nil {
		return
	}
	// Each call of Run begins with a new judge. This one is to last, so its rounds come from [member.tick] alone.
	ended, cancel := context.WithCancel(m.cluster.t.Context())
	cancel()
	m.cluster.must(m.monitor.Run(ended))
}

// wake starts the goroutines of the member.
func (m *member) wake() {
	ctx, cancel := context.WithCancel(m.cluster.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = m.replica.Run(ctx, nil) })
	running.Go(func() { _ = m.configs.Run(ctx) })
	if m.disk != nil {
		running.Go(func() { _ = m.monitor.Run(ctx) })
	}
	if m.IsLeader() {
		running.Go(func() { _ = m.notifier.Run(ctx) })
		running.Go(func() { m.configs.RemoveUnusedRevisions(ctx, m.revisionsInUse) })
		running.Go(func() { m.accounts.RemoveExpiredTokens(ctx, m.IsLeader) })
	}
	m.rest = func() {
		cancel()
		running.Wait()
	}
	synctest.Wait()
}

// tick does what a server does several times a second.
func (m *member) tick() {
	m.cluster.must(m.tasks.Expire(m.cluster.t.Context()))
	m.list.Store(m.monitor.List())
}

func (m *member) revisionsInUse() (revisions []string, known bool) {
	m.core.EachOwnership(func(o registry.Ownership) {
		if revision, ok := o.Instance.Metadata.Get(catalog.RevisionMetadata); ok {
			revisions = append(revisions, revision)
		}
	})
	return revisions, true
}

// leaseClock is the clock of a member that is never paused, so its lease time reaches ten years.
type leaseClock struct{ start time.Time }

func (c leaseClock) Now() command.Instant {
	return command.Instant{Wall: time.Now().UnixMilli(), Lease: time.Since(c.start)}
}

func (leaseClock) Paused() bool                            { return false }
func (c leaseClock) Age(lease time.Duration) time.Duration { return max(time.Since(c.start)-lease, 0) }
func (c leaseClock) Ago(age time.Duration) time.Duration   { return time.Since(c.start) - age }

// disk implements [detect.Storage].
type disk struct{ data []byte }

func (d *disk) Load() ([]byte, error) {
	if d.data == nil {
		return nil, fs.ErrNotExist
	}
	return d.data, nil
}

func (d *disk) Save(data []byte) error {
	d.data = data
	return nil
}
