package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// silence records that a run of a member has stopped reporting or is impaired while it still has
// registered connections. All members keep these records, so that a new leader continues to count.
type silence struct {
	since      time.Time
	hasStopped bool      // its process has ended
	isDetached bool      // this member has proposed to detach its connections
	declaredAt time.Time // when it last proposed that; zero if never

	// The connections of a run that has not ended; see [silence.noteRegistrations].
	wasOpen      map[registry.ClientID]bool      // those that were not detached at the last check; nil before the first
	registeredAt map[registry.ClientID]time.Time // those that have registered during the silence
	reports      bool                            // the member is impaired, but its reports arrive
}

// noteRegistrations records the connections that have become open in the log since the last check, which only a
// committed registration causes. Their waits begin now, and not at the start of the silence.
//
// For example, a member's disk has been full for 44 s. It has room again and commits a registration, but still counts as
// impaired until it has caught up. That running provider must not be removed at the 45 s deadline of the others.
// A member that does not report gets no such credit, because its proposal may be as old as its silence.
func (s *silence) noteRegistrations(clients []registry.ClientState) {
	isOpen := map[registry.ClientID]bool{}
	registeredAt := map[registry.ClientID]time.Time{}
	for _, c := range clients {
		id := c.ID
		isOpen[id] = !c.IsDetached
		if s.reports && s.wasOpen != nil && isOpen[id] && !s.wasOpen[id] {
			registeredAt[id] = time.Now()
		} else if at, ok := s.registeredAt[id]; ok {
			registeredAt[id] = at
		}
	}
	s.wasOpen = isOpen
	s.registeredAt = registeredAt
}

// proposeAgain forgets which silent members were declared lost.
func (t *LeaderTasks) proposeAgain() {
	for _, s := range t.silent {
		s.isDetached = false
	}
}

// watchRuns updates the silent runs on a member that is not the leader. It knows the reports of
// others from the leader's answer to its own.
func (t *LeaderTasks) watchRuns(members []Member) {
	if time.Since(t.runsChecked) < reconnect.Tick {
		return
	}
	t.runsChecked = time.Now()
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Self }); i >= 0 && time.Since(members[i].Seen) < 2*reconnect.Tick {
		t.updateSilent(members, func(m Member) time.Time { return m.Seen })
	}
}

// updateSilent adds the runs that have fallen silent, removes those that report again or have
// no connections left, and tells the waits. lastSeen returns from when the silence of a member counts.
func (t *LeaderTasks) updateSilent(members []Member, lastSeen func(Member) time.Time) {
	runs := t.store.MemberRuns()
	maps.DeleteFunc(t.silent, func(run registry.MemberRun, _ *silence) bool { return !slices.Contains(runs, run) })
	for _, run := range runs {
		m, isCurrentRun := memberOf(members, run)
		reports := m.Self || time.Since(m.Seen) < memberSilent
		if isCurrentRun && (reports && !m.Impaired || t.isSlow(m)) {
			delete(t.silent, run)
			continue
		}
		since := time.Now() // the member has restarted, was removed, or is impaired
		// Without a report, the silence counts from now. The first report of a new run replaces
		// that of the old one, just before the log records the restart.
		if !reports && !m.Seen.IsZero() {
			since = lastSeen(m)
		}
		s := t.silent[run]
		if s == nil || !m.Impaired && m.Seen.Sub(s.since) > memberSilent { // it has reported in between
			s = &silence{since: since}
			t.silent[run] = s
		}
		s.hasStopped = s.hasStopped || !isCurrentRun
		s.reports = isCurrentRun && reports
	}
	t.ends = t.ends[:0]
	for run := range t.silent {
		t.ends = t.appendEnds(t.ends, run, t.store.ClientStates(run))
	}
	t.waits.SetLost(t.ends)
	if len(t.ends) == 0 {
		t.ends = nil // it may have been large
	}
}

// appendEnds appends the connections of a silent run. The loss of their member does not start the waits again that the member
// had begun. But this member cannot judge the time before it has opened its ports.
func (t *LeaderTasks) appendEnds(ends []reconnect.End, run registry.MemberRun, clients []registry.ClientState) []reconnect.End {
	s := t.silent[run]
	if !s.hasStopped {
		s.noteRegistrations(clients)
	}
	ends = slices.Grow(ends, len(clients))
	for _, c := range clients {
		began := later(s.since, s.registeredAt[c.ID])
		e := reconnect.End{Client: c.ID, SDK: c.Fingerprint.SDK(), Run: run, Cause: registry.WaitServerLost, At: began, Hangs: !s.hasStopped}
		if begun := c.Wait; isBegunByItsMember(begun) {
			e.Cause = begun.Cause
			e.At = later(time.Now().Add(-begun.Age(t.clock.Now())), t.opened)
			e.Hangs = false
			e.Limit = begun.Limit
			if e.SDK == registry.SDKUnrecorded { // only its member knew when its instances become unhealthy
				e.SDK = registry.SDKSlow
			}
		}
		ends = append(ends, e)
	}
	return ends
}

// isBegunByItsMember reports whether a connection's own member has begun its wait, which may be nil.
func isBegunByItsMember(w *registry.Wait) bool { return w != nil && w.Limit > 0 }

// memberOf returns the member whose current run is run.
func memberOf(members []Member, run registry.MemberRun) (m Member, ok bool) {
	if i := slices.IndexFunc(members, func(m Member) bool { return m.Run == run }); i >= 0 {
		return members[i], true
	}
	return m, false
}

// lostMembers returns the commands for the connections of members that are silent or have restarted, and the verdicts
// that they carry out.
func (t *LeaderTasks) lostMembers(ctx context.Context, members []Member, now command.Instant) (commands []registry.Command, done []reconnect.Verdict) {
	if time.Since(t.runsChecked) < reconnect.Tick {
		return nil, nil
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
	// Members need time to find a new leader and to propose their provisional changes.
	isSettled := time.Since(t.since) >= memberSilent
	ctx, cancel := context.WithTimeout(ctx, 2*shortTimeout)
	defer cancel()
	for run, s := range t.silent {
		m, isCurrentRun := memberOf(members, run)
		switch {
		case s.isDetached && isSettled:
			s.hasStopped = s.hasStopped || t.hasStopped(ctx, m)
			verdicts := t.waits.SpareReconnected(t.waits.Due(time.Now(), run), func(clients []registry.ClientID) []registry.ClientID {
				return t.awayFromAll(ctx, members, run, clients)
			})
			commands = append(commands, t.carryOut(verdicts, run, now)...)
			done = append(done, verdicts...)
		case s.isDetached:
		case !isCurrentRun && !s.declaredAt.IsZero() && t.areAllDetached(run): // the proposal has timed out, but was committed
			s.isDetached = true
		case !isCurrentRun && !s.declaredAt.Before(t.since) && time.Since(s.declaredAt) < 2*ExpireTimeout:
			// The log may still be applying the proposal, which takes seconds for thousands of connections. Each repeat
			// would hold up the registrations of the returning clients for as long, and time out again.
		case !isCurrentRun, isSettled && time.Since(s.since) >= memberSilent:
			s.isDetached = true
			s.declaredAt = time.Now()
			commands = append(commands, t.declare(run, registry.RunDetached, now))
		}
	}
	return commands, done
}

// areAllDetached reports whether the log has detached every connection of a run.
func (t *LeaderTasks) areAllDetached(run registry.MemberRun) bool {
	return !slices.ContainsFunc(t.store.ClientStates(run), func(c registry.ClientState) bool { return !c.IsDetached })
}

// declare returns the command that changes all connections of a silent run.
func (t *LeaderTasks) declare(run registry.MemberRun, state registry.RunState, now command.Instant) registry.Command {
	m := registry.Meta{At: now, Cause: command.Cause{Kind: command.CauseDisconnect}.Because(reconnect.MemberLost())}
	m.Date.Idle = time.Since(t.silent[run].since).Milliseconds()
	return &registry.MemberLost{Meta: m, Run: run, State: state}
}

// carryOut returns the commands for the verdicts on a silent run. One command closes all connections at the end.
func (t *LeaderTasks) carryOut(verdicts []reconnect.Verdict, run registry.MemberRun, now command.Instant) (commands []registry.Command) {
	if len(verdicts) == 0 {
		return nil
	}
	isOver := len(verdicts) == len(t.store.ClientsOf(run)) && !slices.ContainsFunc(verdicts, func(v reconnect.Verdict) bool { return !v.Remove })
	for _, v := range verdicts {
		m := registry.Meta{At: now, Cause: v.Cause}
		switch {
		case !t.store.HasInstances(v.Client), isOver && !isBegunByItsMember(t.store.WaitOf(v.Client)):
		case v.Remove:
			commands = append(commands, &registry.CloseClient{Meta: m, Client: v.Client})
		default:
			commands = append(commands, &registry.DetachClient{Meta: m, Client: v.Client, Unhealthy: true, Why: registry.WaitServerLost})
		}
	}
	if isOver {
		commands = append(commands, t.declare(run, registry.RunLost, now))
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
		if !m.Impaired && (m.Self || time.Since(lastSeen(m)) < memberSilent) {
			working++
		}
	}
	return working > voters/2
}

// hasStopped reports whether the process of a silent member has ended.
func (t *LeaderTasks) hasStopped(ctx context.Context, m Member) bool {
	ctx, cancel := context.WithTimeout(ctx, silentTime)
	defer cancel()
	_, err := t.peers.Call(ctx, m.Run.Member, callHeard, []byte("{}"))
	return err != nil && m.absence(err) == stopped
}
