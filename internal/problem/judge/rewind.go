package judge

// FollowClock moves the times that the judge has noted if the clock was set back, so that all ages stay the same. Call
// it before events with the new time. It forgets the listeners, whose times are compared with those of versions.
func (j *Judge) FollowClock(now int64) {
	by := j.Now - now
	if by <= clockSlack {
		return
	}
	move := func(times ...*int64) {
		for _, t := range times {
			if *t != 0 {
				*t -= by
			}
		}
	}
	departures := map[*Departure]bool{}
	for _, a := range j.apps {
		move(&a.LastGoodStart, &a.FailedStart, &a.RecoveredAt)
		if a.Mark != nil {
			move(&a.Mark.At, &a.Mark.WaitedAt)
		}
		departures[a.Last] = true
		for _, p := range a.Provides {
			move(&p.Departed)
		}
		for _, inst := range a.Instances {
			move(&inst.Started)
			departures[inst.Left] = true
		}
		for i := range a.Configs {
			move(&a.Configs[i].At)
		}
		if in := a.Incident; in != nil {
			move(&in.Since)
			departures[in.Last] = true
			for _, e := range in.Entries {
				move(&e.LastBad)
				departures[e.Last] = true
			}
		}
	}
	for _, svc := range j.services {
		move(&svc.registeredAt)
		for _, cl := range svc.Clusters {
			departures[cl.Last] = true
		}
		for i := range svc.Demands {
			move(&svc.Demands[i].At, &svc.Demands[i].WaitedAt)
		}
	}
	delete(departures, nil)
	for d := range departures {
		move(&d.At, &d.RemovedAt)
	}
	for i := range j.ends {
		move(&j.ends[i].At)
	}
	for _, alarm := range j.alarms {
		move(&alarm.Since, &alarm.LastBad)
	}
	move(&j.restoredAt, &j.Now)
	j.listens = 0
	clear(j.watches)
	clear(j.unknown)
	clear(j.answeredAt)
}
