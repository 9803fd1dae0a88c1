package notify

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/backoff"
	"github.com/rollcall-registry/rollcall/internal/cmdline"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// roundTime separates two comparisons of a target's progress with the present state.
	roundTime = 500 * time.Millisecond
	// leaderlessDelay is how long a member is without a leader before it says so itself.
	leaderlessDelay = 30 * time.Second
	// The pause after a failure begins at firstRetry, and doubles up to lastRetry.
	firstRetry = time.Second
	lastRetry  = time.Minute
	// failingAfter is the number of failures in a row from which a target is a problem.
	failingAfter = 3
	// maxRejections is how often a message is offered to a target that rejects it.
	maxRejections = 5
	// savePause separates two attempts to save the progress after one has failed.
	savePause = 30 * time.Second
	// sendingTime is how long a round sends before it saves its progress and looks for new problems.
	sendingTime = time.Second
	// maxPerRound limits the changes that a round sends one by one.
	maxPerRound = 500
)

// worker serves one target. Only its goroutine uses the fields that are not atomic.
type worker struct {
	*sender
	deps *Deps
	log  *slog.Logger

	// progress is nil unless this member is the leader. saved is what the log has of it, and restores
	// the count of the state when it was read.
	progress, saved *progress
	restores        int
	nextSave        time.Time
	// alone is the progress of the message that this member has no leader. It is not in the log.
	alone      *progress
	leaderless time.Time // since when this member has no leader, or zero

	failures, rejections int // in a row
	failingSince, next   time.Time

	problem               atomic.Pointer[problem.Problem] // nil unless the target keeps failing
	sent, failed, dropped atomic.Int64
}

func (w *worker) run(ctx context.Context) {
	w.alone = newProgress()
	rounds := time.NewTicker(roundTime)
	defer rounds.Stop()
	for {
		w.reportLeaderless(ctx)
		w.lead(ctx)
		select {
		case <-ctx.Done():
			return
		case <-rounds.C:
		}
	}
}

func (w *worker) composer() composer {
	return composer{language: w.target.language(), console: w.deps.ConsoleURL()}
}

func (w *worker) message(events []event, dropped int) *message {
	c := w.composer()
	return &message{events: events, dropped: dropped, language: c.language, overview: c.link(nil, nil, "")}
}

// lead does one round of the leader's work.
func (w *worker) lead(ctx context.Context) {
	if !w.deps.Log.IsLeader() {
		w.progress = nil
		if len(w.alone.Problems) == 0 {
			w.resetFailures() // they are the leader's to report
		}
		return
	}
	if restores := w.deps.State.restoreCount(); w.progress == nil || restores != w.restores {
		if w.deps.Log.Sync(ctx) != nil {
			return
		}
		w.restores = restores
		w.saved = w.deps.State.progress(w.target.Name)
		w.progress = w.saved.clone()
	}
	open, settled := w.deps.Problems()
	before := w.progress.Dropped
	plan := planner{target: &w.target, composer: w.composer(), progress: w.progress, now: time.Now()}
	events := plan.problemEvents(open, settled)
	if !time.Now().Before(w.next) {
		limit := maxBacklog
		if w.format.pause == 0 {
			limit = maxPerRound
		}
		events = append(events, plan.changeEvents(w.deps.Versions, limit)...)
	}
	w.noteDropped(w.progress.Dropped - before)
	// The problems are saved first, so that a new leader repeats a message with the same ID.
	w.save(ctx)
	if !plan.shouldGather || w.format.pause == 0 {
		w.deliver(ctx, w.progress, events, w.deps.Log.IsLeader)
		w.save(ctx)
	}
}

// reportLeaderless tells the target when this member has been without a leader, and when that ends.
func (w *worker) reportLeaderless(ctx context.Context) {
	var open []problem.Problem
	switch {
	case w.deps.Log.HasLeader():
		w.leaderless = time.Time{}
	case w.leaderless.IsZero():
		w.leaderless = time.Now()
	case time.Since(w.leaderless) >= leaderlessDelay:
		self := w.deps.Self()
		open = append(open, problem.Problem{
			Kind: opsv1.KindMemberPrefix + opsv1.ProblemNoLeader, Subject: self, Severity: problem.Critical, Since: w.leaderless, Opened: w.leaderless,
			Summary: problem.Textf("Member %s has no contact with a leader.", "节点 %s 与 Leader 失去联系。", self),
			Cause: problem.Textf("It is cut off, or most members are down. It cannot change configurations or report other problems.",
				"该节点被隔离，或多数节点已宕机。它无法修改配置，也无法报告其他问题。"),
			Advice: problem.Textf("Start the members that are down, with their data directories, and check the network between the members.",
				"请用原数据目录启动已宕机的节点，并检查节点之间的网络。"),
			Command: "rollcall members",
		})
	}
	plan := planner{target: &w.target, composer: w.composer(), progress: w.alone, now: time.Now()}
	w.deliver(ctx, w.alone, plan.problemEvents(open, true), func() bool { return true })
}

// deliver sends events and records them in p: all in one digest, or one by one for [sendingTime]. It
// stops at the first failure, and when maySend returns false.
func (w *worker) deliver(ctx context.Context, p *progress, events []event, maySend func() bool) {
	for began := time.Now(); len(events) > 0 && time.Since(began) < sendingTime && !time.Now().Before(w.next) && maySend(); {
		if ctx.Err() != nil {
			return
		}
		batch := events
		if w.format.pause == 0 {
			batch = events[:1]
		}
		events = events[len(batch):]
		result := w.send(ctx, w.message(batch, p.Dropped))
		switch {
		case result.err == nil:
			w.noteSuccess()
			p.Dropped = 0
		case ctx.Err() != nil:
			return
		case w.noteFailure(&result):
			p.Dropped += len(batch)
			w.noteDropped(len(batch))
		default:
			return
		}
		for i := range batch {
			batch[i].done(p)
		}
	}
}

func (w *worker) noteSuccess() {
	w.sent.Add(1)
	if w.failures > 0 {
		w.log.Info("notifications are delivered again", "failures", w.failures)
	}
	w.resetFailures()
	w.next = time.Now().Add(w.format.pause)
}

func (w *worker) resetFailures() {
	w.failures = 0
	w.rejections = 0
	w.problem.Store(nil)
}

// noteFailure plans the next attempt. It reports whether the message is to be given up, because the
// target keeps rejecting it and it would block all later ones.
func (w *worker) noteFailure(result *outcome) (giveUp bool) {
	w.failed.Add(1)
	if w.failures == 0 {
		w.failingSince = time.Now()
		w.log.Warn("a notification was not delivered, and will be sent again", "err", result.err, "answer", result.answer)
	}
	w.failures++
	retries := backoff.Policy{First: firstRetry, Max: lastRetry}
	w.next = time.Now().Add(max(retries.After(w.failures), result.retryAfter, w.format.pause))
	if w.failures >= failingAfter {
		w.problem.Store(&problem.Problem{
			Kind: opsv1.KindNotifyFailing, Subject: w.target.Name, Severity: problem.Warning, Since: w.failingSince,
			Summary: problem.Textf("Notifications to %s are not delivered.", "发往 %s 的通知无法送达。", w.target.Name),
			Cause:   problem.Textf("The last attempt failed: %v.", "最近一次发送失败：%v。", result.err),
			Advice:  problem.Textf("Check the URL, the secret and the network. The messages are kept and sent again.", "请检查 URL、密钥和网络。消息会保留并重试。"),
			Command: cmdline.Format("notify test", nil, w.target.Name),
		})
	}
	if !result.isRejection() {
		return false
	}
	w.rejections = (w.rejections + 1) % maxRejections
	return w.rejections == 0
}

func (w *worker) noteDropped(n int) {
	if n > 0 {
		w.dropped.Add(int64(n))
		w.log.Warn("notifications were dropped; the next message counts them", "count", n)
	}
}

// save stores the changes of the progress in the log. If that fails, for example on a full disk or
// during an upgrade, the worker goes on from memory, and a new leader repeats some messages.
func (w *worker) save(ctx context.Context) {
	for time.Now().After(w.nextSave) && w.deps.Log.IsLeader() && w.deps.State.restoreCount() == w.restores {
		u := w.progress.nextUpdate(w.target.Name, w.saved)
		if u == nil {
			return
		}
		err := w.deps.Log.CheckCommand(commandProgress)
		if err == nil {
			_, err = w.deps.Log.Propose(ctx, u.encode())
		}
		if err != nil {
			w.nextSave = time.Now().Add(savePause)
			return
		}
		w.saved.apply(u)
	}
}
