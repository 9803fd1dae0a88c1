package rollouts

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file makes a [run] a [Target]: it has the reads and writes of a rollout in a server.

const (
	// maxBlind is how long a run may be without a status. It is shorter than the minute after which the others take a
	// silent member as stopped, so a rollout that they call unfinished never goes on.
	maxBlind = 30 * time.Second
	// abortPatience is how long a run tries to take a harmful step back. A late abort is safe, because it has a condition.
	abortPatience = 5 * time.Minute
	// firstLimit is the number of listeners for which the first status reserves memory.
	firstLimit = 100
)

var errBlind = phrase.Errorf("rollout-blind", "the server could not watch the clients for %{limit}v", "服务端有 {limit} 无法观察客户端。", maxBlind)

// sender lets all runs share the turns of one client in the budget.
type sender struct{}

func (sender) BeginLargeWork() string { return API }
func (sender) Client() budget.Client  { return budget.Client{Disconnect: func() {}} }

// status answers a query. It reserves memory for limit listeners, and raises that to about as many as there are.
func (rn *Runner) status(ctx context.Context, key catalog.Key, q Query, limit *int) (opsv1.ConfigStatus, error) {
	began, store := time.Now(), rn.deps.Store
	request := rn.deps.Budget.NewRequest(ctx, sender{})
	defer request.End()
	if err := store.CheckCurrent(&request); err != nil {
		return opsv1.ConfigStatus{}, err
	}
	for {
		query := configs.ListenQuery{Key: key, After: q.After, Limit: *limit}
		if err := store.ReserveReport(&request, query); err != nil {
			return opsv1.ConfigStatus{}, err
		}
		if q.ProbedWithin > 0 {
			query.ProbedWithin = q.ProbedWithin + time.Since(began)
		}
		report := store.Report(&request, query)
		if len(report.ListenStatuses) >= report.Total || *limit == configs.MaxReported {
			return rn.deps.StatusOf(&request, query, report), nil
		}
		*limit = min(max(report.Total, *limit)*5/4, configs.MaxReported)
	}
}

// Status implements [Target].
func (one *run) Status(ctx context.Context, q Query) (opsv1.ConfigStatus, error) {
	status, err := one.runner.status(ctx, one.Change.Key, q, &one.limit)
	if time.Since(one.seen) > maxBlind { // also if the process was paused
		return status, errBlind
	}
	if err == nil {
		one.seen = time.Now()
	}
	return status, err
}

// Check implements [Target].
func (one *run) Check(ctx context.Context, current *opsv1.Config) error {
	key := one.Change.Key
	normal, step := LiveVersion(current, ""), LiveVersion(current, Release)
	switch {
	case one.IfPlan != "" && (current == nil || current.Plan != one.IfPlan): // the first step has these versions as its conditions
		return confirm.ErrChanged
	case normal == nil:
		return command.Refusal(command.ConfigNotFound, "", "", phrase.New("rollout-needs-config",
			"%{name}s does not exist, and a rollout requires an existing configuration", "{name} 不存在，分批发布只适用于已有的配置。", key))
	case one.continues && step == nil, one.IfRelease != 0 && (step == nil || step.Version != one.IfRelease):
		return phrase.Errorf("rollout-moved-on", "the rollout of %{name}s has changed meanwhile; read it again",
			"{name} 的分批发布刚刚发生了变化，请重新查看后再操作。", key)
	}
	one.base = normal.Version
	if one.IfVersion != nil && *one.IfVersion != one.base {
		return key.CheckVersion(&catalog.Version{Number: one.base}, *one.IfVersion)
	}
	// A dry run finds errors of syntax, exceeded limits, and a site that may not change the key.
	trial := one.Change
	if step != nil {
		trial = catalog.Change{Action: catalog.Delete, Key: key, GrayName: Release}
	} else if normal.MD5 != one.sum.String() {
		trial.Gray = &catalog.Rule{Percent: 100}
	}
	switch done, err := one.submit(ctx, configs.Request{Changes: []catalog.Change{trial}, Message: one.Message, DryRun: true}); {
	case err != nil:
		return err
	case step != nil && !one.continues && step.Author.API != API: // a second runner would cut the checks of a command short
		return phrase.Errorf("rollout-of-command",
			"%{name}s has a gray release for a percentage, which a command may be running; end it first, or take it over with a request without content",
			"{name} 已有按百分比的灰度发布，可能正由命令行执行。请先结束它。", key)
	case trial.Gray == nil && done.Op == catalog.Updated:
		return phrase.Errorf("rollout-only-attributes",
			"%{name}s has this content already, so there is nothing to roll out; publish the attributes at once",
			"{name} 的内容没有变化，无需分批发布。请直接发布属性的修改。", key)
	}
	return nil
}

// submit makes changes with the present permissions of the user, and returns the outcome of the last.
func (one *run) submit(ctx context.Context, r configs.Request) (catalog.Outcome, error) {
	rights := one.Permissions()
	if !rights.MayWrite(one.Change.Key) {
		return catalog.Outcome{}, phrase.Errorf("rollout-forbidden", "%{user}s may no longer change the configuration",
			"{user} 已没有修改该配置的权限。", one.Author.User)
	}
	r.UnknownReaders = map[catalog.Key]bool{}
	r.Author, r.Syntax, r.Accepted = one.Author, one.Syntax, one.Accepted
	done, err := one.runner.deps.Store.Submit(ctx, configs.Submission{Request: r, Permissions: rights})
	if err != nil {
		return catalog.Outcome{}, err
	}
	if r.UnknownReaders[one.Change.Key] {
		serverVoice{one}.Warn(configs.UnknownReadersNotice())
	}
	return done[len(done)-1], nil
}

// IsFinal implements [Target].
func (one *run) IsFinal(err error) bool {
	refusal, isRefusal := errors.AsType[*command.Error](err)
	_, isForbidden := errors.AsType[*configs.ForbiddenError](err)
	_, isObjected := errors.AsType[*confirm.Objections](err)
	return isRefusal && refusal.Code != command.Unavailable || isForbidden || isObjected ||
		phrase.Of(err).Code.Name() == "rollout-forbidden" || errors.Is(err, errBlind)
}

// Publish implements [Target].
func (one *run) Publish(ctx context.Context, rule opsv1.GrayRule, ifVersion int64) (version int64, err error) {
	one.change(func(rec *record) { rec.Storing, rec.HoldEnds = true, 0 })
	step := one.Change
	step.Gray, step.IfVersion = new(one.claim(catalog.Rule(rule))), &ifVersion
	// A rollback to the current version changes nothing. Its condition keeps a step from passing a hotfix.
	guard := catalog.Change{Action: catalog.Rollback, Key: step.Key, ToVersion: one.base, IfVersion: &one.base}
	note := one.Note()
	isRetry := false
	err = one.whileSighted(ctx, func(ctx context.Context) error {
		done, err := one.submit(ctx, configs.Request{Changes: []catalog.Change{guard, step}, Message: note.Text, MessageCode: note.Code})
		if err != nil && isRetry && one.IsFinal(err) {
			done.Version, err = one.storedStep(*step.Gray, ifVersion, err)
		}
		isRetry = true
		if err == nil {
			version, one.Change.Content = done.Version.Number, done.Version.Content // the catalog's copy
		}
		return err
	})
	one.change(func(rec *record) {
		rec.Storing = false
		if err == nil {
			rec.Percent, rec.Release = rule.Percent, version
		}
	})
	if err == nil && !one.hasBegun {
		one.hasBegun = true
		one.begun <- nil
	}
	return version, err
}

// claim returns the rule to store for a step. Taking over a step of somebody else, or with another plan, must make a
// version, although it selects the same clients. That version stops a command which still runs, and has the plan.
func (one *run) claim(rule catalog.Rule) catalog.Rule {
	step := one.runner.deps.Store.Peek(one.Change.Key).Live(Release)
	note := one.Note()
	if step == nil || *step.Gray != rule || step.Author().API == API && step.Message == note.Text && step.MessageCode == note.Code {
		return rule
	}
	return rule.Restated()
}

// storedStep returns the step that an earlier try has stored after all, or else refusal.
func (one *run) storedStep(rule catalog.Rule, ifVersion int64, refusal error) (*catalog.Version, error) {
	step := one.runner.deps.Store.Peek(one.Change.Key).Live(Release)
	if step == nil || step.Number <= ifVersion || step.Author().API != API || step.MD5 != one.sum || *step.Gray != rule {
		return nil, refusal
	}
	return step, nil
}

// promote gives the content to all clients, if the gray release is at the version release.
func (one *run) promote(ctx context.Context, release int64) error {
	// After a restore, the number alone may belong to another content.
	promotion := catalog.Change{Action: catalog.Promote, Key: one.Change.Key, GrayName: Release, IfVersion: &release, IfMD5: one.sum.String(), Overwrite: one.base}
	note := phrase.Plain(one.Message)
	if one.Message == "" {
		note = one.Note()
	}
	note = one.withFailures(note)
	return one.whileSighted(ctx, func(ctx context.Context) error {
		_, err := one.submit(ctx, configs.Request{Changes: []catalog.Change{promotion}, Message: note.Text, MessageCode: note.Code})
		return err
	})
}

// Abort implements [Target]. It needs no permission, because its condition lets it take back only the run's own step.
func (one *run) Abort(ctx context.Context, ifVersion int64, note phrase.Phrase) error {
	ctx, cancel := context.WithTimeout(ctx, abortPatience)
	defer cancel()
	note = one.withFailures(note)
	end := catalog.Change{Action: catalog.Delete, Key: one.Change.Key, GrayName: Release, IfVersion: &ifVersion}
	return one.retry(ctx, func(ctx context.Context) error {
		_, err := one.runner.deps.Store.Write(ctx, configs.Request{Changes: []catalog.Change{end}, Message: note.Text, MessageCode: note.Code, Author: one.Author})
		return err
	})
}

// withFailures adds the failed clients to the note of the last write, so that they outlast the memory of this member.
func (one *run) withFailures(note phrase.Phrase) phrase.Phrase {
	var clients []catalog.FailedClient
	for _, f := range one.verdict.Failures {
		clients = append(clients, catalog.FailedClient{Address: f.Address, App: f.App})
	}
	return catalog.WithFailures(note, one.verdict.Failed, clients)
}

// whileSighted makes a write that gives the content to further clients, as long as the last status is recent enough.
func (one *run) whileSighted(ctx context.Context, write func(context.Context) error) error {
	sighted, cancel := context.WithDeadline(ctx, one.seen.Add(maxBlind))
	defer cancel()
	if sighted.Err() != nil {
		return cmp.Or(ctx.Err(), errBlind)
	}
	return one.retry(sighted, write)
}

// retry repeats a write that has failed for the moment, as during an election, until ctx ends.
func (one *run) retry(ctx context.Context, write func(context.Context) error) error {
	for {
		if err := write(ctx); err == nil || one.IsFinal(err) || !sleep.For(ctx, MaxPause) {
			return err
		}
	}
}
