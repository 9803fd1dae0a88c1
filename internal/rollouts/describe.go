package rollouts

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// callRecords is the path of the call that asks another member about its runs.
const callRecords = "config-rollouts"

// record is what a member knows about one of its runs, whose state is running or unfinished, or about a command.
type record struct {
	opsv1.Rollout
	// Storing is set while the run stores a step, whose version it does not know yet.
	Storing bool `json:"storing,omitempty"`
	// Why and Stopped say why and when the run has ended. Why is empty after a promotion.
	Why     phrase.Phrase `json:"why,omitzero"`
	Stopped int64         `json:"stopped,omitempty"`
	// Watcher is set for a command, whose state is manual.
	Watcher *watcher `json:"watcher,omitempty"`
}

func (rec *record) isRunning() bool { return rec.State == opsv1.RolloutRunning }

// ownRecords returns copies of the records for a key. For the zero key, it returns all, without their failures and excuses.
func (rn *Runner) ownRecords(key opsv1.ConfigKey) (list []record) {
	rn.mu.Lock()
	defer rn.mu.Unlock()
	for _, rec := range rn.records {
		switch key {
		case rec.ConfigKey:
			list = append(list, *rec)
		case opsv1.ConfigKey{}:
			list = append(list, *rec)
			list[len(list)-1].Failures, list[len(list)-1].Excused = nil, nil
		}
	}
	for id, w := range rn.watchers {
		if key == id || key == (opsv1.ConfigKey{}) {
			list = append(list, w.record(id))
		}
	}
	return list
}

// answerRecords answers the question of another member's [Runner.gather].
func (rn *Runner) answerRecords(_ context.Context, question []byte) ([]byte, error) {
	var key opsv1.ConfigKey
	if err := json.Unmarshal(question, &key); err != nil {
		return nil, err
	}
	return json.Marshal(rn.ownRecords(key))
}

// knowledge has the records of all members that answer.
type knowledge struct {
	records []record
	// hasGap is set if a member may run a rollout unseen.
	hasGap bool
}

// gather is [Runner.ownRecords] for the whole cluster.
func (rn *Runner) gather(ctx context.Context, key opsv1.ConfigKey) knowledge {
	k := knowledge{records: rn.ownRecords(key)}
	if rn.deps.Members == nil {
		return k
	}
	question, _ := json.Marshal(key) // it has only strings
	for _, reply := range rn.deps.Members.Ask(ctx, callRecords, question) {
		var list []record
		switch {
		case reply.Stopped: // it runs no rollouts
		case reply.Err != nil || json.Unmarshal(reply.Answer, &list) != nil:
			k.hasGap = true
		default:
			k.records = append(k.records, list...)
		}
	}
	return k
}

// about returns the record of the run that has a step now, or else of the last one that had it. It is zero if there is none.
func (k knowledge) about(key opsv1.ConfigKey, step int64) (found record) {
	for i := range k.records {
		switch rec := &k.records[i]; {
		case rec.ConfigKey != key:
		case rec.isRunning() && (rec.Release >= step || rec.Storing):
			return *rec
		case rec.Release == step && rec.Stopped > found.Stopped:
			found = *rec
		}
	}
	return found
}

// Describe returns the latest rollout of a configuration, or nil if its history has none. It asks the other members, and
// fails if this member is behind.
func (rn *Runner) Describe(ctx context.Context, key catalog.Key) (*opsv1.Rollout, error) {
	if err := rn.deps.Store.CheckCurrent(ctx); err != nil {
		return nil, err
	}
	const tries = 3
	for try := 1; ; try++ {
		c := rn.deps.Store.Peek(key)
		if step, _ := latestStep(c); step == nil {
			return nil, nil //nolint:nilnil // see above
		}
		rec := rn.gather(ctx, opsv1.ConfigKey(key)).describe(c, rn.deps.IsCopy(c))
		if rec.State != opsv1.RolloutUnfinished {
			return &rec.Rollout, nil
		}
		// The run may have ended with a write that c lacks.
		switch err := rn.deps.Store.CheckCurrent(ctx); {
		case err != nil:
			return nil, err
		case rn.deps.Store.Peek(key) == c || try == tries:
			return &rec.Rollout, nil
		}
	}
}

// latestStep returns the newest version of c for a percentage, and the version that has ended its gray release. Each may be nil, like c.
func latestStep(c *catalog.Config) (step, end *catalog.Version) {
	if c == nil {
		return nil, nil
	}
	for _, v := range slices.Backward(c.Versions) {
		switch {
		case v.GrayName() != Release:
		case v.Op == catalog.Deleted:
			end = v
		default:
			return v, end
		}
	}
	return nil, nil
}

// describe returns the latest rollout of c, which must have a step. The versions decide its state, and a run adds details.
// isCopy is true if the primary site has to watch it.
func (k knowledge) describe(c *catalog.Config, isCopy bool) record {
	step, end := latestStep(c)
	rec := k.about(opsv1.ConfigKey(c.Key), step.Number)
	if rec.State == "" {
		plan := planOf(c, step)
		rec.User, rec.ByServer = step.Author().User, step.Author().API == API && !isCopy
		rec.Steps, rec.HoldMillis, rec.Message = plan.Steps, plan.Hold.Milliseconds(), plan.Message
	}
	if rec.Steps != nil {
		rec.Steps = stepsAround(c, step, rec.Steps)
	}
	rec.ConfigKey, rec.Percent, rec.Release = opsv1.ConfigKey(c.Key), step.Gray.Percent, step.Number
	if base := baseOf(c, step); base != nil {
		rec.Base = base.Number
	}
	switch {
	case end != nil:
		rec.describeEnd(c, step, end)
	case rec.isRunning():
	case isCopy, !isStep(c, step), k.hasCommand(rec.ConfigKey, step.Number):
		rec.State, rec.Why = opsv1.RolloutManual, phrase.Phrase{}
	case k.hasGap:
		rec.State, rec.Why = opsv1.RolloutUnknown, phrase.Phrase{}
	case rec.ByServer:
		rec.State, rec.Why = opsv1.RolloutUnfinished, cmp.Or(rec.Why, runnerStopped())
	default:
		rec.State, rec.Why = opsv1.RolloutUnfinished, phrase.New("rollout-unwatched", "no server and no command watches this step", "没有服务端或命令在观察这一批。")
	}
	rec.Reason, rec.ReasonCode = rec.Why.Text, phrase.Decode[opsv1.Phrase](rec.Why.Code)
	return rec
}

// describeEnd says whether the gray release of a step was promoted, or why it was aborted.
func (rec *record) describeEnd(c *catalog.Config, step, end *catalog.Version) {
	rec.State, rec.HoldEnds, rec.Ended, rec.EndVersion = opsv1.RolloutAborted, 0, end.At, end.Number
	if failed, clients := end.Failures(); rec.Failed == 0 && failed > 0 {
		rec.Fetched, rec.Failed, rec.Failures = max(rec.Fetched, failed), failed, nil
		for _, client := range clients {
			rec.Failures = append(rec.Failures, opsv1.ClientFailure{Address: client.Address, App: client.App})
		}
	}
	harm, isHarm := end.Stopped()
	switch normal := c.NormalBefore(end); {
	case normal != nil && (normal.CopyOf == step.Number || normal.HasContent() && normal.MD5 == step.MD5):
		rec.State, rec.Version, rec.Why = opsv1.RolloutPromoted, normal.Number, phrase.Phrase{}
		if rec.ByServer && end.Author().API != API {
			rec.PromotedBy = end.Author().Name()
		}
	case isHarm && harm.Code != "":
		rec.Why = harm
	case isHarm:
		rec.Why = phrase.New("rollout-harm-recorded", "%s", "有客户端拉取新内容后出现故障。", harm.Text)
	case end.Message == "":
		rec.Why = phrase.New("rollout-stopped-by", "%{user}s has stopped the rollout", "{user} 停止了这次分批发布。", end.Author().Name())
	default:
		rec.Why = phrase.New("rollout-stopped-because", "%{user}s has stopped the rollout: %{message}s",
			"{user} 停止了这次分批发布：{message}", end.Author().Name(), end.Message)
	}
}
