package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// A write to the disk costs as much processor time as ten small commands. Callers that have just received their
// results often propose again at once, so the next write waits for them: returnTime for each caller, up to
// maxAwait. After a group of fewer than minAwaited proposals it does not wait, so light load adds no delay.
const (
	returnTime = 100 * time.Microsecond
	maxAwait   = 5 * time.Millisecond
	minAwaited = 10
)

// groupCommit commits the proposals of a standalone server in groups, one group at a time. Each
// command is an entry of its own, and the entries of a group share a write.
type groupCommit struct {
	// commit stores and applies the commands of a group, and returns their outcomes.
	commit func(group []*proposal) []proposed
	// goroutine counts the goroutine that commits groups. It ends when no proposal waits.
	goroutine *sync.WaitGroup
	// stopped is closed when the library has shut down. The library then leaves its queued entries unanswered, so
	// commit may never return.
	stopped chan struct{}

	mu       sync.Mutex
	waiting  []*proposal   // not in a group yet, oldest first
	running  bool          // a goroutine commits groups
	expected int           // the number of waiting proposals at which complete is closed
	complete chan struct{} // nil if the goroutine does not wait for proposals
}

// propose returns the outcome of a command. If ctx ends or the library stops first, the error is
// [ErrUncertain] only if the command has left the queue.
func (g *groupCommit) propose(ctx context.Context, command []byte) (any, error) {
	p := &proposal{command: command, done: make(chan proposed, 1)}
	g.add(p)
	select {
	case end := <-p.done:
		return end.result, end.err
	case <-ctx.Done():
		return nil, g.abandon(p, ctx.Err())
	case <-g.stopped:
		return nil, g.abandon(p, ErrClosed)
	}
}

// abandon returns the error for a caller that stops waiting for a proposal.
func (g *groupCommit) abandon(p *proposal, reason error) error {
	if g.withdraw(p) {
		return reason
	}
	if errors.Is(reason, ErrClosed) { // wrapping it would say that the command has no effect
		return fmt.Errorf("%w: the log was closed during the write", ErrUncertain)
	}
	return fmt.Errorf("%w: %w", ErrUncertain, reason)
}

func (g *groupCommit) add(p *proposal) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting = append(g.waiting, p)
	if g.complete != nil && len(g.waiting) >= g.expected {
		close(g.complete)
		g.complete = nil
	}
	if !g.running {
		g.running = true
		g.goroutine.Go(g.run)
	}
}

// withdraw removes a proposal from the queue. It returns false if the proposal is in a group.
func (g *groupCommit) withdraw(p *proposal) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.Index(g.waiting, p)
	if i >= 0 {
		g.waiting = slices.Delete(g.waiting, i, i+1)
	}
	return i >= 0
}

// run commits groups until no proposal waits.
func (g *groupCommit) run() {
	for group := g.next(); len(group) > 0; group = g.next() {
		outcomes := g.commit(group)
		complete := g.expect(len(group))
		for i, p := range group {
			p.done <- outcomes[i]
		}
		if complete != nil {
			select {
			case <-complete:
			case <-time.After(min(time.Duration(len(group))*returnTime, maxAwait)):
			}
		}
	}
}

// next removes the next group from the queue. If the group is empty, the calling goroutine must exit.
func (g *groupCommit) next() []*proposal {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := min(len(g.waiting), maxBatch)
	group := slices.Clone(g.waiting[:n])
	g.waiting = slices.Delete(g.waiting, 0, n)
	g.running = n > 0
	g.complete = nil
	return group
}

// expect returns a channel that is closed when n more proposals have arrived or the next group is
// full. It returns nil if that group need not wait.
func (g *groupCommit) expect(n int) <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if n < minAwaited || len(g.waiting) >= maxBatch {
		return nil
	}
	g.expected = min(len(g.waiting)+n, maxBatch)
	g.complete = make(chan struct{})
	return g.complete
}
