package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// ErrDeposed is returned by [Log.ProposeAsLeader] if this member is no longer the leader of the given term. Nothing
// was stored.
var ErrDeposed = fmt.Errorf("%w: this member lost the leadership before its change was stored", ErrNoLeader)

// senderLeader is the sender ID in the batches of [Log.ProposeAsLeader]. No member has this ID.
const senderLeader = "/leader"

// LeaderTerm returns the current term if this member is the leader of a cluster, and otherwise 0. A caller of
// [Log.ProposeAsLeader] must read the term before it reads the state on which it bases its decision.
func (l *Log) LeaderTerm() uint64 {
	if c := l.runningCluster(); c != nil && c.stalled() == nil {
		return c.leaderTerm()
	}
	return 0
}

// leaderTerm returns the term in which this member leads, or 0.
func (c *cluster) leaderTerm() uint64 {
	r := c.raft.Load()
	if r == nil {
		return 0
	}
	term := r.CurrentTerm()
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return 0
	}
	return term
}

// ProposeAsLeader is like [Log.ProposeAll], for decisions that this member has made as the leader of the given
// term. The commands are appended to its own log in that term or not at all. They are never resent or forwarded to
// a later leader.
//
// For example, a leader finds that an instance has expired, and is then paused. The next leader receives the
// instance's heartbeats. If the first one forwarded its decision when it resumed, it would remove a live instance.
//
// After the term has ended, the error is [ErrDeposed], or [ErrUncertain] for commands that were already in the log.
func (l *Log) ProposeAsLeader(ctx context.Context, term uint64, commands ...[]byte) []Proposed {
	return l.proposeEach(commands, func(c *cluster, commands [][]byte) []Proposed {
		outcomes := make([]Proposed, 0, len(commands))
		for len(commands) > 0 {
			n := batchLength(len(commands), func(i int) int { return len(commands[i]) })
			results, err := c.appendInTerm(ctx, term, senderLeader, commands[:n])
			if err != nil {
				return append(outcomes, failAll(len(commands), err)...)
			}
			for _, result := range results {
				outcomes = append(outcomes, Proposed{Result: result})
			}
			commands = commands[n:]
		}
		return outcomes
	})
}

// appendInTerm appends one batch to the log if this member leads in term, and returns the results
// of its commands.
func (c *cluster) appendInTerm(ctx context.Context, term uint64, sender string, commands [][]byte) ([]any, error) {
	select {
	case c.leaderBatchLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if term == 0 || c.leaderTerm() != term || !c.isStartRecorded() { // see accept
		<-c.leaderBatchLock
		return nil, ErrDeposed
	}
	// The state machine always accepts batch 1 of a higher epoch; see [members.acceptBatch]. The next log index
	// serves as the epoch, because it exceeds the epochs of all earlier decisions, whichever leader made them.
	r := c.raft.Load()
	data := encodeBatch(batchHead{member: sender, epoch: r.LastIndex() + 1, seq: 1}, commands)
	done := make(chan proposed, 1)
	go func() { // ends with the commit or with the term
		defer func() { <-c.leaderBatchLock }()
		future := r.ApplyLog(raft.Log{Data: data, Extensions: extensionsOf(kindBatch, c.fsm.clock.now())}, heartbeat/2)
		if err := future.Error(); err != nil {
			done <- proposed{err: err}
			return
		}
		done <- proposed{result: future.Response()}
	}()
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
	case p := <-done:
		results, applied := p.result.([]any)
		switch {
		case applied:
			return results, nil
		case errors.Is(p.err, raft.ErrEnqueueTimeout):
			return nil, fmt.Errorf("%w: the leader is too busy", ErrNoLeader)
		case p.err == nil, errors.Is(p.err, raft.ErrNotLeader), errors.Is(p.err, raft.ErrLeadershipTransferInProgress):
			return nil, ErrDeposed
		}
		return nil, fmt.Errorf("%w: %w", ErrUncertain, p.err)
	}
}
