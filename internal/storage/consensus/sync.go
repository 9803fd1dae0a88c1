package consensus

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// SyncRead blocks until this member has applied every change that was acknowledged, by any member,
// before the call. It writes nothing; see [cluster.confirm]. On a standalone server it returns at once.
//
// While it waits, it looks for a leader every 3 s, and returns [ErrNoLeader] if there is none. It can also return
// [ErrClosed] or the error of ctx.
func (l *Log) SyncRead(ctx context.Context) error { return l.sync(ctx, false) }

// Sync is like [Log.SyncRead], but also waits for the commands that this member has proposed before the call,
// including those that have ended with [ErrUncertain]. It is for callers that decide from the state what to
// propose: an earlier command could still undo a change that seems unnecessary now.
func (l *Log) Sync(ctx context.Context) error { return l.sync(ctx, true) }

func (l *Log) sync(ctx context.Context, withOwnCommands bool) error {
	if l.cfg.Cluster == nil {
		return nil
	}
	_, leave, err := l.enter()
	if err != nil {
		return err
	}
	defer leave()
	c := l.runningCluster()
	r := reader{cluster: c, patience: time.NewTicker(electionTime)}
	defer r.patience.Stop()
	if withOwnCommands {
		r.lastOwn = c.proposer.lastNumber()
	}
	return c.explainNoLeader(r.catchUp(ctx))
}

// reader is one call of [Log.Sync] or [Log.SyncRead].
type reader struct {
	*cluster
	lastOwn  uint64       // number of the last proposal of this member to wait for; 0 for none
	patience *time.Ticker // at each tick, the reader gives up if there is no leader
}

// catchUp gets a read index, and waits until this member has applied it.
func (r *reader) catchUp(ctx context.Context) error {
	for {
		round := r.rounds.join(nil)
		if err := r.wait(ctx, round.done, nil); err != nil {
			return err
		}
		switch {
		case round.err == nil:
			return r.awaitApplied(ctx, round.index)
		case errors.Is(round.err, ErrClosed):
			return round.err
		}
	}
}

// awaitApplied waits for the entries up to index, and for the proposals up to lastOwn.
func (r *reader) awaitApplied(ctx context.Context, index uint64) error {
	for {
		advanced := r.fsm.nextAdvance()
		if r.hasApplied(index) && !r.proposer.hasPendingUpTo(r.lastOwn) {
			return nil
		}
		// Poll as well, because advanced is not closed for an entry without a command or for a withdrawn proposal.
		if err := r.wait(ctx, advanced, time.After(retryLeader)); err != nil {
			return err
		}
	}
}

// wait returns nil when event is closed or timeout fires, and an error if the reader gives up before.
func (r *reader) wait(ctx context.Context, event <-chan struct{}, timeout <-chan time.Time) error {
	for {
		select {
		case <-event:
			return nil
		case <-timeout:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-r.patience.C:
			if r.usableLeadership().id == "" {
				return ErrNoLeader
			}
		}
	}
}

// hasApplied reports whether the state machine has applied all commands up to index.
//
// Neither available index answers that alone. The library's AppliedIndex includes entries that are only queued for
// the state machine. The state machine's index omits the library's own entries, such as the no-op at the start of a
// term. So hasApplied also accepts a committed index if no entry between the state machine's index and that one is
// a command.
func (c *cluster) hasApplied(index uint64) bool {
	applied := max(c.fsm.applied.Load(), c.reads.passed.Load())
	if index <= applied {
		return true
	}
	if index > c.raft.Load().CommitIndex() {
		return false
	}
	for i := index; i > applied; i-- {
		var entry raft.Log
		if c.fsm.logs.GetLog(i, &entry) != nil || entry.Type == raft.LogCommand {
			return false
		}
	}
	c.reads.passed.Store(index)
	return true
}
