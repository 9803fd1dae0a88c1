package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// HTTP clients send each heartbeat to any member. If the leader cannot ask a member, it lacks some
// heartbeats, and the clients need time to find another member. The leader then waits longer
// before it expires a lease, but at most maxDelay.
const (
	// unreachableGrace extends leases while a member runs but cannot be asked. A client that picks
	// a random member for each heartbeat rarely picks that one eight times in a row.
	unreachableGrace = 25 * time.Second
	// hungGrace extends the leases of Java clients while a member may hang. They wait 50 s for its
	// answer and send no other heartbeat meanwhile.
	hungGrace = 65 * time.Second
	// graceAfterAnswer is how long an extension continues after the member has answered again.
	graceAfterAnswer = 10 * time.Second
	// maxDelay limits the sum of all extensions of a lease, however many faults follow each other.
	maxDelay = 75 * time.Second
	// overdueMemory is how long a member remembers an overdue lease after the leader last
	// mentioned it. It exceeds the time of an election.
	overdueMemory = 10 * time.Second
)

// gaps records which heartbeats the leader may have missed. Its times are on the lease clock.
type gaps struct {
	takeover time.Duration // when this member became the leader
	// lost is the latest time at which heartbeats were lost because a member stopped or was removed.
	lost time.Duration
	// unreachableUntil and hungUntil end the extensions of leases.
	unreachableUntil, hungUntil time.Duration
	// resendUntil ends the time in which a heartbeat to a member that hung may still be on its way.
	resendUntil time.Duration
	// unanswered has the members that report but do not answer, with the time of the first failure;
	// zero once that is logged.
	unanswered map[string]time.Time
}

// silence returns the part of a client's silence that the gaps do not explain. failFast is true if
// the client is known not to wait long for a member that hangs.
func (g *gaps) silence(now, heard time.Duration, failFast bool) time.Duration {
	heard = max(heard, g.lost)
	// The leader knows the heartbeats at an absent member only as far as it has asked for them.
	switch {
	case now < g.hungUntil && !failFast:
		return now - max(heard, g.takeover) - hungGrace
	case now < g.resendUntil && !failFast && now-heard < hungGrace:
		return 0
	case now < g.unreachableUntil:
		return now - max(heard, g.takeover) - unreachableGrace
	}
	return now - heard
}

// failsFast reports whether a client library is known to give up soon on a server that hangs.
func failsFast(agent string) bool {
	return agent != "" && !naming.ParseSDK(agent).Traits().WaitsForHungServer
}

// expireLeases asks all members for their heartbeats, and returns the commands for the leases that
// have expired nevertheless. Leases for which there is no time are reported again by the store.
func (t *LeaderTasks) expireLeases(ctx context.Context, members []Member, leases []registry.Lease) []registry.Command {
	others := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.Self })
	failFast := make([]bool, len(leases))
	asked := 0
	for began := time.Now(); asked < len(leases) && time.Since(began) < shortTimeout; {
		end := min(asked+maxQuestion, len(leases))
		others = t.collect(ctx, members, others, leases[asked:end], failFast[asked:end])
		asked = end
	}
	now := t.clock.Now()
	var commands []registry.Command
	for i, l := range leases[:asked] {
		state, ok := t.store.LeaseState(l)
		if !ok || now.Lease-state.Heard <= state.Timeout {
			t.overdue.set(l, 0)
			t.renewed.Add(1)
			continue
		}
		silence := t.gaps.silence(now.Lease, state.Heard, failFast[i] || failsFast(state.Agent))
		silence = max(silence, state.Timeout+t.overdue.extend(l)-maxDelay)
		if c := t.store.Expiry(l, now, min(silence, now.Lease-state.Heard)); c != nil {
			commands = append(commands, c)
		}
	}
	t.asked.Add(int64(asked))
	return commands
}

// collect asks some members for their heartbeats and stores them. It sets failFast for the
// leases for which one of them reports [failsFast], and returns the members that answered.
func (t *LeaderTasks) collect(ctx context.Context, members, ask []Member, leases []registry.Lease, failFast []bool) (answered []Member) {
	before := t.clock.Now().Lease
	q := question{Leases: make([]askedLease, len(leases)), Libraries: before < max(t.gaps.hungUntil, t.gaps.resendUntil)}
	for i, l := range leases {
		q.Leases[i] = askedLease{Lease: l, Overdue: t.overdue.get(l).Milliseconds()}
	}
	var mu sync.Mutex // guards the results and k.gaps
	var asking sync.WaitGroup
	for _, m := range ask {
		asking.Go(func() {
			a, err := t.ask(ctx, members, m, q)
			now := t.clock.Now().Lease
			mu.Lock()
			defer mu.Unlock()
			t.noteAnswer(m, err)
			if err != nil {
				t.noteAbsence(m, m.absence(err), now)
				return
			}
			answered = append(answered, m)
			t.gaps.lost = max(t.gaps.lost, t.clock.Ago(time.Duration(a.Running)*time.Millisecond))
			for i, age := range a.Ages[:min(len(a.Ages), len(leases))] {
				if age >= 0 {
					t.store.Heard(leases[i], t.clock.Ago(time.Duration(age)*time.Millisecond))
				}
			}
			for _, i := range a.FailFast {
				if i >= 0 && i < len(failFast) {
					failFast[i] = true
				}
			}
		})
	}
	asking.Wait()
	return answered
}

// noteAbsence records the gap that a member leaves.
func (t *LeaderTasks) noteAbsence(m Member, why absence, now time.Duration) {
	switch why {
	case stopped:
		t.gaps.lost = max(t.gaps.lost, now-time.Since(t.lastSeen(m)))
	case hung, deserted:
		// TCP repeats a lost request after up to the length of the fault. A longer wait ends with the timeout of the SDK.
		resend := min(time.Since(m.Seen), unreachableGrace) + registry.DefaultBeatInterval
		t.gaps.resendUntil = max(t.gaps.resendUntil, now+resend)
		t.gaps.hungUntil = now + graceAfterAnswer
		t.gaps.unreachableUntil = now + graceAfterAnswer
	case unreachable:
		t.gaps.unreachableUntil = now + graceAfterAnswer
	}
}

// noteRemovals records the gap that a removed member leaves, because nobody asks it any more. Followers record it too,
// because one of them may lead before the clients have found another member.
func (t *LeaderTasks) noteRemovals(members []Member, now time.Duration) {
	for _, before := range t.knownMembers {
		if !slices.ContainsFunc(members, func(m Member) bool { return m.Run.Member == before.Run.Member }) {
			t.gaps.lost = max(t.gaps.lost, now)
		}
	}
	t.knownMembers = members
}

// noteAnswer logs when a member that reports stops answering, and when it answers again.
func (t *LeaderTasks) noteAnswer(m Member, err error) {
	id := m.Run.Member
	since, failed := t.gaps.unanswered[id]
	switch {
	case err == nil:
		if failed && since.IsZero() {
			t.log.Info("the leader can reach a member again to check client heartbeats", "member", id)
		}
		delete(t.gaps.unanswered, id)
	case time.Since(m.Seen) >= memberSilent: // the log has reported it as silent
	case !failed:
		t.gaps.unanswered[id] = time.Now()
	case hasLasted(since):
		t.log.Warn("the leader cannot query a running member for heartbeats, so dead instances expire late. Check the network to that member's cluster port",
			"member", id, "delay", unreachableGrace, "err", err)
		t.gaps.unanswered[id] = time.Time{}
	}
}

// overdueLeases remembers for how long leases have been overdue on all members that answer. The
// leader tells the others with its questions, so that its successor continues to count. It is safe
// for concurrent use.
type overdueLeases struct {
	mu      sync.Mutex
	byLease map[registry.Lease]overdueLease
	pruned  time.Time
}

type overdueLease struct{ since, latest time.Time }

// get returns for how long a lease has been overdue; 0 if it is not.
func (o *overdueLeases) get(l registry.Lease) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if e, ok := o.byLease[l]; ok && time.Since(e.latest) < overdueMemory {
		return time.Since(e.since)
	}
	return 0
}

// set records for how long a lease has been overdue; 0 if it is not.
func (o *overdueLeases) set(l registry.Lease, d time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if d <= 0 {
		delete(o.byLease, l)
		return
	}
	if o.byLease == nil {
		o.byLease = map[registry.Lease]overdueLease{}
	}
	now := time.Now()
	o.byLease[l] = overdueLease{since: now.Add(-d), latest: now}
}

// extend records that a lease is overdue now, and returns for how long it has been.
func (o *overdueLeases) extend(l registry.Lease) time.Duration {
	d := max(o.get(l), time.Millisecond)
	o.set(l, d)
	return d
}

// prune forgets the leases that the leader no longer mentions.
func (o *overdueLeases) prune() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.pruned) < overdueMemory {
		return
	}
	o.pruned = time.Now()
	maps.DeleteFunc(o.byLease, func(_ registry.Lease, e overdueLease) bool { return time.Since(e.latest) >= overdueMemory })
	if len(o.byLease) == 0 {
		o.byLease = nil // it may have been large
	}
}
