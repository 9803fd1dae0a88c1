package notify

import (
	"context"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/backoff"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// announceCheck is how often [Notifier.Announce] looks at the problem.
	announceCheck = time.Second
	// announceAfter keeps quiet about a problem that ends at once, such as a slow first answer.
	announceAfter = 5 * time.Second
	// endAttempts limits the attempts to deliver the end of an announced problem.
	endAttempts = 5
	// typeRestored is the type of the event with [Start.Restored]. Only chats get it.
	typeRestored = "restored"
)

// Announce tells this server's own targets of a problem that keeps it from starting. It needs neither the log
// nor a leader, and stores nothing. current returns the problem or nil, and must not block. Each summary is
// sent once, and delivered is then called, concurrently for several targets. Announce returns when started is
// closed or ctx ends.
func (n *Notifier) Announce(ctx context.Context, current func() *problem.Problem, delivered func(*problem.Problem), started <-chan struct{}) {
	n.eachWorker(func(w *worker) { w.announce(ctx, current, delivered, started) })
}

// Start describes a start that ends problems of which the log knows nothing.
type Start struct {
	// Announced is the problem that this process or an earlier one has announced, or nil.
	Announced *problem.Problem
	// Possible has the problems that may have been sent from a data directory that is gone.
	Possible []*problem.Problem
	// Restored says which backup this server has loaded. It is empty if there is none.
	Restored problem.Text
}

// AnnounceStart sends the ends of problems to this server's own targets. A webhook gets each end, because a
// pager closes an incident by its ID. A chat gets at most one message.
func (n *Notifier) AnnounceStart(ctx context.Context, start Start) {
	n.eachWorker(func(w *worker) {
		for _, e := range w.startEvents(start) {
			w.sendWithRetries(ctx, e)
		}
	})
}

// eachWorker calls f for all targets at once, and waits.
func (n *Notifier) eachWorker(f func(*worker)) {
	var workers sync.WaitGroup
	for _, w := range n.workers {
		workers.Go(func() { f(w) })
	}
	workers.Wait()
}

func announcePauses() backoff.Policy { return backoff.Policy{First: 2 * time.Second, Max: time.Minute} }

func (w *worker) announce(ctx context.Context, current func() *problem.Problem, delivered func(*problem.Problem), started <-chan struct{}) {
	told := map[problem.Text]bool{}
	var retry time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-started:
			return
		case <-time.After(max(announceCheck, retry)):
		}
		p := current()
		if p == nil || told[p.Summary] || time.Since(p.Since) < announceAfter || !w.target.wantsProblem(p) {
			continue
		}
		if !w.sendAlone(ctx, w.composer().opened(p, recordOf(p))) {
			retry = announcePauses().Next(retry)
			continue
		}
		told[p.Summary] = true
		delivered(p)
		retry = 0
	}
}

func (w *worker) startEvents(start Start) (events []event) {
	c := w.composer()
	now := time.Now()
	hasRestored := start.Restored.EN != ""
	ended := []*problem.Problem{start.Announced}
	if hasRestored || !w.format.isChat() {
		ended = append(ended, start.Possible...)
	}
	for _, p := range ended {
		if p == nil || !w.target.wantsProblem(p) {
			continue
		}
		if hasRestored && w.format.isChat() {
			return []event{{Type: typeRestored, Timestamp: now, Data: eventData{Kind: p.Kind, Summary: c.language.of(start.Restored), Link: c.link(nil, nil, "")}}}
		}
		r := recordOf(p)
		if p != start.Announced { // most likely, no alert was sent
			r.Severity = problem.Note
			r.Summary = problem.Join(r.Summary, problem.Textf("This closes the alert %s, if that is open.", "如果告警 %s 尚未结束，本消息会将其关闭。", p.ID()))
		}
		r.Sent = true
		r.End.Reason = problem.Recovered
		r.Ended = now.UnixMilli()
		events = append(events, c.ended(p.ID(), r))
	}
	return events
}

func (w *worker) sendWithRetries(ctx context.Context, e event) {
	var pause time.Duration
	for range endAttempts {
		if !sleep.For(ctx, pause) || w.sendAlone(ctx, e) {
			return
		}
		pause = announcePauses().Next(pause)
	}
}

// sendAlone sends one event, and reports whether the target has accepted it.
func (w *worker) sendAlone(ctx context.Context, e event) bool {
	err := w.send(ctx, w.message([]event{e}, fullText, 0)).err
	if err != nil && ctx.Err() == nil {
		w.log.Warn("a notification was not delivered", "err", err)
	}
	return err == nil
}
