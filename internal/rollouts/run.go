package rollouts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// run is one rollout in a server, and the [Target] of its engine. Only its record is shared, under the lock of the runner.
type run struct {
	*Request
	runner *Runner
	record *record
	sum    catalog.MD5 // of the content
	// continues is set if the request had no content, and has got that of an existing step.
	continues bool

	base  int64     // the normal version at the start
	limit int       // see [Runner.status]
	seen  time.Time // of the last status
	// verdict is that of the engine, from the start of the steps.
	verdict *Verdict
	// begun gets the result of the first step, once.
	begun    chan error
	hasBegun bool
}

// execute goes through the steps, promotes the content, and records why that has failed.
func (one *run) execute(ctx context.Context, r *Rollout) {
	one.verdict = &r.Verdict
	st := &Stepper{Rollouts: []*Rollout{r}, Voice: r.voice, Steps: one.Steps, Hold: one.Hold}
	st.Looked = func(holdEnds time.Time) {
		one.change(func(rec *record) {
			rec.HoldEnds, rec.RolloutClients, rec.Excused = max(holdEnds.UnixMilli(), 0), r.Verdict.RolloutClients, verdictOf(&r.Status).Excused
		})
	}
	err := st.Run(ctx)
	st.Looked(time.Time{})
	if err == nil {
		err = one.promote(ctx, r.Version)
	}
	if !one.hasBegun {
		one.begun <- err
		return
	}
	var why phrase.Phrase
	if err != nil {
		why = reasonOf(ctx, err)
		one.runner.log.Warn("a rollout has ended without a promotion", "config", r.key.String(), "percent", r.Percent, "state", r.State, "err", err)
	}
	// The versions tell whether it was promoted or aborted.
	one.change(func(rec *record) {
		rec.State, rec.Why, rec.Stopped = opsv1.RolloutUnfinished, why, time.Now().UnixMilli()
	})
}

// reasonOf words the error that has ended a run.
func reasonOf(ctx context.Context, err error) phrase.Phrase {
	harm, isHarm := errors.AsType[*HarmError](err)
	switch why := phrase.Of(err); {
	case isHarm && harm.AbortErr != nil:
		return phrase.New("rollout-abort-failed", "%{cause}v, but the server could not take the step back", "{cause}服务端未能撤回这一批。", harm)
	case ctx.Err() != nil && !isHarm:
		return runnerStopped()
	case why.Code != "":
		return why
	}
	return phrase.New("rollout-failed", "the server could not go on: %{cause}v", "服务端无法继续。原始信息：{cause}", err)
}

func runnerStopped() phrase.Phrase {
	return phrase.New("rollout-runner-stopped", "the server that ran the rollout has stopped", "执行这次分批发布的服务端已停止。")
}

func (one *run) change(f func(*record)) {
	one.runner.mu.Lock()
	defer one.runner.mu.Unlock()
	f(one.record)
}

// serverVoice is the [Voice] of a run. It logs the progress, and adds warnings to the record.
type serverVoice struct{ run *run }

// Say implements [Voice].
func (v serverVoice) Say(format string, args ...any) {
	v.run.runner.log.Debug("a rollout reports", "config", v.run.record.String(), "text", fmt.Sprintf(format, args...))
}

// Note implements [Voice].
func (v serverVoice) Note(format string, args ...any) { v.Say(format, args...) }

// NoteUnanswered implements [Voice].
func (v serverVoice) NoteUnanswered(list []opsv1.Unanswered) {
	for _, m := range list {
		v.Say("the member %s does not answer: %s", m.Server, m.Problem)
	}
}

// Warn implements [Voice]. A warning replaces an earlier one with the same code.
func (v serverVoice) Warn(p phrase.Phrase) {
	warning := opsv1.RolloutWarning{Warning: p.Text, WarningCode: phrase.Decode[opsv1.Phrase](p.Code)}
	v.run.change(func(rec *record) {
		// Readers share the old list.
		others := slices.DeleteFunc(slices.Clone(rec.Warnings), func(w opsv1.RolloutWarning) bool { return w.WarningCode.Code == p.Code.Name() })
		rec.Warnings = append(others, warning)
	})
}

// Name implements [Voice].
func (v serverVoice) Name(key opsv1.ConfigKey) string { return key.DataID }
