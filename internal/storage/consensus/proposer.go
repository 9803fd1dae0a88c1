package consensus

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/backoff"
)

const (
	// maxOpenBatches is the maximum number of batches of one member that wait for
	// their commit. Further commands are collected for the next batch.
	maxOpenBatches = 4
	// batchSpacing is the longest time after a batch was made or committed for which the next one
	// waits for more commands; see [proposer.isComplete].
	batchSpacing = 10 * time.Millisecond
	// firstResend and lastResend are the shortest and longest pause before the open
	// batches are sent again to the same leader. A commit takes milliseconds.
	firstResend = time.Second
	lastResend  = 8 * time.Second
	// retryLeader is the pause before the next attempt when there is no leader or it
	// cannot be reached.
	retryLeader = 50 * time.Millisecond
	// electionTime is how long proposals wait when there is no leader. An election
	// takes less than 2 s; if there is no leader for longer, a majority of the members
	// is missing.
	electionTime = 3 * time.Second
	// obsoleteAfter is the age from which a batch is sent without its commands if no caller waits for
	// them any more; see [proposer.dropObsolete].
	obsoleteAfter = 3 * time.Second
)

// leadership is the ID and the term of a leader. The zero value means that there is
// none.
type leadership struct {
	id   string
	term uint64
}

// proposer sends this member's commands to the leader, in batches and in order, and
// returns the results to the callers. The results come from this member's own state
// machine when it has applied the batch, so a caller that has its result can read its
// own write from this member.
//
// Batches are numbered. The state machine applies batch n+1 of a member only after
// batch n and ignores all others, so a batch can safely be sent again when its outcome
// is unknown.
type proposer struct {
	member string
	epoch  uint64
	// leader returns the current leader.
	leader func() leadership
	// send sends an encoded batch to the leader, which appends it to the log. It may
	// return before the batch is committed.
	send func(ctx context.Context, to leadership, b *openBatch) error
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	waiting []*proposal   // not in a batch yet, oldest first
	syncs   int           // callers of sync that wait for the next batch
	synced  chan struct{} // closed when that batch is applied; nil if syncs is 0
	open    []*openBatch  // without a result, in order
	seq     uint64        // number of the last batch
	number  uint64        // of the last proposal
	since   time.Time     // when the sending of the first open batch ended, or its predecessor got its result
	resend  time.Duration // how long after since the open batches are sent again; only a result or a new leader shortens it
	sending sending       // the message that is under way
	peak    int           // the most commands that were pending at once since the last batch was made
	due     time.Time     // when the next batch is made even if it is not complete; zero if the last one was full
}

// sending is a message to a leader that has not answered yet.
type sending struct {
	to     leadership
	cancel context.CancelFunc // nil if there is no such message
}

// proposal is one command that waits for its result.
type proposal struct {
	number  uint64 // counts the proposals of a member of a cluster from 1
	command []byte
	done    chan proposed // capacity 1
	// abandoned is set when the caller has given up with an uncertain result.
	abandoned atomic.Bool
}

// proposed is the outcome of a proposal.
type proposed struct {
	result any
	err    error
}

// openBatch is a batch that has no result yet.
type openBatch struct {
	seq       uint64
	sent      leadership // the leader that it was sent to; zero if it must be sent
	proposals []*proposal
	first     uint64        // number of its first proposal, even after dropObsolete; 0 if it has never had one
	syncs     int           // callers of sync that wait for this batch
	synced    chan struct{} // closed when it is applied; nil if syncs is 0
	data      []byte
	made      time.Time
}

func newProposer(member string, epoch uint64, leader func() leadership,
	send func(context.Context, leadership, *openBatch) error,
) *proposer {
	return &proposer{member: member, epoch: epoch, leader: leader, send: send, resend: firstResend, wake: make(chan struct{}, 1)}
}

// notify wakes the goroutine in run.
func (p *proposer) notify() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// leaderChanged ends the current message if it went to another leader, which may never answer,
// and wakes the goroutine in run.
func (p *proposer) leaderChanged() {
	now := p.leader()
	p.mu.Lock()
	if p.sending.cancel != nil && p.sending.to != now {
		p.sending.cancel()
	}
	p.resend = firstResend
	p.mu.Unlock()
	p.notify()
}

// propose returns the result of a command when it is committed and applied on this
// member. [ErrUncertain] means that the command may still take effect, all other
// errors that it will not.
func (p *proposer) propose(ctx context.Context, command []byte) (any, error) {
	return p.wait(ctx, p.enqueue(command)[0])
}

// enqueue queues commands for the leader, in order.
func (p *proposer) enqueue(commands ...[]byte) []*proposal {
	list := make([]*proposal, len(commands))
	for i, command := range commands {
		list[i] = &proposal{command: command, done: make(chan proposed, 1)}
	}
	p.mu.Lock()
	for _, w := range list {
		p.number++
		w.number = p.number
	}
	p.waiting = append(p.waiting, list...)
	p.added(len(list))
	p.mu.Unlock()
	return list
}

// added is called when n commands or syncs have been queued. The caller holds mu.
func (p *proposer) added(n int) {
	p.peak = max(p.peak, p.countPending())
	if p.queued() == n || p.isComplete() { // otherwise the timer in run is set
		p.notify()
	}
}

// queued returns the number of commands and syncs that wait for a batch. The caller holds mu.
func (p *proposer) queued() int { return len(p.waiting) + p.syncs }

// lastNumber returns the number of the last proposal; 0 if there was none.
func (p *proposer) lastNumber() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.number
}

// hasPendingUpTo reports whether a proposal with that number or a lower one may still take effect.
func (p *proposer) hasPendingUpTo(number uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.open {
		if b.first != 0 {
			return b.first <= number
		}
	}
	return len(p.waiting) > 0 && p.waiting[0].number <= number
}

// sync blocks until this member has applied a batch that is made after the call, and may be empty.
func (p *proposer) sync(ctx context.Context) error {
	p.mu.Lock()
	p.syncs++
	if p.synced == nil {
		p.synced = make(chan struct{})
	}
	synced := p.synced
	p.added(1)
	p.mu.Unlock()
	patience := time.NewTicker(electionTime)
	defer patience.Stop()
	var err error
	for err == nil {
		select {
		case <-synced:
			return nil
		case <-ctx.Done():
			err = ctx.Err()
		case <-patience.C:
			if p.leader().id == "" {
				err = ErrNoLeader
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.synced == synced {
		p.syncs--
		if p.syncs == 0 {
			p.synced = nil
		}
	}
	return err
}

// wait blocks until a proposal has a result or ctx ends. Every electionTime, it also looks
// for a leader. If there is none and the proposal is not in a batch yet, it returns [ErrNoLeader].
func (p *proposer) wait(ctx context.Context, w *proposal) (any, error) {
	patience := time.NewTimer(electionTime)
	defer patience.Stop()
	for {
		select {
		case end := <-w.done:
			return end.result, end.err
		case <-ctx.Done():
			switch {
			case !p.withdraw(w):
				w.abandoned.Store(true)
				return nil, fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
			case p.leader().id == "":
				return nil, ErrNoLeader
			}
			return nil, ctx.Err()
		case <-patience.C:
			if p.leader().id == "" && p.withdraw(w) {
				return nil, ErrNoLeader
			}
			patience.Reset(electionTime)
		}
	}
}

// withdraw removes a proposal from the queue. It returns false if the proposal is
// already in a batch.
func (p *proposer) withdraw(w *proposal) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiting, w)
	if i >= 0 {
		p.waiting = slices.Delete(p.waiting, i, i+1)
	}
	return i >= 0
}

// run sends batches until ctx ends.
func (p *proposer) run(ctx context.Context) {
	isSingle := runtime.GOMAXPROCS(0) == 1
	timer := time.NewTimer(firstResend)
	defer timer.Stop()
	for {
		switch err := p.flush(ctx); {
		case err != nil:
			timer.Reset(retryLeader)
		case p.resendIfOverdue():
			timer.Reset(0)
		default:
			timer.Reset(p.idleTime())
		}
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
			// With one processor, the first of many concurrent callers would get a
			// batch of its own. Gosched lets the other callers add their commands
			// first. With more, it would only wake another thread.
			if isSingle {
				runtime.Gosched()
			}
		case <-timer.C:
		}
	}
}

// isComplete reports whether the next batch can be sent without waiting for more commands: it is full, or it has
// one command for each concurrent caller, as estimated by peak. A batch costs every member a disk sync and several
// messages, so under load fewer and larger batches commit sooner. A single caller that proposes one command after
// the other never waits. The caller holds mu.
func (p *proposer) isComplete() bool { return p.queued() >= min(p.peak, maxBatchCommands) }

// canFill reports whether there are commands and room for another batch. The caller holds mu.
func (p *proposer) canFill() bool { return p.queued() > 0 && len(p.open) < maxOpenBatches }

// idleTime returns the time until the next batch is due, or else until the open ones must be sent again.
func (p *proposer) idleTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.canFill():
		return time.Until(p.due)
	case len(p.open) > 0:
		return p.resend - time.Since(p.since)
	}
	return firstResend
}

// flush sends all batches that the current leader has not been sent, in order.
func (p *proposer) flush(ctx context.Context) error {
	for ctx.Err() == nil {
		if !p.busy() {
			return nil
		}
		to := p.leader()
		if to.id == "" {
			return ErrNoLeader
		}
		b := p.next(to)
		if b == nil {
			return nil
		}
		if err := p.sendOne(ctx, to, b); err != nil {
			p.unsent(b)
			return err
		}
	}
	return ctx.Err()
}

// sendOne sends a batch to a leader. It returns early if there is another leader.
func (p *proposer) sendOne(ctx context.Context, to leadership, b *openBatch) error {
	ctx, cancel := context.WithTimeout(ctx, electionTime)
	defer cancel()
	p.mu.Lock()
	p.sending = sending{to: to, cancel: cancel}
	p.mu.Unlock()
	if p.leader() != to { // changed before p.sending was set
		cancel()
	}
	err := p.send(ctx, to, b)
	p.mu.Lock()
	p.sending = sending{}
	if len(p.open) > 0 && p.open[0] == b {
		p.since = time.Now()
	}
	p.mu.Unlock()
	return err
}

func (p *proposer) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queued()+len(p.open) > 0
}

// next returns the first batch that the given leader has not been sent, or nil if
// there is none.
func (p *proposer) next(to leadership) *openBatch {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.open, func(b *openBatch) bool { return b.sent != to })
	if i < 0 {
		if !p.canFill() || !p.isComplete() && time.Now().Before(p.due) {
			return nil
		}
		i = len(p.open)
		p.open = append(p.open, p.fill())
		p.peak = p.countPending()
		if len(p.waiting) == 0 {
			p.due = time.Now().Add(batchSpacing)
		} else {
			p.due = time.Time{} // the batch is full, and the rest follows at once
		}
	}
	p.dropObsolete(p.open[i])
	p.open[i].sent = to
	return p.open[i]
}

// dropObsolete empties a batch that is at least obsoleteAfter old if no caller waits for its commands. Such
// commands must not be sent again: after a partition, they could undo what clients have since done at other
// members.
//
// The batch keeps its number, because the state machine ignores all batches after a gap. Either an earlier copy of
// the batch is applied, or the empty one. The caller holds mu.
func (p *proposer) dropObsolete(b *openBatch) {
	awaited := slices.ContainsFunc(b.proposals, func(w *proposal) bool { return !w.abandoned.Load() })
	if !awaited && time.Since(b.made) >= obsoleteAfter {
		for _, w := range b.proposals {
			w.done <- proposed{err: ErrUncertain}
		}
		b.proposals = nil
		b.data = encodeBatch(batchHead{member: p.member, epoch: p.epoch, seq: b.seq}, nil)
	}
}

// fill moves waiting commands into a new batch. The caller holds mu.
func (p *proposer) fill() *openBatch {
	n := batchLength(len(p.waiting), func(i int) int { return len(p.waiting[i].command) })
	p.seq++
	b := &openBatch{seq: p.seq, proposals: slices.Clone(p.waiting[:n]), syncs: p.syncs, synced: p.synced, made: time.Now()}
	if n > 0 {
		b.first = p.waiting[0].number
	}
	p.syncs = 0
	p.synced = nil
	p.waiting = slices.Delete(p.waiting, 0, n)
	commands := make([][]byte, n)
	for i, w := range b.proposals {
		commands[i] = w.command
	}
	b.data = encodeBatch(batchHead{member: p.member, epoch: p.epoch, seq: b.seq}, commands)
	return b
}

// unsent marks a batch as not sent, after sending it failed.
func (p *proposer) unsent(b *openBatch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b.sent = leadership{}
}

// resendIfOverdue reports whether the first open batch has had no result for longer than
// p.resend. If so, it marks all open batches to be sent again.
func (p *proposer) resendIfOverdue() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.open) == 0 || time.Since(p.since) < p.resend {
		return false
	}
	p.resend = backoff.Policy{First: firstResend, Max: lastResend}.Next(p.resend)
	for _, b := range p.open {
		b.sent = leadership{}
	}
	return true
}

// resolve returns the results of a batch that this member has applied to its callers.
func (p *proposer) resolve(seq uint64, results []any) {
	p.end(seq, func(b *openBatch) {
		for i, w := range b.proposals {
			if b.seq == seq {
				w.done <- proposed{result: results[i]}
			} else {
				w.done <- proposed{err: ErrUncertain} // cannot happen: batches are applied in order
			}
		}
	})
}

// skipped ends all batches up to seq with [ErrUncertain]. They are part of a snapshot
// that this member has installed: they have taken effect, but their results are not
// known.
func (p *proposer) skipped(seq uint64) {
	p.end(seq, func(b *openBatch) {
		for _, w := range b.proposals {
			w.done <- proposed{err: fmt.Errorf("%w: this member caught up from a snapshot, which does not record the results of individual changes", ErrUncertain)}
		}
	})
}

// end removes the open batches up to seq after calling tell for each.
func (p *proposer) end(seq uint64, tell func(*openBatch)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.open) && p.open[n].seq <= seq {
		tell(p.open[n])
		if synced := p.open[n].synced; synced != nil {
			close(synced)
		}
		n++
	}
	p.open = slices.Delete(p.open, 0, n)
	p.since = time.Now()
	p.resend = firstResend
	isOverdue := p.queued() > 0 && !time.Now().Before(p.due)
	if n > 0 && !isOverdue {
		// The callers that just got their results often propose again at once, so wait for them. Otherwise, after a
		// slow commit, the first of them would get a batch of its own.
		p.due = time.Now().Add(batchSpacing)
	}
	p.notify()
}

// pending returns the number of commands and syncs that wait for their result.
func (p *proposer) pending() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.countPending()
}

// countPending implements pending. The caller holds mu.
func (p *proposer) countPending() int {
	n := p.queued()
	for _, b := range p.open {
		n += len(b.proposals) + b.syncs
	}
	return n
}
