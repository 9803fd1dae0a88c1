package judge

// shortage counts the processes of an application that are lost and not replaced.
type shortage struct {
	// lost counts the lost processes, and the young ones that continue a crash loop.
	lost int
	// size counts the processes that are up or lost, and up the available ones.
	size, up int
	// first and last are the oldest and the newest loss.
	first, last *Departure
}

// isHalf reports whether at least two processes, and at least half of all, are lost.
func (s *shortage) isHalf() bool { return s.lost >= 2 && 2*s.lost >= s.size && s.last != nil }

// shortage returns the shortage of an application. It is zero if there is neither a loss nor an incident.
func (j *Judge) shortage(a *app) (s shortage) {
	a.FirstLoss = j.firstLoss(a)
	var counted []*instance
	for _, inst := range a.Instances {
		d := inst.Left
		isLoss := j.isCountedLoss(a, d)
		if isLoss && (s.last == nil || d.At > s.last.At) {
			s.last = d
		}
		isMissed := isLoss && inst.isUnreplaced()
		if isMissed && (s.first == nil || d.At < s.first.At) {
			s.first = d
		}
		if isMissed || inst.Up {
			counted = append(counted, inst)
		}
	}
	if s.last == nil && a.Incident == nil {
		return shortage{}
	}
	if s.first == nil {
		s.first = s.last
	}
	for _, process := range j.processes(counted) {
		isUp, isWell := false, false
		for _, inst := range process {
			isUp = isUp || inst.Up
			isWell = isWell || inst.Up && !inst.isLooping(j.Now)
		}
		s.size++
		if isUp {
			s.up++
		}
		if !isWell {
			s.lost++
		}
	}
	return s
}

// isCountedLoss reports whether a departure, which may be nil, counts for the shortage of an application.
func (j *Judge) isCountedLoss(a *app, d *Departure) bool {
	return d != nil && d.IsLoss() && (a.Incident != nil || !j.mayReconnect(d))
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
