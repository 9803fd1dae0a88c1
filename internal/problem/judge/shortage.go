package judge

import "github.com/rollcall-registry/rollcall/internal/application"

// shortage counts the instances of an application that are lost and not replaced.
type shortage struct {
	// lost counts the lost instances, and the young ones that continue a crash loop.
	lost int
	// size counts the instances that are up or lost.
	size int
	// first and last are the oldest and the newest loss.
	first, last *Departure
	// longestUptime is the longest uptime of a lost instance.
	longestUptime int64
	// timedOut is true if one of the losses was not a closed connection.
	timedOut bool
	// matters is false if the instances were short jobs, whose end is no problem.
	matters bool
}

// isHalf reports whether at least two instances, and at least half of all, are lost.
func (s *shortage) isHalf() bool { return s.lost >= 2 && 2*s.lost >= s.size && s.last != nil }

// shortage returns the shortage of an application. hasSuspect is true if its instances have failed with
// a version.
func (j *Judge) shortage(a *app, hasSuspect bool) shortage {
	s := shortage{size: a.up, matters: a.LongestUptime >= jobTime || hasSuspect || a.Incident != nil}
	for _, inst := range a.Instances {
		d := inst.Left
		switch {
		case inst.Up && inst.FailedStarts >= crashLoopStarts && inst.uptime(j.now) < youngTime:
			s.lost++
		case j.isCountedLoss(a, d):
			if s.last == nil || d.At > s.last.At {
				s.last = d
			}
			if !inst.isUnreplaced() {
				continue
			}
			s.lost++
			s.size++
			s.longestUptime = max(s.longestUptime, inst.uptime(j.now))
			s.timedOut = s.timedOut || d.How != Disconnected
			if s.first == nil || d.At < s.first.At {
				s.first = d
			}
		}
	}
	if s.first == nil {
		s.first = s.last
	}
	return s
}

// isCountedLoss reports whether a departure, which may be nil, counts for the shortage of an application.
func (j *Judge) isCountedLoss(a *app, d *Departure) bool {
	switch {
	case d == nil || !d.IsLoss():
		return false
	case d.InCrashLoop && a.LongestUptime < establishedTime:
		return false // jobs and tests deregister young too
	}
	return a.Incident != nil || !j.unsettled || !d.mayReturn()
}

// firstLoss returns the time of the oldest loss that has left a vacancy, or 0.
func (j *Judge) firstLoss(a *app) (first int64) {
	for _, inst := range a.Instances {
		if inst.Vacant && j.isCountedLoss(a, inst.Left) && (first == 0 || inst.Left.At < first) {
			first = inst.Left.At
		}
	}
	return first
}

// judgeSize returns the state of the whole application, or 0 if its size is no problem. If the brake
// holds one of its services, the application is [Degraded] without waiting. Otherwise the end of the
// warning about the brake would look like a recovery.
func (j *Judge) judgeSize(a *app, s *shortage, isHeld bool) State {
	if !s.isHalf() {
		a.ShortSince = 0
		return 0
	}
	if a.ShortSince == 0 {
		a.ShortSince = s.last.At
	}
	wasDegraded := a.Incident != nil && a.Incident.State == Degraded && !a.Incident.Recovering
	hasLasted := j.now-max(a.ShortSince, a.GrewAt) >= waitTime
	switch {
	case a.up == 0 && a.LongestUptime >= establishedTime:
		return Gone
	case a.isAlarming(s) && (wasDegraded || isHeld || hasLasted):
		return Degraded
	}
	return 0
}

// isAlarming reports whether a shortage is a warning if it lasts.
func (a *app) isAlarming(s *shortage) bool { return s.isHalf() && s.matters && !a.isScaleDown(s) }

// isScaleDown reports whether a shortage looks like the scaling down of an application that never
// deregisters. A loss of more than two thirds never does, because a mistake would be too costly.
func (a *app) isScaleDown(s *shortage) bool {
	isLooping := s.lost > s.size-a.up
	return a.NeverDeregisters && 3*a.up >= s.size && !s.timedOut && !isLooping
}

// Shortage says that an application has lost half of its instances. That is not a problem yet, or the
// application is known to stop without deregistering.
type Shortage struct {
	App        application.Key
	Services   []string
	Lost, Size int
	Since      int64
	// IsUsual is true if the instances have left as in earlier deployments.
	IsUsual bool
}

func (a *app) shortageNote(s shortage) Shortage {
	return Shortage{App: a.Key, Services: a.servicesSince(s.first), Lost: s.lost, Size: s.size, Since: s.first.At, IsUsual: a.isScaleDown(&s)}
}
