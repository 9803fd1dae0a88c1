package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/consensus"
)

// diagnosis derives the list of members from what one of them knows.
type diagnosis struct {
	members  []consensus.MemberStatus
	contacts map[string]contact // by ID; has a current one for the member that answers
	leader   string             // of the member that answers; empty if it has none
	// isRefused is set if other servers have refused the member that answers since its start.
	isRefused bool
	isOneWay  bool // the member that answers cannot dial out, so its failed calls say nothing about the others
}

// list returns the members with their problems.
func (d *diagnosis) list() opsv1.Members {
	list := opsv1.Members{Leader: d.leader, Members: []opsv1.Member{}, SecondSecret: d.secondSecret()}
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
		if !c.answered.IsZero() {
			one.Auth = new(c.status.Auth)
		}
		if c.answers() {
			one.Clients = new(c.status.Clients)
		}
		if d.isUp(m) {
			one.NotInForce = c.status.NotInForce
			one.Problems = slices.Concat(d.contactProblems(m), d.ownProblems(m, one.Lag))
		} else {
			one.State = "down"
			if c.err != nil { // otherwise it has not been asked yet, for example because it has just joined
				one.Problems = []opsv1.MemberProblem{downProblem(m, c.err)}
			}
		}
		if p, found := d.versionProblem(m); found {
			one.Problems = append(one.Problems, p)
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
	if c := d.contacts[m.ID]; c.answers() {
		return max(c.status.Applied, m.Applied)
	}
	return m.Applied
}

// isUp reports whether a member reports to the leader or answers this one. If this one cannot dial out, a call from the member counts too.
func (d *diagnosis) isUp(m *consensus.MemberStatus) bool {
	c := d.contacts[m.ID]
	return m.Self || c.answers() || time.Since(m.Seen) <= memberSilent || d.isOneWay && time.Since(c.called) <= memberSilent
}

// works reports whether a member would count towards a majority.
func (d *diagnosis) works(m *consensus.MemberStatus) bool {
	c := d.contacts[m.ID]
	return d.isUp(m) && !blocksLog(d.logSymptom(m)) && (!c.answers() || c.status.HasLeader && !c.status.OneWay) && !isStopped(c.err) &&
		len(d.mismatches(m.ID, staysRefused)) == 0
}

// logSymptom returns the symptom of the log of a member, by its own or the leader's account.
func (d *diagnosis) logSymptom(m *consensus.MemberStatus) consensus.Symptom {
	if c := d.contacts[m.ID]; c.answers() {
		return cmp.Or(c.status.Symptom, m.Symptom)
	}
	return m.Symptom
}

// blocksLog reports whether a member with a problem gets no changes of the others.
func blocksLog(p consensus.Symptom) bool {
	return p.Kind != "" && p.Kind != consensus.SymptomDigest && p.Kind != consensus.SymptomOtherCluster
}

// contactProblems returns the problems of a running member with the log and the other members.
func (d *diagnosis) contactProblems(m *consensus.MemberStatus) (list []opsv1.MemberProblem) {
	c, symptom := d.contacts[m.ID], d.logSymptom(m)
	mismatches := d.mismatches(m.ID, staysRefused)
	if len(mismatches) > 0 {
		list = append(list, secretProblem(mismatches))
	}
	isExplained := len(mismatches) > 0 && (symptom.Kind == consensus.SymptomLink || symptom.IsAboutSecret())
	if symptom.Kind != "" && !isExplained {
		list = append(list, asMemberProblem(symptom))
	}
	switch {
	case blocksLog(symptom), len(mismatches) > 0: // it explains the rest
	case c.answers() && c.status.OneWay:
		list = append(list, oneWayProblem())
	case hasLasted(c.failing) && !d.isOneWay:
		list = append(list, unreachableProblem(m.Address, c.err))
	case hasLasted(c.leaderless), m.Self && d.leader == "":
		list = append(list, noLeaderProblem())
	case c.answers() && c.status.HasLeader && c.status.Behind:
		list = append(list, behindProblem())
	case hasLasted(c.distant):
		list = append(list, distantProblem(c.trip))
	}
	// Overload alone only delays pushes. Beside these problems it is their likely cause.
	if len(list) > 0 && c.status.Overloaded {
		list = append(list, overloadProblem())
	}
	return list
}

// ownProblems returns the problems that follow from the status of a running member.
func (d *diagnosis) ownProblems(m *consensus.MemberStatus, lag uint64) (list []opsv1.MemberProblem) {
	c := d.contacts[m.ID]
	if c.answered.IsZero() {
		return nil
	}
	s := &c.status
	copying := d.logSymptom(m).Kind == consensus.SymptomCopying
	if !copying && c.answers() && s.HasLeader && lag > 0 && s.Applied < c.goal && c.answered.Sub(c.goalSet) >= lasting {
		list = append(list, lagProblem(lag, c.answered.Sub(c.goalSet)))
	}
	if !s.Auth && d.any(func(other status) bool { return other.Auth }) {
		mode, _ := d.usual(func(other status) (string, bool) { return cmp.Or(other.Compared["auth"], "on"), other.Auth })
		list = append(list, authProblem(cmp.Or(mode, "on")))
	}
	if s.Damage != "" {
		list = append(list, damageProblem(s.Damage))
	}
	if differences := d.settingDifferences(s); len(differences) > 0 {
		list = append(list, settingsProblem(differences))
	}
	if s.Offset.Abs() >= warnOffset {
		list = append(list, clockProblem(s.Offset))
	}
	if s.DiskLow {
		list = append(list, diskSpaceProblem(s.DiskFree>>20))
	}
	return list
}

// any reports whether is returns true for the latest status of a member.
func (d *diagnosis) any(is func(status) bool) bool {
	for _, c := range d.contacts {
		if is(c.status) {
			return true
		}
	}
	return false
}

// versionProblem returns the problem of a member that runs another version than most, or one that
// keeps the others from using commands. A member that is down does that, too.
func (d *diagnosis) versionProblem(m *consensus.MemberStatus) (_ opsv1.MemberProblem, found bool) {
	var facts []problem.Text
	c := d.contacts[m.ID]
	usual, known := d.usual(func(s status) (string, bool) { return s.Version, true })
	if known && d.isUp(m) && !c.answered.IsZero() && c.status.Version != usual {
		facts = append(facts, otherVersionText(c.status.Version, usual))
	}
	if len(m.UnknownCommands) > 0 {
		facts = append(facts, newFeaturesOffText())
	}
	return upgradeProblem(facts), len(facts) > 0
}

// settingDifferences describes the settings in which a member differs from most members, or from the
// values in force.
func (d *diagnosis) settingDifferences(own *status) (list []problem.Text) {
	for _, name := range d.disputed(own.Compared) {
		usual, known := d.usual(func(s status) (string, bool) {
			value, has := s.Compared[name]
			return value, has
		})
		if known && usual != own.Compared[name] {
			list = append(list, otherSettingText(name, own.Compared[name], usual))
		}
	}
	return append(list, own.lastingDifferences()...)
}

// disputed returns the sorted names of the settings for which some running member has another value.
func (d *diagnosis) disputed(settings map[string]string) (names []string) {
	for _, c := range d.contacts {
		if !c.answers() {
			continue
		}
		for name, value := range settings {
			if other, has := c.status.Compared[name]; has && other != value {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// usual returns the value that most running members have; of several, the one that sorts last. ok is
// false if no member has one.
func (d *diagnosis) usual(valueOf func(status) (value string, has bool)) (usual string, ok bool) {
	count := map[string]int{}
	for _, c := range d.contacts {
		if value, has := valueOf(c.status); has && c.answers() {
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
	return slices.Contains([]string{
		opsv1.ProblemAuth, opsv1.ProblemVersion, opsv1.ProblemDistant, opsv1.ProblemLag, opsv1.ProblemUnreachable, opsv1.ProblemSettings,
		opsv1.ProblemOverload, opsv1.ProblemSecret,
	}, kind)
}

// readiness returns the state of the member with the given ID for load balancers. Anybody may read
// it, so it has no details.
//
// A member without a leader stays ready unless others can serve its clients better. Otherwise the
// loss of the majority would also take the remaining members out of the load balancer.
func (d *diagnosis) readiness(self string, symptom consensus.Symptom, behind, drained bool) (ready bool, warning string) {
	const stale = ": it gets no changes from other members, and persistent data cannot be changed"
	othersServe := slices.ContainsFunc(d.members, func(m consensus.MemberStatus) bool {
		c := d.contacts[m.ID]
		return m.ID != self && c.answers() && c.status.isCurrent() && !isDrained(&m)
	})
	replaceable := othersServe && (behind || hasLasted(d.contacts[self].leaderless))
	switch {
	case symptom.Kind == consensus.SymptomJoin && d.leader == "":
		return false, "this member cannot join its cluster, because the other members refuse it. This member's log has the reason"
	case symptom.Kind == consensus.SymptomOtherCluster && d.isRefused && d.leader == "": // it may be a forgotten machine with old data
		return false, "this member cannot join its cluster, because servers of another cluster answer instead. This member's log has the details"
	case symptom.Kind == consensus.SymptomDisk:
		return !replaceable, "this member cannot write to its disk" + stale
	case symptom.Kind == consensus.SymptomApply:
		return !replaceable, "this member is not applying replicated changes" + stale
	case symptom.Kind == consensus.SymptomCopying:
		return !replaceable, "this member is behind, and is copying the missing changes"
	case d.isOneWay: // it cannot ask the others, but they run
		return false, "this member hears the leader, but cannot connect to it"
	case d.leader == "":
		return !replaceable, "this member has no contact with a leader" + stale
	case behind:
		return !replaceable, "this member is behind: it cannot confirm that it has the latest changes"
	case drained && othersServe:
		return false, "this member is drained; it accepts clients again after a restart, or after ten minutes"
	case symptom.Kind == consensus.SymptomDigest:
		return true, "this member has persistent data that differs from the other members"
	case symptom.Kind == consensus.SymptomOtherCluster:
		return true, "this member is in contact with servers of another cluster"
	}
	return true, ""
}
