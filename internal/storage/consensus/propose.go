package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Propose stores cmd and returns the result of [FSM.Apply]. When it returns without an
// error, the change is on disk and applied. It takes ownership of cmd, even if it
// fails.
//
// It blocks until the commit or until ctx ends. One sync of the disk commits all
// proposals that are waiting. [ErrUncertain], which also wraps the error of ctx, means
// that cmd may or may not take effect. All other errors mean that it will not:
// [ErrTooLarge], [ErrNoLeader], [ErrClosed], [*UnknownCommandError], and the
// [*store.DiskError] of a failed write.
func (l *Log) Propose(ctx context.Context, cmd []byte) (any, error) {
	if len(cmd) > MaxCommand {
		return nil, ErrTooLarge
	}
	n, leave, err := l.enter()
	if err != nil {
		return nil, err
	}
	if c := l.clusterPart(); c != nil {
		defer leave()
		return l.proposeToCluster(ctx, c, cmd)
	}
	if n.raft.State() != raft.Leader {
		leave()
		return nil, l.noLeader()
	}
	select {
	case l.slots <- struct{}{}:
	case <-ctx.Done():
		leave()
		return nil, ctx.Err()
	}
	// The library's future cannot be cancelled by ctx. This goroutine ends with the
	// commit or with the library, and holds a slot until then.
	result := make(chan proposed, 1)
	go func() {
		defer leave()
		defer func() { <-l.slots }()
		future := n.raft.Apply(cmd, 0)
		err := future.Error()
		if err != nil {
			result <- proposed{err: l.explain(err)}
			return
		}
		result <- proposed{result: future.Response()}
	}()
	select {
	case p := <-result:
		return p.result, p.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
	}
}

// proposeToCluster implements Propose for a member of a cluster.
func (l *Log) proposeToCluster(ctx context.Context, c *cluster, cmd []byte) (any, error) {
	if err := c.checkKnown(cmd); err != nil {
		return nil, err
	}
	select {
	case l.slots <- struct{}{}:
		defer func() { <-l.slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return c.own.propose(ctx, cmd)
}

// noLeader returns the error of the disk if there is one, and otherwise [ErrNoLeader].
func (l *Log) noLeader() error {
	if err := l.disk.get(); err != nil {
		return err
	}
	return ErrNoLeader
}

// explain converts the library's errors into those of this package.
func (l *Log) explain(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return l.noLeader()
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown):
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	return err
}

// Proposed is the result of one of several commands, or its error; see [Log.Propose].
type Proposed struct {
	Result any
	Err    error
}

// ProposeAll proposes several commands on a member of a cluster. They are applied in
// order; commands of other callers may be applied between them. An [*UnknownCommandError] does not
// affect the other commands.
func (l *Log) ProposeAll(ctx context.Context, commands ...[]byte) []Proposed {
	results := make([]Proposed, len(commands))
	fail := func(err error) []Proposed {
		for i := range results {
			results[i].Err = err
		}
		return results
	}
	for _, command := range commands {
		if len(command) > MaxCommand {
			return fail(ErrTooLarge)
		}
	}
	_, leave, err := l.enter()
	if err != nil {
		return fail(err)
	}
	defer leave()
	c := l.clusterPart()
	if c == nil {
		return fail(errors.New("this server is not a member of a cluster"))
	}
	known := make([][]byte, 0, len(commands))
	for i, command := range commands {
		if results[i].Err = c.checkKnown(command); results[i].Err == nil {
			known = append(known, command)
		}
	}
	queued := c.own.enqueue(known...)
	for i := range results {
		if results[i].Err == nil {
			results[i].Result, results[i].Err = c.own.wait(ctx, queued[0])
			queued = queued[1:]
		}
	}
	return results
}
