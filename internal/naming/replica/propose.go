package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// notify wakes Run.
func (r *State) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run proposes provisional changes until they are committed. It returns when ctx ends. probe
// confirms the connections of this member; with nil they need no confirmation.
func (r *Replica) Run(ctx context.Context, probe Prober) error {
	r.probe = probe
	ticker := time.NewTicker(retryInterval)
	defer ticker.Stop()
	var last attempt
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.wake:
		case <-ticker.C:
			r.closeOverdue()
			r.proposeWithheld()
		}
		for r.log.HasLeader() && ctx.Err() == nil {
			next := r.nextProposal(last.commitLatency())
			r.sendProbes(next.unconfirmed)
			if len(next.commands) == 0 {
				break
			}
			last = r.sendProposal(ctx, next, last.nextTimeout())
		}
		last.committed = false // its latency must not extend signs of life while Run is idle
	}
}

// maxProposalTimeout limits how long a proposal waits for its commit.
const maxProposalTimeout = 16 * time.Second

// attempt is the outcome of a proposal.
type attempt struct {
	took      time.Duration
	committed bool // all commands were committed, without a loss of the leader or a pause
}

// nextTimeout returns how long the next proposal waits for its commit. With a fixed timeout, a slow log
// would get the same changes again and again, which would keep it slow.
func (a attempt) nextTimeout() time.Duration {
	return min(max(2*a.took, retryInterval), maxProposalTimeout)
}

// commitLatency returns how long the commit took, or 0 if there was none.
func (a attempt) commitLatency() time.Duration {
	if !a.committed {
		return 0
	}
	return a.took
}

// sendProposal proposes changes, and waits up to timeout for their commit. It gives up sooner after a
// partition or a pause, so that the log drops changes that clients may have undone at other members.
func (r *Replica) sendProposal(ctx context.Context, next proposal, timeout time.Duration) attempt {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var interrupted bool
	var watching sync.WaitGroup
	watching.Go(func() {
		interrupted = r.awaitInterruption(ctx)
		cancel()
	})
	outcomes := r.log.ProposeAll(ctx, next.commands)
	cancel()
	watching.Wait()
	r.finishProposal(next, outcomes)
	pending := slices.ContainsFunc(outcomes, func(o command.Result) bool { return o.Pending })
	return attempt{took: time.Since(began), committed: !pending && !interrupted}
}

// awaitInterruption returns true when this member has lost its leader or has been paused, and false
// when ctx ends before that.
func (r *Replica) awaitInterruption(ctx context.Context) bool {
	for {
		began := time.Now()
		running := sleep.For(ctx, retryInterval)
		if !r.log.HasLeader() || time.Since(began) > retryInterval+confirmedFor {
			return true
		}
		if !running {
			return false
		}
	}
}

// Propose queues a command for the log and does not wait for it. It drops the command if the queue is full.
func (r *Replica) Propose(c registry.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queued) < maxProvisional {
		r.enqueue(c)
	}
}

// enqueue queues a command for the log. The caller holds mu.
func (r *State) enqueue(c registry.Command) {
	r.queued = append(r.queued, c)
	r.notify()
}

// proposal is what the replica proposes at once: first some queued commands, then one command for each of some
// provisional changes.
type proposal struct {
	commands []registry.Command
	queued   int // how many of the commands are from the queue
	changes  []*provisionalChange
	// unconfirmed are the connections that must answer a probe before their registrations are proposed.
	unconfirmed []registry.ClientID
}

// nextProposal takes the commands that are due. commitLatency is that of the previous proposal if it
// has just been committed, and otherwise 0.
func (r *Replica) nextProposal(commitLatency time.Duration) (next proposal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next.queued = min(len(r.queued), maxProposal)
	next.commands = slices.Clone(r.queued[:next.queued])
	r.queued = slices.Delete(r.queued, 0, next.queued)
	r.proposing = next.queued
	for _, c := range next.commands {
		if drop, ok := c.(*registry.DropOverride); ok {
			drop.Age = r.clock.Age(drop.At.Lease).Milliseconds()
		}
	}
	for _, changes := range r.provisional.byInstance {
		if len(next.commands) >= maxProposal {
			r.notify()
			break
		}
		for _, p := range changes {
			if time.Since(p.proposedAt) < retryInterval {
				continue
			}
			c := r.commandFor(p, commitLatency, &next)
			if c != nil {
				p.proposedAt = time.Now()
				p.mayBeInLog = true
				next.commands = append(next.commands, c)
				next.changes = append(next.changes, p)
			}
		}
	}
	return next
}

// commandFor returns the command that proposes a provisional change, or nil if the change must wait. The caller
// holds mu.
func (r *Replica) commandFor(p *provisionalChange, commitLatency time.Duration, next *proposal) registry.Command {
	key := p.key
	age := time.Since(p.requestedAt).Milliseconds()
	conn := r.connections[key.Client]
	isOrphan := conn != nil && conn.isDetached()
	switch {
	case p.kept && r.requesting[key] > 0: // it would undo the request
		return nil
	case p.wanted == nil:
		owner := registry.Owner{Kind: key.Kind, Client: key.Client}
		return &registry.Deregister{Meta: p.meta, Service: key.Service, Instance: key.Instance, Owner: owner, Age: age, EndsOverride: p.endsOverride, KeepsValues: p.keepsValues}
	case isOrphan && p.supersededBy == deregisteredLater: // the connection was detached after that request
		r.deregisterOrphan(key, conn.confirmedAt)
		return nil
	case isOrphan && (p.supersededBy == registeredLater || r.isAbandoned(conn)), r.isStale(p):
		return registry.NewBarrier(p.meta)
	case isOrphan, conn != nil && !r.isConfirmed(key.Client, commitLatency, next):
		return nil
	}
	c := p.wanted.Command(key.Service, p.meta)
	c.Kind = p.kind
	c.TakeHealth = p.takeHealth
	c.Age = age
	return c
}

// finishProposal ends the provisional changes whose proposals are committed. Queued commands that were not
// committed return to the queue.
func (r *Replica) finishProposal(done proposal, outcomes []command.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proposing = 0
	for i, c := range done.commands[:done.queued] {
		if outcomes[i].Pending {
			r.queued = append(r.queued, c)
		}
	}
	for i, p := range done.changes {
		_, isCommitted := r.committed.Registration(p.key)
		wasBarrier := registry.IsBarrier(done.commands[done.queued+i])
		switch {
		case outcomes[done.queued+i].Pending:
		case r.provisional.find(p.key) != p, p.proposedAt.IsZero(): // it was replaced, or must be proposed again
		case wasBarrier && isCommitted && p.key.Kind == registry.OwnerHTTP: // so propose the stale change itself
			p.caughtUp = true
			r.proposeAgain(p)
		case wasBarrier && p.supersededBy == 0:
			r.endProvisional(p)
			// Subscribers that have moved to other members would ignore their lists as older than this member's.
			r.enqueue(registry.NewRevision(p.key.Ref(), registry.Meta{At: r.clock.Now(), Cause: connectionEnded()}))
		default:
			r.endProvisional(p)
		}
	}
}
