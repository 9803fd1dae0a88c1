package rollouts

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// API is the [catalog.Author.API] of the versions that a [Runner] makes. No client can choose it.
const API = "rollout"

// The limits of a [Request].
const (
	MaxSteps = 10
	MinHold  = time.Second
	MaxHold  = time.Hour
)

const (
	// maxRunning limits the rollouts that one member runs, and maxEnded those whose details it remembers.
	maxRunning = 20
	maxEnded   = 200
	// defaultHold is that of the command.
	defaultHold = 2 * time.Minute
	// waitTimeout is [Options.WaitTimeout] in a server.
	waitTimeout = time.Minute
	// startPatience is how long a start waits for a member. One that has crashed counts as stopped by then.
	startPatience = 7 * time.Second
)

// ErrBusy means that a member cannot run another rollout.
var ErrBusy = phrase.Errorf("rollouts-too-many", "this server runs %{limit}d rollouts, which is the limit; try again when one has ended",
	"该服务端正在执行 {limit} 个分批发布，已达上限。请等其中一个结束后再试。", maxRunning)

// Request asks a [Runner] for a rollout. It must share no memory with the request of a client.
type Request struct {
	// Change has the key, the content and the attributes. Without a content, it continues a gray release for a percentage.
	Change catalog.Change
	// Plan has up to [MaxSteps] steps, and a hold between [MinHold] and [MaxHold]. Its empty fields get the values of
	// the rollout that continues, or else the defaults of the command.
	Plan
	// Author and Syntax are those of each write. Permissions returns what the author may do at present.
	Author      catalog.Author
	Syntax      configs.SyntaxPolicy
	Permissions func() configs.Permissions
	// IfVersion is the normal version that the caller has seen, or nil. IfRelease is the step that it has seen, or 0.
	IfVersion *int64
	IfRelease int64
	// IfPlan is the [opsv1.Config.Plan] that the caller has seen, or empty.
	IfPlan string
	// MinListeners and SkipSites are those of [Options].
	MinListeners int
	SkipSites    bool
	// Accepted has the objections that the caller accepts.
	Accepted confirm.Accepted
	DryRun   bool
}

// Deps connect a [Runner] to the rest of the server.
type Deps struct {
	Store *configs.Store
	// StatusOf returns the answer of GET /config/status for a report on the listeners.
	StatusOf func(context.Context, configs.ListenQuery, configs.Report) opsv1.ConfigStatus
	// IsCopy reports whether this site follows the primary from which it has a configuration. It does not block.
	IsCopy func(*catalog.Config) bool
	// Members is nil on a standalone server.
	Members members.Cluster
	Budget  *budget.Budget
	Log     *slog.Logger
}

// Runner runs rollouts in a server. It keeps their progress in memory only: the versions of a configuration have the
// plan, and say how far it has come. So a rollout whose member stops stays at its step until somebody continues it.
//
// Every write has the version of the step as its condition. If two members run the same rollout, one advances and the
// other stops. A Runner is safe for concurrent use.
type Runner struct {
	deps Deps
	log  *slog.Logger

	work    chan func(context.Context)
	stopped chan struct{} // closed when [Runner.Run] accepts no more work

	mu       sync.Mutex
	records  []*record // the oldest first
	watchers map[opsv1.ConfigKey]watcher
	problems []problem.Problem
}

// NewRunner returns a runner without rollouts.
func NewRunner(deps Deps) *Runner {
	rn := &Runner{
		deps: deps, log: deps.Log.With("component", "rollouts"),
		work: make(chan func(context.Context)), stopped: make(chan struct{}), watchers: map[opsv1.ConfigKey]watcher{},
	}
	if deps.Members != nil {
		deps.Members.Handle(callRecords, rn.answerRecords)
	}
	return rn
}

// Run runs the rollouts until ctx ends. They then stay at their steps.
func (rn *Runner) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	defer close(rn.stopped)
	all.Go(func() { rn.findUnfinished(ctx) })
	for {
		select {
		case work := <-rn.work:
			all.Go(func() { work(ctx) })
		case <-ctx.Done():
			return nil
		}
	}
}

// Start begins a rollout, or continues one with the same content. It returns when the first step is stored, and the rollout
// outlasts ctx. If a member runs that rollout already, with the same plan, Start only describes it.
//
// An error is that of the store or of ctx, [ErrBusy], a [*confirm.Objections], or a phrase that says why the rollout cannot start.
func (rn *Runner) Start(ctx context.Context, req *Request) (*opsv1.Rollout, error) {
	one, err := rn.newRun(ctx, req)
	if err != nil {
		return nil, err
	}
	key := req.Change.Key
	options := Options{WaitTimeout: waitTimeout, MinListeners: req.MinListeners, SkipSites: req.SkipSites}
	r := New(serverVoice{one}, one, options, opsv1.ConfigKey(key), req.Change.Content)
	if err := r.Prepare(ctx, startPatience, req.Accepted); err != nil {
		return nil, err
	}
	if r.State == opsv1.ConfigUnchanged {
		return &opsv1.Rollout{ConfigKey: r.key, State: r.State, Version: r.Base}, nil
	}
	if r.Version != 0 {
		switch now, err := rn.Describe(ctx, key); {
		case err != nil:
			return nil, err
		case now != nil && (now.State == opsv1.RolloutRunning || now.Ended != 0):
			return ifSamePlan(now, req)
		}
	}
	one.record.Percent, one.record.Release = r.Percent, r.Version
	if req.DryRun {
		plan := one.record.Rollout
		r.preview(&plan)
		return &plan, nil
	}
	if err := rn.launch(ctx, one, r); err != nil && !rn.hasStepOf(key, r) {
		return nil, err
	}
	now, err := rn.Describe(ctx, key)
	if err != nil || now == nil || one.hasBegun {
		return now, err
	}
	return ifSamePlan(now, req) // another request has come first
}

// ifSamePlan returns now, or an error if it runs with other remaining steps or another hold than a request asks for. The
// stored plan cannot tell, because a run that continues a step may not have stored its own yet.
func ifSamePlan(now *opsv1.Rollout, req *Request) (*opsv1.Rollout, error) {
	isSame := slices.Equal(StepsFrom(now.Percent, now.Steps), StepsFrom(now.Percent, req.Steps)) && now.HoldMillis == req.Hold.Milliseconds()
	if isSame || now.State != opsv1.RolloutRunning {
		return now, nil
	}
	plan := Plan{Steps: now.Steps, Hold: time.Duration(now.HoldMillis) * time.Millisecond}
	return nil, phrase.Errorf("rollout-other-plan", "%{user}s is already rolling this content out with another plan (%s). To use yours, stop that rollout first",
		"{user} 已在按另一个计划分批发布该内容。要使用你的计划，请先停止那次分批发布。", textvalue.Printable(cmp.Or(now.User, "-")), plan.Describe())
}

// newRun completes a request with the content and the plan of the rollout that it continues.
func (rn *Runner) newRun(ctx context.Context, req *Request) (*run, error) {
	if err := rn.deps.Store.CheckCurrent(ctx); err != nil {
		return nil, err
	}
	if err := rn.deps.Store.CheckUpgraded(ctx); err != nil {
		return nil, err
	}
	one := &run{Request: req, runner: rn, continues: req.Change.Content == "", limit: firstLimit, seen: time.Now(), begun: make(chan error, 1)}
	c := rn.deps.Store.Peek(req.Change.Key)
	step := c.Live(Release)
	switch {
	case one.continues && step == nil:
		return nil, command.Refusal(command.ConfigNotFound, "", "",
			phrase.New("gray-not-found", "%s has no rollout to continue; include the content to start one", "该灰度发布已经结束。", req.Change.Key))
	case one.continues:
		req.Change.Content, req.Change.DataKey = step.Content, step.DataKey
	}
	one.sum = catalog.Sum(req.Change.Content)
	var earlier Plan
	if step != nil && step.MD5 == one.sum {
		earlier = planOf(c, step)
	}
	if req.Steps == nil {
		req.Steps = earlier.Steps
	}
	if req.Steps == nil {
		req.Steps = []int{10, 50}
	}
	req.Hold = min(max(cmp.Or(req.Hold, earlier.Hold, defaultHold), MinHold), MaxHold) // a command has no such limits
	req.Message = cmp.Or(req.Message, earlier.Message)
	req.Author.API = API
	one.record = rn.newRecord(req)
	return one, nil
}

// hasStepOf reports whether a server has stored the first step of r, although its own write has failed. That happens to
// one of two equal requests.
func (rn *Runner) hasStepOf(key catalog.Key, r *Rollout) bool {
	step := rn.deps.Store.Peek(key).Live(Release)
	return step != nil && step.Number > r.Version && step.Author().API == API && step.MD5.String() == r.sum
}

// launch hands a prepared rollout to [Runner.Run], and waits for its first step.
func (rn *Runner) launch(ctx context.Context, one *run, r *Rollout) error {
	if isNew, err := rn.add(one.record); !isNew {
		return err
	}
	var err error
	select {
	case rn.work <- func(ctx context.Context) { one.execute(ctx, r) }:
		if err = <-one.begun; err == nil { // the write has a time limit
			return nil
		}
	case <-rn.stopped:
		err = context.Canceled
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	rn.mu.Lock()
	defer rn.mu.Unlock()
	rn.records = slices.DeleteFunc(rn.records, func(rec *record) bool { return rec == one.record })
	return err
}

func (rn *Runner) newRecord(req *Request) *record {
	rec := &record{Rollout: opsv1.Rollout{
		ConfigKey: opsv1.ConfigKey(req.Change.Key), State: opsv1.RolloutRunning, User: req.Author.User, ByServer: true,
		Steps: req.Steps, HoldMillis: req.Hold.Milliseconds(), Message: req.Message,
	}}
	if rn.deps.Members != nil {
		rec.Member = rn.deps.Members.Address()
	}
	return rec
}

// add stores the record of a new run, unless this member already continues the same step.
func (rn *Runner) add(rec *record) (isNew bool, err error) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	running := 0
	for _, other := range rn.records {
		if !other.isRunning() {
			continue
		}
		if other.ConfigKey == rec.ConfigKey && rec.Release != 0 && other.Release == rec.Release {
			return false, nil
		}
		running++
	}
	if running >= maxRunning {
		return false, ErrBusy
	}
	if len(rn.records)-running >= maxEnded {
		oldest := slices.IndexFunc(rn.records, func(other *record) bool { return !other.isRunning() })
		rn.records = slices.Delete(rn.records, oldest, oldest+1)
	}
	rn.records = append(rn.records, rec)
	return true, nil
}
