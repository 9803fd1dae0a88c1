package monitoring

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// restartTime is how long a drained member may be away, and how long versions may differ.
	restartTime = 10 * time.Minute
	// settleTime is how long a member has to work after a restart before its faults are sent again.
	settleTime = 15 * time.Second
)

// occursInRestarts reports whether a member has a kind of problem while it stops and starts.
func occursInRestarts(kind string) bool {
	return problem.KindOf(opsv1.KindMemberPrefix + kind).InRestarts
}

// Restarts silences the problems that an orderly restart of members causes. A member tells the others
// that it is drained, also when it gets SIGTERM. Each member watches that for itself, so it works while
// the log cannot store a silence, as during an upgrade. The zero value is ready for concurrent use.
type Restarts struct {
	mu      sync.Mutex
	members map[string]restart // by ID
	// lastDrained is when any member was last seen to be drained.
	lastDrained time.Time
}

// restart is what is remembered of one member. Times are zero if they do not apply.
type restart struct {
	// drained is when the member was last seen to be drained while it ran. It is kept until the member
	// has worked for settleTime, which began at working.
	drained, working time.Time
	otherVersion     time.Time // since when its version differs
}

// problems returns the problems of members, with their silences.
func (r *Restarts) problems(members []opsv1.Member, now time.Time) (list []problem.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.members
	r.members = make(map[string]restart, len(members))
	for i := range members {
		next := before[members[i].ID].next(&members[i], now)
		r.members[members[i].ID] = next
		if next.drained.After(r.lastDrained) {
			r.lastDrained = next.drained
		}
	}
	for i := range members {
		m := &members[i]
		for _, reported := range m.Problems {
			if reported.Kind == opsv1.ProblemDiskSpace {
				continue // each member reports its own disk
			}
			p := memberProblem(m, reported)
			p.Silence = r.silence(r.members[m.ID], reported.Kind, now)
			list = append(list, p)
		}
	}
	return list
}

func (r restart) next(m *opsv1.Member, now time.Time) restart {
	isAway := slices.ContainsFunc(m.Problems, func(p opsv1.MemberProblem) bool { return occursInRestarts(p.Kind) })
	hasOtherVersion := slices.ContainsFunc(m.Problems, func(p opsv1.MemberProblem) bool { return p.Kind == opsv1.ProblemVersion })
	switch {
	case m.Drained && (m.State == "up" || r.drained.IsZero()):
		r.drained = now
		r.working = time.Time{}
	case m.Drained || isAway:
		r.working = time.Time{}
	case r.working.IsZero():
		r.working = now
	case now.Sub(r.working) >= settleTime:
		r.drained = time.Time{}
	}
	if !hasOtherVersion {
		r.otherVersion = time.Time{}
	} else if r.otherVersion.IsZero() {
		r.otherVersion = now
	}
	return r
}

// silence returns the silence for a kind of problem of a member, or nil.
func (r *Restarts) silence(member restart, kind string, now time.Time) *problem.Silence {
	var since time.Time
	var reason problem.Text
	switch {
	case occursInRestarts(kind):
		since = member.drained
		reason = problem.Textf("the member was drained or stopped gracefully", "该节点已摘流或正常停止")
	case kind == opsv1.ProblemVersion:
		since = member.otherVersion
		reason = problem.Textf("versions differ during an upgrade", "升级期间各节点版本不同")
	case kind == opsv1.ProblemSettings:
		since = r.lastDrained
		reason = problem.Textf("members are being restarted", "节点正在依次重启")
	}
	if until := since.Add(restartTime); until.After(now) {
		return &problem.Silence{Until: until, Reason: reason}
	}
	return nil
}

// hostsOf returns the host at which clients reach a member.
func hostsOf(m *opsv1.Member) []string {
	for _, address := range []string{m.Server, m.Address} {
		if host, _, err := net.SplitHostPort(address); err == nil {
			return []string{host}
		}
	}
	return nil
}
