package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	// detachAfter is how long after the last report of a member its clients may take
	// over their instances with new connections to other members.
	detachAfter = 5 * time.Second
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
func (t *LeaderTasks) proposeAgain() {
	for _, s := range t.silent {
		s.state = 0
	}
}

// watchRuns updates the silent runs on a member that is not the leader. It knows the reports of
// others from the leader's answer to its own.
func (t *LeaderTasks) watchRuns() {
	if time.Since(t.runsChecked) < runsEvery {
		return
	}
	t.runsChecked = time.Now()
	members := t.peers.Members()
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Self }); i >= 0 && time.Since(members[i].Seen) < 2*runsEvery {
		t.updateSilent(members, func(m Member) time.Time { return m.Seen })
	}
}

// updateSilent adds the runs that have fallen silent, and removes those that report again or have
// no connections left. lastSeen returns from when the silence of a member counts.
func (t *LeaderTasks) updateSilent(members []Member, lastSeen func(Member) time.Time) {
	runs := t.store.MemberRuns()
	maps.DeleteFunc(t.silent, func(run registry.MemberRun, _ *silence) bool { return !slices.Contains(runs, run) })
	for _, run := range runs {
		since := time.Now() // the member has restarted, was removed, or is impaired
		if m, runs := memberOf(members, run); runs && (!m.Impaired || time.Since(m.Seen) >= detachAfter) {
			if m.Self || time.Since(m.Seen) < detachAfter {
				delete(t.silent, run)
				continue
			}
			// Without a report, the silence counts from now. The first report of a new run replaces
			// that of the old one, just before the log records the restart.
			if !m.Seen.IsZero() {
				since = lastSeen(m)
			}
			if s := t.silent[run]; s != nil && !m.Impaired && m.Seen.Sub(s.since) > detachAfter {
				delete(t.silent, run) // it has reported in between
			}
		}
		if t.silent[run] == nil {
			t.silent[run] = &silence{since: since}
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
func (t *LeaderTasks) lostMembers(ctx context.Context, members []Member, now command.Instant) []registry.Command {
	if time.Since(t.runsChecked) < runsEvery {
		return nil
	}
	t.runsChecked = time.Now()
	lastSeen := t.lastSeen
	if t.lacksMajority.Load() { // only a report ends that
		lastSeen = func(m Member) time.Time { return m.Seen }
	}
	t.lacksMajority.Store(!hasWorkingMajority(members, lastSeen))
	if t.lacksMajority.Load() {
		t.beginOffice()
	}
	t.updateSilent(members, t.lastSeen)
	if time.Since(t.since) < detachAfter {
		return nil // members need time to find the new leader and to propose their provisional changes
	}
	ctx, cancel := context.WithTimeout(ctx, 2*shortTimeout)
	defer cancel()
	var commands []registry.Command
	for run, s := range t.silent {
		state, reason := t.stateOf(ctx, members, run, s)
		commands = append(commands, t.overdueConnections(run, now)...)
		// RunLost is proposed repeatedly until the connections are removed.
		if state <= s.state && state != registry.RunLost {
			continue
		}
		lost := &registry.MemberLost{Run: run, State: state, Meta: registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseDisconnect}.Because(reason)}}
		lost.Date.Idle = time.Since(s.since).Milliseconds()
		if state == registry.RunLost && t.Waits.Waited(s.since) < 2*t.reconnect {
			if closes, isAwaited := t.closeAllButReconnected(ctx, members, lost); isAwaited {
				commands = append(commands, closes...)
				continue
			}
		}
		if state == registry.RunSilent {
			var isKnown bool
			lost.Present, isKnown = t.reconnectedClients(ctx, members, run)
			if !isKnown {
				continue
			}
		}
		s.state = state
		commands = append(commands, lost)
	}
	return commands
}

// closeAllButReconnected returns the commands that replace lost while a client has reconnected and is about to register.
// The Python SDK skips a registration for another 30 s if it is just changing members again. isAwaited is false if there is no such client.
func (t *LeaderTasks) closeAllButReconnected(ctx context.Context, members []Member, lost *registry.MemberLost) (closes []registry.Command, isAwaited bool) {
	present, _ := t.reconnectedClients(ctx, members, lost.Run)
	for _, id := range t.store.ClientsOf(lost.Run) {
		if _, isPresent := slices.BinarySearch(present, id); !isPresent {
			closes = append(closes, &registry.CloseClient{Meta: registry.Meta{At: lost.At, Cause: lost.Cause}, Client: id})
		}
	}
	return closes, len(present) > 0
}

// overdueConnections returns the commands that close the connections which a silent member has detached, and whose wait is
// over. The loss of their member does not start that wait again. This member cannot judge the time before its own start.
func (t *LeaderTasks) overdueConnections(run registry.MemberRun, now command.Instant) (commands []registry.Command) {
	cause := command.Cause{Kind: command.CauseDisconnect, API: "grpc"}.Because(phrase.New("client-not-back", "the client did not reconnect in time",
		"客户端未按时重连"))
	for _, id := range t.store.ClientsOf(run) {
		d := t.store.Deadline(id)
		if d != nil && t.Waits.Waited(later(d.Since, t.started)) >= d.Wait && len(t.store.ClientInstances(id)) > 0 {
			commands = append(commands, &registry.CloseClient{Meta: registry.Meta{At: now, Cause: cause}, Client: id})
		}
	}
	return commands
}

// hasWorkingMajority reports whether most voters report and can store changes. A leader stays in
// office without them, as long as they answer its heartbeats.
func hasWorkingMajority(members []Member, lastSeen func(Member) time.Time) bool {
	var voters, working int
	for _, m := range members {
		if m.Observer {
			continue
		}
		voters++
		if !m.Impaired && (m.Self || time.Since(lastSeen(m)) < detachAfter) {
			working++
		}
	}
	return working > voters/2
}

// stateOf returns the state of the connections of a silent run; 0 if it is too early to say.
func (t *LeaderTasks) stateOf(ctx context.Context, members []Member, run registry.MemberRun, s *silence) (registry.RunState, phrase.Phrase) {
	m, runs := memberOf(members, run)
	waited := t.Waits.Waited(s.since)
	isStopped := !runs || s.state < registry.RunSilent && waited >= reconnect.StoppedAfter && t.hasStopped(ctx, m)
	wait := reconnect.Decide(reconnect.End{ServerStopped: isStopped, ServerUnreachable: !isStopped}, t.reconnect)
	switch {
	case waited >= wait.Close:
		return registry.RunLost, wait.Reason
	case waited >= wait.Unhealthy:
		return registry.RunSilent, wait.Reason
	case time.Since(s.since) >= detachAfter || !runs:
		return registry.RunDetached, wait.Reason
	}
	return 0, wait.Reason
}

// hasStopped reports whether the process of a silent member has ended.
func (t *LeaderTasks) hasStopped(ctx context.Context, m Member) bool {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout/2)
	defer cancel()
	_, err := t.peers.Call(ctx, m.Run.Member, callHeard, []byte("{}"))
	return err != nil && m.absence(err) == stopped
}
