package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// awayAfter is how long after the last report of a member its clients may take
	// over their instances with new connections to other members.
	awayAfter = 5 * time.Second
	// stoppedAfter is how long after the last report of a stopped member the instances of its
	// connections become unhealthy. Its clients notice at once that it is gone.
	stoppedAfter = 15 * time.Second
	// unreachableAfter is the same for a member that is cut off or hangs. Its clients leave only
	// when it asks them to, or when their calls time out.
	unreachableAfter = 30 * time.Second
	// runsEvery is how often the runs of members are checked.
	runsEvery = time.Second
)

// silence records that a run of a member has stopped reporting or is impaired while it still has
// registered connections. All members keep these records, so that a new leader continues to count.
type silence struct {
	since time.Time
	state registry.RunState // the last state that this member has proposed
}

// proposeAgain forgets which states of silent members were proposed.
func (k *LeaderTasks) proposeAgain() {
	for _, s := range k.silent {
		s.state = 0
	}
}

// watchRuns updates the silent runs on a member that is not the leader. It knows the reports of
// others from the leader's answer to its own.
func (k *LeaderTasks) watchRuns() {
	if time.Since(k.looked) < runsEvery {
		return
	}
	k.looked = time.Now()
	members := k.peers.Members()
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Self }); i >= 0 && time.Since(members[i].Seen) < 2*runsEvery {
		k.updateSilent(members, func(m Member) time.Time { return m.Seen })
	}
}

// updateSilent adds the runs that have fallen silent, and removes those that report again or have
// no connections left. lastSeen returns from when the silence of a member counts.
func (k *LeaderTasks) updateSilent(members []Member, lastSeen func(Member) time.Time) {
	runs := k.store.MemberRuns()
	maps.DeleteFunc(k.silent, func(run registry.MemberRun, _ *silence) bool { return !slices.Contains(runs, run) })
	for _, run := range runs {
		since := time.Now() // the member has restarted, was removed, or is impaired
		if m, runs := memberOf(members, run); runs && (!m.Impaired || time.Since(m.Seen) >= awayAfter) {
			if m.Self || time.Since(m.Seen) < awayAfter {
				delete(k.silent, run)
				continue
			}
			if seen := lastSeen(m); !seen.IsZero() {
				since = seen
			}
			if s := k.silent[run]; s != nil && !m.Impaired && m.Seen.Sub(s.since) > awayAfter {
				delete(k.silent, run) // it has reported in between
			}
		}
		if k.silent[run] == nil {
			k.silent[run] = &silence{since: since}
		}
	}
}

// memberOf returns the member whose current run is run.
func memberOf(members []Member, run registry.MemberRun) (m Member, ok bool) {
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Run == run }); i >= 0 {
		return members[i], true
	}
	return m, false
}

// lostMembers returns the commands that change the instances of connections of members
// that are silent or have restarted.
func (k *LeaderTasks) lostMembers(ctx context.Context, members []Member, now command.Instant) []registry.Command {
	if time.Since(k.looked) < runsEvery {
		return nil
	}
	k.looked = time.Now()
	k.updateSilent(members, k.lastSeen)
	if time.Since(k.since) < awayAfter {
		return nil // members need time to find the new leader and to propose their provisional changes
	}
	ctx, cancel := context.WithTimeout(ctx, 2*askTimeout)
	defer cancel()
	var commands []registry.Command
	for run, s := range k.silent {
		state := k.stateOf(ctx, members, run, s)
		// RunLost is proposed repeatedly until the connections are removed.
		if state == 0 || state == s.state && state != registry.RunLost {
			continue
		}
		s.state = state
		lost := &registry.MemberLost{Run: run, State: state, Meta: registry.Meta{At: now, Cause: command.Cause{
			Kind: command.CauseDisconnect, Detail: "the member of the cluster that had the connection does not answer",
		}}}
		if state == registry.RunSilent {
			lost.Present = k.present(ctx, members, run)
		}
		commands = append(commands, lost)
	}
	return commands
}

// stateOf returns the state of the connections of a silent run; 0 if it is too early to say.
func (k *LeaderTasks) stateOf(ctx context.Context, members []Member, run registry.MemberRun, s *silence) registry.RunState {
	m, runs := memberOf(members, run)
	switch silent := k.looked.Sub(s.since); {
	case silent >= k.reconnect:
		return registry.RunLost
	case silent >= unreachableAfter, silent >= stoppedAfter && (!runs || s.state == registry.RunSilent || k.hasStopped(ctx, m)):
		return registry.RunSilent
	case silent >= awayAfter || !runs:
		return registry.RunAway
	}
	return 0
}

// hasStopped reports whether the process of a silent member has ended.
func (k *LeaderTasks) hasStopped(ctx context.Context, m Member) bool {
	ctx, cancel := context.WithTimeout(ctx, askTimeout/2)
	defer cancel()
	_, err := k.peers.Call(ctx, m.Run.Member, CallHeard, []byte("{}"))
	return err != nil && absenceOf(m, err) == stopped
}
