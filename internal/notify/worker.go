package notify

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/backoff"
	"github.com/rollcall-registry/rollcall/internal/base/cmdline"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// roundTime is the time between two comparisons of a target's progress with the present state.
	roundTime = 500 * time.Millisecond
	// leaderlessDelay is how long a member is without a leader before it says so itself.
	leaderlessDelay = 30 * time.Second
	// The pause after a failure begins at firstRetry, and doubles up to lastRetry.
	firstRetry = time.Second
	lastRetry  = time.Minute
	// failingAfter is the number of failures in a row from which a target is a problem.
	failingAfter = 3
	// briefPause is the longest pause for a problem that has not been tried yet. It is also the pause
	// after manyRefusals in a row.
	briefPause   = 5 * time.Second
	manyRefusals = 10
	// savePause is the time between two attempts to save the progress after one has failed.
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
	// contradictions are those of the target. They never change, so any goroutine may read them.
	contradictions []problem.Text

	// The state as the leader:
	progress *progress // nil unless this member is the leader
	saved    *progress // the progress in the log
	restores int       // the state's count of restores when progress was read
	leading  time.Time // when progress was read
	nextSave time.Time
	outbox   *outbox
	pacer    *pacer // used for a chat

	// The state as a former leader:
	unlogged  *progress // the openings that this member has sent, and that the log lacks
	following time.Time // when it began to follow another leader

	// The state of the message that this member has no leader, which is not in the log:
	alone       *progress
	aloneOutbox *outbox
	leaderless  time.Time // when this member lost its leader, or zero

	failures     int       // in a row, including refusals
	failingSince time.Time // the time of the first of them
	failed       time.Time // the time of the last one
	next         time.Time // no message is sent before
	retry        time.Time // before, only a problem that has not been tried is sent
	isGone       bool      // the receiver has asked for no more requests

	tested                atomic.Bool                     // a test message was delivered since the last round
	problem               atomic.Pointer[problem.Problem] // nil unless the target keeps failing
	sent, unsent, dropped atomic.Int64
}

func (w *worker) run(ctx context.Context) {
	w.alone = newProgress()
	w.unlogged = newProgress()
	w.reset()
	mayLead := func() bool { return w.deps.Log.IsLeader() && w.deps.isInForce(w.target.Name) }
	lead := func(term context.Context) {
		w.repeat(ctx, term, w.lead)
		w.stepDown()
	}
	members.RunByRole(ctx, mayLead, lead, func(term context.Context) { w.repeat(ctx, term, w.follow) })
}

// repeat does the rounds of a role during a term. A round gets ctx, because nobody would know whether a
// canceled message has arrived.
func (w *worker) repeat(ctx, term context.Context, round func(context.Context)) {
	rounds := time.NewTicker(roundTime)
	defer rounds.Stop()
	for term.Err() == nil {
		if w.tested.Swap(false) {
			w.reset()
		}
		w.reportLeaderless(ctx)
		round(ctx)
		select {
		case <-term.Done():
		case <-rounds.C:
		}
	}
}

func (w *worker) composer() composer {
	return composer{language: w.target.language(), console: w.deps.ConsoleURL()}
}

func (w *worker) message(events []event, f form, dropped int) *message {
	c := w.composer()
	return &message{
		events: events, form: f, dropped: dropped, site: w.deps.Site(), language: c.language, names: w.deps.NamespaceName,
		overview: c.link(nil, nil, ""),
	}
}

// lead does one round of the leader's work.
func (w *worker) lead(ctx context.Context) {
	if restores := w.deps.State.restoreCount(); w.progress == nil || restores != w.restores {
		if w.deps.Log.Sync(ctx) != nil {
			return
		}
		w.restores = restores
		w.loadProgress()
	}
	before := w.progress.Dropped
	plan := planner{target: &w.target, composer: w.composer(), progress: w.progress, now: time.Now(), leading: w.leading}
	events := plan.problemEvents(w.deps.Problems())
	limit := maxPerRound
	if w.format.isChat() {
		events = w.pacer.news(&plan, events)
		limit = maxBacklog
	}
	mayRetry := !w.isGone && !plan.now.Before(w.next) && !plan.now.Before(w.retry)
	if mayRetry {
		events = append(events, plan.changeEvents(w.deps.Versions, limit)...)
	}
	items := itemsOf(events, w.format.isChat())
	if mayRetry {
		w.outbox.keep(items)
	}
	if w.format.isChat() {
		items = w.pacer.withoutWaiting(items, w.outbox)
	}
	w.noteDropped(w.progress.Dropped - before)
	// The problems are saved first, so that a new leader repeats a message with the same ID.
	w.save(ctx)
	if !plan.shouldGather || !w.format.isChat() {
		w.deliver(ctx, w.progress, w.outbox, items, w.deps.Log.IsLeader)
		w.save(ctx)
	}
	if w.failures == 0 && !w.outbox.isStuck() && !w.aloneOutbox.isStuck() {
		w.problem.Store(nil)
	}
}

// stepDown ends a term as the leader.
func (w *worker) stepDown() {
	w.dropProgress()
	if len(w.alone.Problems) == 0 {
		w.reset() // the failures are the next leader's to report
	}
}

// follow does one round of a member that does not lead, or whose target is not in force.
func (w *worker) follow(ctx context.Context) {
	if !w.deps.isInForce(w.target.Name) {
		clear(w.unlogged.Problems)
	}
	if len(w.alone.Problems) == 0 && len(w.unlogged.Problems) == 0 {
		w.reset() // nothing is left to send
	}
	w.endUnlogged(ctx)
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
			Cause: problem.Textf("The member is cut off from the network, or most members are down. It cannot change configurations or report other problems.",
				"该节点被隔离，或多数节点已宕机。它无法修改配置，也无法报告其他问题。"),
			Advice: problem.Textf("Start the members that are down, using their existing data directories. Check the network between the members.",
				"请用原数据目录启动已宕机的节点，并检查节点之间的网络。"),
			Command: "rollcall members",
		})
	}
	plan := planner{target: &w.target, composer: w.composer(), progress: w.alone, now: time.Now()}
	items := itemsOf(plan.problemEvents(View{Open: open, Settled: true}), w.format.isChat())
	w.aloneOutbox.keep(items)
	w.deliver(ctx, w.alone, w.aloneOutbox, items, func() bool { return true })
}

// deliver sends items for up to [sendingTime], and records them in p. It stops when maySend returns false.
func (w *worker) deliver(ctx context.Context, p *progress, box *outbox, items []item, maySend func() bool) {
	for began := time.Now(); time.Since(began) < sendingTime && ctx.Err() == nil && maySend(); {
		now := time.Now()
		if w.isGone || now.Before(w.next) {
			return
		}
		b := box.next(items, now)
		if b == nil {
			return
		}
		maySkipPause := b.isNews() && now.Sub(w.failed) >= briefPause
		if now.Before(w.retry) && !maySkipPause {
			return
		}
		events := b.events()
		result := w.send(ctx, w.message(events, b.form(), p.Dropped))
		switch {
		case result.err == nil:
			w.noteSuccess()
			p.Dropped = 0
		case ctx.Err() != nil:
			return
		case !w.noteFailure(box, b, &result):
			return
		default: // the batch is given up
			p.Dropped += len(events)
			w.noteDropped(len(events))
		}
		for i := range events {
			events[i].done(p)
		}
		if len(b.items) > 1 {
			return // a chat has to wait anyway
		}
		items = slices.DeleteFunc(items, func(it item) bool { return it.key == b.items[0].key })
	}
}

func (w *worker) noteSuccess() {
	w.sent.Add(1)
	if w.failures > 0 {
		w.log.Info("notifications are delivered again", "failures", w.failures)
	}
	w.failures = 0
	w.retry = time.Time{}
	w.next = time.Now().Add(w.format.pause)
}

// reset forgets all failures, so that everything that waits is offered at once.
func (w *worker) reset() {
	w.failures = 0
	w.retry = time.Time{}
	w.isGone = false
	w.outbox = newOutbox(w.format.isChat())
	w.aloneOutbox = newOutbox(w.format.isChat())
	w.problem.Store(nil)
}

// noteFailure plans the next attempt. It reports whether the batch is to be given up.
func (w *worker) noteFailure(box *outbox, b *batch, result *outcome) (giveUp bool) {
	now := time.Now()
	w.unsent.Add(1)
	if w.failures == 0 && w.problem.Load() == nil {
		w.failingSince = now
		w.log.Warn("a notification was not delivered, and will be sent again", "err", result.err, "answer", result.answer)
	}
	w.failures++
	w.failed = now
	w.next = now.Add(max(result.retryAfter, w.format.pause))
	cause := faultOf(result.err)
	w.isGone = cause == faultGone
	if cause == faultMessage {
		giveUp = box.noteRefusal(b, now)
		if w.failures >= manyRefusals {
			w.retry = now.Add(briefPause)
		}
	} else {
		box.noteFailure(b, now)
		retries := backoff.Policy{First: firstRetry, Max: lastRetry}
		w.retry = now.Add(retries.After(w.failures))
	}
	if w.failures >= failingAfter || w.isGone || box.isStuck() {
		w.problem.Store(w.failingProblem(result))
	}
	return giveUp
}

func (w *worker) failingProblem(result *outcome) *problem.Problem {
	cause := result.err.Error()
	// A chat explains its refusal in JSON. Other answers are error pages.
	if strings.HasPrefix(result.answer, "{") {
		cause += ": " + result.answer
	}
	return &problem.Problem{
		Kind: opsv1.KindNotifyFailing, Subject: w.target.Name, Severity: problem.Warning, Since: w.failingSince,
		Summary: problem.Textf("Notifications to %s are not delivered.", "发往 %s 的通知无法送达。", w.target.Name),
		Cause:   problem.Textf("The last attempt failed: %s.", "最近一次发送失败。原始信息：%s", cause),
		Advice:  adviceFor(faultOf(result.err)), Command: cmdline.Format("notify test", nil, w.target.Name),
	}
}

func adviceFor(cause fault) problem.Text {
	switch cause {
	case faultMessage:
		return problem.Textf("Check the secret and the receiver. Messages about open problems are retried every minute. "+
			"A message about a configuration change is dropped after two attempts.",
			"请检查密钥和接收方。未结束的问题每分钟重发一次；配置变更重发两轮后会被丢弃。")
	case faultQuota:
		return problem.Textf("The robot's monthly message quota is used up. Raise the quota in DingTalk, or add config-changed to except-kinds.",
			"机器人本月的消息额度已用完。请在钉钉中提高额度，或把 config-changed 加入 except-kinds。")
	case faultGone:
		return problem.Textf("The receiver has asked Rollcall to stop sending. Remove the target, or fix the receiver and send a test message to resume notifications.",
			"接收方不再接受请求。请删除该目标，或修复后发送测试消息以恢复发送。")
	default:
		return problem.Textf("Check the URL, the secret and the network. The messages are kept and sent again.", "请检查 URL、密钥和网络。消息会保留并重试。")
	}
}

func (w *worker) noteDropped(n int) {
	if n > 0 {
		w.dropped.Add(int64(n))
		w.log.Warn("notifications were dropped; the next message says how many", "count", n)
	}
}

// save stores the changes of the progress in the log. If that fails, for example on a full disk,
// the worker goes on from memory, and a new leader repeats some messages.
func (w *worker) save(ctx context.Context) {
	for time.Now().After(w.nextSave) && w.deps.Log.IsLeader() && w.deps.State.restoreCount() == w.restores {
		u := w.progress.nextUpdate(w.target.Name, w.saved)
		if u == nil {
			return
		}
		if _, err := w.deps.Log.Propose(ctx, u.encode()); err != nil {
			w.nextSave = time.Now().Add(savePause)
			return
		}
		w.saved.apply(u)
	}
}
