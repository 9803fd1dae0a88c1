package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// firstRelease stands for the version of members that cannot name theirs.
const firstRelease = "an earlier version"

// diagnosis derives the list of members from what one of them knows.
type diagnosis struct {
	members  []consensus.MemberStatus
	contacts map[string]contact // by ID; has a current one for the member that answers
	leader   string             // of the member that answers; empty if it has none
}

// list returns the members with their problems.
func (d *diagnosis) list() opsv1.Members {
	list := opsv1.Members{Leader: d.leader, Members: []opsv1.Member{}}
	var highest uint64
	for i := range d.members {
		highest = max(highest, d.applied(&d.members[i]))
	}
	var voters, working int
	for i := range d.members {
		m := &d.members[i]
		c := d.contacts[m.ID]
		one := opsv1.Member{
			ID: m.ID, Address: m.Address, Role: string(m.Role), State: "up", Self: m.Self, Drained: isDrained(m),
			Version: c.status.Version, Lag: highest - d.applied(m),
		}
		one.Server, _ = clientAddress(m)
		if seen := later(m.Seen, c.answered); !seen.IsZero() {
			one.Seen = seen.UnixMilli()
		}
		if c.status.Version != "" {
			one.Auth = new(c.status.Auth)
		}
		if c.answers() && c.status.Version != "" {
			one.Clients = new(c.status.Clients)
		}
		if d.isUp(m) {
			one.Problems = slices.Concat(d.contactProblems(m), d.ownProblems(m, one.Lag))
		} else {
			one.State = "down"
			one.Problems = []opsv1.MemberProblem{d.whyDown(m)}
		}
		if problem, found := d.versionProblem(m); found {
			one.Problems = append(one.Problems, problem)
		}
		if m.Role != consensus.RoleObserver {
			voters++
			if d.works(m) {
				working++
			}
		}
		list.Members = append(list.Members, one)
	}
	list.Tolerates = max(working-(voters/2+1), 0)
	return list
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// applied returns the index of the last entry that a member is known to have applied.
func (d *diagnosis) applied(m *consensus.MemberStatus) uint64 {
	if c := d.contacts[m.ID]; c.answers() && c.status.Version != "" {
		return max(c.status.Applied, m.Applied)
	}
	return m.Applied
}

// isUp reports whether a member reports to the leader or answers this one.
func (d *diagnosis) isUp(m *consensus.MemberStatus) bool {
	c := d.contacts[m.ID]
	return m.Self || c.answers() || time.Since(m.Seen) <= memberSilent
}

// works reports whether a member would count towards a majority.
func (d *diagnosis) works(m *consensus.MemberStatus) bool {
	c := d.contacts[m.ID]
	return d.isUp(m) && !blocksLog(d.logProblem(m)) && (!c.answers() || c.status.HasLeader) && !errors.Is(c.err, syscall.ECONNREFUSED)
}

// logProblem returns the problem that a member has with the log, by its own or the leader's account.
func (d *diagnosis) logProblem(m *consensus.MemberStatus) consensus.Problem {
	if c := d.contacts[m.ID]; c.answers() {
		return cmp.Or(c.status.Problem, m.Problem)
	}
	return m.Problem
}

// blocksLog reports whether a member with a problem gets no changes of the others.
func blocksLog(p consensus.Problem) bool {
	return p.Kind != "" && p.Kind != consensus.ProblemDigest && p.Kind != consensus.ProblemOtherCluster
}

// asMemberProblem converts a problem with the log. The texts of most kinds include the remedy.
func asMemberProblem(p consensus.Problem) opsv1.MemberProblem {
	problem := opsv1.MemberProblem{Kind: string(p.Kind), Text: p.Text}
	if p.Kind == consensus.ProblemDisk {
		problem.Text = "it cannot write to its disk and gets no changes of the others: " + p.Text
		problem.Advice = "Make room on the disk or repair it, but delete nothing in the data directory. The member then catches up by itself."
	}
	return problem
}

// whyDown returns the problem of a member that is down.
func (d *diagnosis) whyDown(m *consensus.MemberStatus) opsv1.MemberProblem {
	const forGood = " Only if it will never return, run `rollcall members remove ID`, or `rollcall members recover` if most voters are lost."
	p := opsv1.MemberProblem{Kind: opsv1.ProblemDown, Text: "it does not answer", Advice: "Check its process, its machine and the network to " + m.Address + "." + forGood}
	switch err := d.contacts[m.ID].err; {
	case errors.Is(err, syscall.ECONNREFUSED):
		p.Text = "nothing listens at " + m.Address
		p.Advice = "Start it with its data directory. If it stops again, its log has the reason." + forGood
	case m.Problem.Kind != "" && m.Problem.Kind != consensus.ProblemLink:
		return asMemberProblem(m.Problem)
	case errors.Is(err, context.DeadlineExceeded):
		p.Text += ": it is paused or cut off, or its machine is lost"
	case err != nil:
		p.Text = "the connection to it fails: " + err.Error()
		p.Advice = "Read the logs of both members, and keep their data directories."
	}
	return p
}

// contactProblems returns the problems of a running member with the log and the other members.
func (d *diagnosis) contactProblems(m *consensus.MemberStatus) (list []opsv1.MemberProblem) {
	c := d.contacts[m.ID]
	problem := d.logProblem(m)
	if problem.Kind != "" {
		list = append(list, asMemberProblem(problem))
	}
	switch {
	case blocksLog(problem): // it explains the rest
	case hasLasted(c.failing):
		list = append(list, opsv1.MemberProblem{
			Kind: opsv1.ProblemUnreachable, Text: fmt.Sprintf("it reports to the leader, but calls to %s fail (%v), so silent instances may expire later", m.Address, c.err),
			Advice: "Check the firewalls between the members in both directions, and its cluster-advertise.",
		})
	case hasLasted(c.leaderless), m.Self && d.leader == "":
		list = append(list, opsv1.MemberProblem{
			Kind: opsv1.ProblemNoLeader, Text: "it has no contact with a leader: it gets no changes of the others, and nothing expires on it",
			Advice: "Start the members that are down, with their data directories, and check the network between the members.",
		})
	case c.answers() && c.status.HasLeader && c.status.Behind:
		list = append(list, opsv1.MemberProblem{
			Kind: opsv1.ProblemBehind, Text: "it cannot confirm in time that it has the latest changes, and sends the clients of configurations to other members",
			Advice: "Check its disk, its load and its network. It serves again as soon as it has caught up.",
		})
	case hasLasted(c.distant):
		list = append(list, opsv1.MemberProblem{
			Kind: opsv1.ProblemDistant, Text: fmt.Sprintf("a call to it takes %v, which delays changes", c.trip.Round(10*time.Millisecond)),
			Advice: "Check the network and the load of both machines. Members should be less than 100 ms apart.",
		})
	}
	return list
}

// ownProblems returns the problems that follow from the status of a running member.
func (d *diagnosis) ownProblems(m *consensus.MemberStatus, lag uint64) (list []opsv1.MemberProblem) {
	c := d.contacts[m.ID]
	if c.answered.IsZero() {
		return nil
	}
	add := func(kind, advice, format string, args ...any) {
		list = append(list, opsv1.MemberProblem{Kind: kind, Text: fmt.Sprintf(format, args...), Advice: advice})
	}
	s := &c.status
	copying := d.logProblem(m).Kind == consensus.ProblemCopying
	if !copying && c.answers() && s.HasLeader && lag > 0 && s.Applied < c.goal && c.answered.Sub(c.goalSet) >= lasting {
		add(opsv1.ProblemLag, "Check its disk, its load and its network.",
			"it is %d log entries behind, and lacks changes that are %v old", lag, c.answered.Sub(c.goalSet).Round(time.Second))
	}
	if s.Version != "" && !s.Auth && d.any(func(other *status) bool { return other.Auth }) {
		add(opsv1.ProblemAuth, "Restart it with --auth=on.",
			"authentication is off on it but on for other members, so anybody who reaches it can read and change the data of all")
	}
	if s.Damage != "" {
		add(opsv1.ProblemDamage, "Check its disk, and replace the disk if this happens again. A restart of the member ends this report.", "%s", s.Damage)
	}
	if differences := d.settingDifferences(s); len(differences) > 0 {
		add(opsv1.ProblemSettings, "Give all members the same values. A change is checked against the limits of the member that receives it, "+
			"and the leader removes old versions and silent instances for all.", "its settings differ from those of other members: %s", strings.Join(differences, "; "))
	}
	if s.Offset.Abs() >= warnOffset {
		direction := "ahead of"
		if s.Offset < 0 {
			direction = "behind"
		}
		add(opsv1.ProblemClock, "Set the clocks of all members by NTP. The cluster follows most of them: forwards at once, backwards by 36 s an hour.",
			"the time of the cluster is %v %s its clock", s.Offset.Abs().Round(time.Second), direction)
	}
	if s.DiskLow {
		add(opsv1.ProblemDiskSpace, "Make room, but delete nothing in the data directory.", "%d MiB are free on its disk", s.DiskFree>>20)
	}
	return list
}

// any reports whether is returns true for the latest status of a member.
func (d *diagnosis) any(is func(*status) bool) bool {
	for _, c := range d.contacts {
		if is(&c.status) {
			return true
		}
	}
	return false
}

// versionProblem returns the problem of a member that runs another version than most, or one that
// keeps the others from using commands. A member that is down does that, too.
func (d *diagnosis) versionProblem(m *consensus.MemberStatus) (problem opsv1.MemberProblem, found bool) {
	var facts []string
	c := d.contacts[m.ID]
	usual, known := d.usual(func(s *status) (string, bool) { return s.Version, true })
	if known && d.isUp(m) && !c.answered.IsZero() && c.status.Version != usual {
		facts = append(facts, fmt.Sprintf("it runs %s, and others run %s", cmp.Or(c.status.Version, firstRelease), cmp.Or(usual, firstRelease)))
	}
	if len(m.UnknownCommands) > 0 {
		facts = append(facts, "all members refuse the changes that its version cannot store ("+strings.Join(m.UnknownCommands, ", ")+")")
	}
	return opsv1.MemberProblem{
		Kind: opsv1.ProblemVersion, Text: strings.Join(facts, "; "), Advice: "Finish the upgrade: run the same version on all members.",
	}, len(facts) > 0
}

// settingDifferences describes the settings of a member that differ from those of most others.
func (d *diagnosis) settingDifferences(own *status) (list []string) {
	for _, name := range slices.Sorted(maps.Keys(own.Settings)) {
		usual, known := d.usual(func(s *status) (string, bool) {
			value, has := s.Settings[name]
			return value, has
		})
		if known && usual != own.Settings[name] {
			list = append(list, fmt.Sprintf("%s is %s instead of %s", name, own.Settings[name], usual))
		}
	}
	return list
}

// usual returns the value that most running members have; of several, the one that sorts last. ok is
// false if no member has one.
func (d *diagnosis) usual(valueOf func(*status) (value string, has bool)) (usual string, ok bool) {
	count := map[string]int{}
	for _, c := range d.contacts {
		if value, has := valueOf(&c.status); has && c.answers() {
			count[value]++
		}
	}
	for value, n := range count {
		if !ok || cmp.Or(cmp.Compare(n, count[usual]), cmp.Compare(value, usual)) > 0 {
			usual = value
			ok = true
		}
	}
	return usual, ok
}

// isLoggedHere reports whether this package logs problems of a kind. Others are logged where they
// are noticed.
func isLoggedHere(kind string) bool {
	return slices.Contains([]string{opsv1.ProblemAuth, opsv1.ProblemVersion, opsv1.ProblemDistant, opsv1.ProblemLag, opsv1.ProblemUnreachable, opsv1.ProblemSettings}, kind)
}

// readiness returns the state of the member with the given ID for load balancers. Anybody may read
// it, so it has no details.
//
// A member without a leader stays ready unless others can serve its clients better. Otherwise the
// loss of the majority would also take the remaining members out of the load balancer.
func (d *diagnosis) readiness(self string, problem consensus.Problem, behind, drained bool) (ready bool, warning string) {
	const stale = ": it gets no changes of other members, and persistent data cannot be changed"
	othersServe := slices.ContainsFunc(d.members, func(m consensus.MemberStatus) bool {
		c := d.contacts[m.ID]
		return m.ID != self && c.answers() && c.status.isCurrent() && !isDrained(&m)
	})
	replaceable := othersServe && (behind || hasLasted(d.contacts[self].leaderless))
	switch {
	case problem.Kind == consensus.ProblemJoin && d.leader == "":
		return false, "this member cannot join its cluster, because the others refuse it; its log has the reason"
	case problem.Kind == consensus.ProblemDisk:
		return !replaceable, "this member cannot write to its disk" + stale
	case problem.Kind == consensus.ProblemApply:
		return !replaceable, "this member does not apply the log" + stale
	case problem.Kind == consensus.ProblemCopying:
		return !replaceable, "this member is behind, and is copying the changes that it lacks"
	case d.leader == "":
		return !replaceable, "this member has no contact with a leader" + stale
	case behind:
		return !replaceable, "this member is behind: it cannot confirm that it has the latest changes"
	case drained && othersServe:
		return false, "this member is drained; it accepts clients again after a restart, or after ten minutes"
	case problem.Kind == consensus.ProblemDigest:
		return true, "this member has other persistent data than the other members"
	case problem.Kind == consensus.ProblemOtherCluster:
		return true, "this member is called by servers of another cluster"
	}
	return true, ""
}
