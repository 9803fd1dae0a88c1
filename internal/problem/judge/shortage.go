package judge

import (
	"cmp"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/problem"
)

// usualSizeLookback is how long before the first loss the usual size is measured. That leaves out the extra processes
// of a deployment, which start later.
const usualSizeLookback = 2 * minute

// shortage tracks an application from its first loss until it is back at its usual size. It counts instances, not
// processes.
type shortage struct {
	// Since is the time of the first loss, and ChangedAt that of the last loss or start.
	Since     int64 `json:"since"`
	ChangedAt int64 `json:"changed"`
	// Usual is the size before the first loss, or 0 if that is not known yet. Lost is the number of losses, minus the
	// instances that have replaced them.
	Usual int `json:"usual,omitempty"`
	Lost  int `json:"lost,omitempty"`
	// IsHalf is true while half of the processes are missing. HalfSince is when that began.
	IsHalf    bool  `json:"half,omitempty"`
	HalfSince int64 `json:"halfSince,omitempty"`
}

func (a *app) noteLoss(inst *instance) {
	inst.Missing = true
	a.Shortage = cmp.Or(a.Shortage, &shortage{Since: inst.Left.At})
	a.Shortage.ChangedAt = inst.Left.At
	a.Shortage.Lost++
}

// noteArrival counts a new instance as the replacement of a lost one. An instance that returns to an address at which
// one was stopped replaces no loss.
func (a *app) noteArrival(inst *instance, at int64) {
	if a.Shortage == nil {
		return
	}
	a.Shortage.ChangedAt = at
	former := a.predecessorOf(inst)
	former.Missing = false
	if former.Left == nil || former.Left.IsLoss() {
		a.Shortage.Lost = max(a.Shortage.Lost-1, 0)
	}
}

// missingProcesses returns the lost processes that the application still lacks, newest first. It clears
// [instance.Missing] in the other lost processes.
//
// Invariant: once losses and starts have paused, the number of missing instances is at most the usual size minus the
// number that are up, provided that at least one is up. For example, four instances run, a deployment starts four
// more, and a minute later it kills the old ones. Four are lost, but the usual size is four and four are up, so none
// is missing.
func (j *Judge) missingProcesses(a *app) [][]*instance {
	s := a.Shortage
	if s == nil {
		return nil
	}
	if s.Usual == 0 {
		before := s.Since - min(usualSizeLookback, a.LongestUptime/2)
		wasUp := func(inst *instance) bool { return inst.Started <= before && before <= inst.Started+inst.uptime(j.Now) }
		s.Usual = len(a.Instances.where(wasUp))
	}
	// Wait for a pause, because the losses of one failure can be seconds apart. If no instance is left, all count.
	if a.up > 0 && s.Usual > 0 && j.Now-s.ChangedAt >= problem.SendAfter.Milliseconds() {
		s.Lost = min(s.Lost, max(s.Usual-int(a.up), 0))
	}
	lost := j.processes(a.Instances.where(func(inst *instance) bool { return inst.Missing }))
	slices.SortStableFunc(lost, func(a, b []*instance) int { return cmp.Compare(b[0].Left.At, a[0].Left.At) })
	missing := lost[:0]
	count := 0
	for _, process := range lost {
		if count < s.Lost {
			missing = append(missing, process)
			count += len(process)
			continue
		}
		for _, inst := range process {
			inst.Missing = false
		}
	}
	s.Lost = min(s.Lost, count)
	return missing
}

// size counts the available and the missing processes of an application.
type size struct {
	up, lost int
	// first and last are the oldest and the newest loss.
	first, last *Departure
}

// isHalfLost reports whether at least two processes, and at least half of all, are missing.
func (s *size) isHalfLost() bool { return s.lost >= 2 && s.lost >= s.up }

// updateShortage returns the size of an application, and ends a shortage that is over.
func (j *Judge) updateShortage(a *app) (n size) {
	s := a.Shortage
	if a.up > 0 && (s != nil || a.Incident != nil) {
		n.up = len(j.processes(a.Instances.where(func(inst *instance) bool { return inst.Up })))
	}
	if s == nil {
		return n
	}
	isLoop := false
	for _, process := range j.missingProcesses(a) {
		if inst := process[0]; a.Incident != nil || !j.mayReconnect(inst.Left) {
			n.lost++
			n.first = inst.Left
			n.last = cmp.Or(n.last, inst.Left)
			isLoop = isLoop || s.HalfSince != 0 && inst.Started >= s.HalfSince
		}
	}
	// If replacements are lost again, the shortage has never really ended, so HalfSince stays.
	if n.isHalfLost() && !s.IsHalf && !isLoop {
		s.HalfSince = n.last.At
	}
	s.IsHalf = n.isHalfLost()
	isRecovered := s.Lost == 0 && j.Now-s.ChangedAt > usualSizeLookback
	isProblem := s.IsHalf || a.up == 0 && a.Incident != nil || a.hasUnhealthy()
	if isRecovered || j.Now-s.Since > forgetTime && !isProblem {
		a.acceptSize(j.Now)
		a.Shortage = nil
	}
	return n
}

// hasUnhealthy reports whether a missing instance is still registered.
func (a *app) hasUnhealthy() bool {
	return slices.ContainsFunc(a.Instances, func(inst *instance) bool { return inst.Missing && isRegistered(inst) })
}
