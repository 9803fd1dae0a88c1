package judge

import (
	"cmp"
	"math"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// alarmTime is how long listeners without instances must be gone before that is a warning.
	alarmTime = 30 * second
	// maxChanged limits the changed configurations that an incident names.
	maxChanged = 3
)

// Suspect is a version that the clients of an application have failed with.
type Suspect struct {
	Version Version `json:"version"`
	// App is the name that the clients go by, or empty.
	App string `json:"app,omitempty"`
	// Count and Failures describe the clients that fetched the version while they ran. They are zero if the
	// instances fail after they have started with it.
	Count
	Failures []Failure `json:"failures,omitempty"`
}

func suspectOf(t *Tally, g *Group) *Suspect {
	return &Suspect{Version: t.Version, App: g.Name, Count: g.Count, Failures: g.Failures[:min(len(g.Failures), MaxFailures)]}
}

// Alarm is the warning about a version whose listeners have gone, if they had no instances.
type Alarm struct {
	Suspect
	Since      int64 `json:"since"`
	LastBad    int64 `json:"lastBad"`
	Recovering bool  `json:"recovering,omitempty"`
}

// judgeVersions counts the clients of recent versions and updates the alarms. It returns the versions that the
// instances of each application have failed with.
func (j *Judge) judgeVersions(m *Moment) map[*app][]*Suspect {
	suspects := map[*app][]*Suspect{}
	for _, alarm := range j.alarms {
		alarm.Recovering = true
	}
	for key, w := range j.watches {
		if !w.hasFetchers && !j.unsettled {
			continue // clients may also have fetched at a member that is lost
		}
		for _, t := range j.tallies(key, w, m, w.delay()) {
			for _, g := range t.Groups {
				if g.Failing {
					j.blame(t, g, suspects)
				}
			}
		}
	}
	for publication, alarm := range j.alarms {
		if end := j.endOfAlarm(alarm, m); end != nil {
			j.addEnd(End{End: *end, Version: &alarm.Version})
			delete(j.alarms, publication)
		}
	}
	return suspects
}

// updateSuspicion records whether a version is suspected, so that advice does not name it as the one to go
// back to. Clients that have stopped in order raise no suspicion.
func (j *Judge) updateSuspicion(t *Tally) {
	isAbrupt := func(f Failure) bool { return f.Departure == nil || f.Departure.IsLoss() }
	if slices.ContainsFunc(t.Groups, func(g *Group) bool { return g.Failing && slices.ContainsFunc(g.Failures, isAbrupt) }) {
		j.RecordSuspicion(t.Version.Publication, j.now)
	} else {
		delete(j.suspectedAt, t.Version.Publication) // an incident that suspects it adds it again
	}
}

// blame adds the version of t to the suspects of each application that has lost an instance with a
// client of g. If no client had an instance, it raises or renews an alarm.
func (j *Judge) blame(t *Tally, g *Group, suspects map[*app][]*Suspect) {
	suspect := suspectOf(t, g)
	hasInstances := false
	for _, f := range g.Failures {
		if f.app == nil {
			continue
		}
		hasInstances = true
		if !slices.ContainsFunc(suspects[f.app], func(s *Suspect) bool { return s.Version.Publication == t.Version.Publication }) {
			suspects[f.app] = append(suspects[f.app], suspect)
		}
	}
	if !hasInstances {
		j.raiseAlarm(t, g, suspect)
	}
}

// raiseAlarm raises or renews the alarm about a version whose failed clients had no instances.
func (j *Judge) raiseAlarm(t *Tally, g *Group, suspect *Suspect) {
	since := g.Failures[0].At
	alarm := j.alarms[t.Version.Publication]
	switch {
	case alarm == nil:
		if !j.isAlarmDue(g) {
			return
		}
	case !alarm.Recovering:
		return // another group has renewed it in this round
	default:
		since = alarm.Since
		if alarm.Version.Number != t.Version.Number {
			j.addEnd(End{End: problem.End{Reason: problem.Replaced}, Version: &alarm.Version})
		}
	}
	j.alarms[t.Version.Publication] = &Alarm{Suspect: *suspect, Since: since, LastBad: j.now}
}

// isAlarmDue reports whether a failing group justifies a new alarm. It waits for alarmTime, because
// instances of the clients may yet time out. While the cluster is unsettled, the clients may yet return.
func (j *Judge) isAlarmDue(g *Group) bool {
	isDeployment := g.young > 0 && g.shortLived == 0
	return g.Failed >= 2 && j.now-g.Failures[1].At > alarmTime && !isDeployment && !j.unsettled
}

// endOfAlarm returns why an alarm ends now, or nil if it goes on.
func (j *Judge) endOfAlarm(alarm *Alarm, m *Moment) *problem.End {
	if !alarm.Recovering {
		return nil
	}
	c := m.Config(alarm.Version.Key)
	v := liveVersion(c, alarm.Version.Publication)
	if v == nil {
		return &problem.End{Reason: problem.Replaced}
	}
	if r := m.resolution(c, v); r != nil {
		return &problem.End{Reason: problem.Resolved, By: r.By}
	}
	switch {
	case !c.IsRecent(alarm.LastBad + silentAfter):
		return &problem.End{Reason: problem.Forgotten}
	case j.now-alarm.LastBad >= recoverTime:
		return &problem.End{Reason: problem.Recovered}
	}
	return nil
}

// liveVersion returns the version of a publication that clients get now, or nil. c may be nil.
func liveVersion(c *catalog.Config, publication Publication) *catalog.Version {
	for _, v := range liveVersions(c) {
		if publicationOf(c, v) == publication {
			return v
		}
	}
	return nil
}

// findCauses names the versions that may have caused the incident of an application. fetched has the
// versions that its instances have fetched and then failed with.
func (j *Judge) findCauses(a *app, fetched []*Suspect, m *Moment) {
	in := a.Incident
	suspects := slices.Concat(fetched, j.lastingSuspects(a, m))
	isSuspect := func(publication Publication) bool {
		return slices.ContainsFunc(suspects, func(s *Suspect) bool { return s.Version.Publication == publication })
	}
	in.Changed = nil
	for _, u := range a.Configs {
		version, hasChanged := j.changeSince(u.Config, a.LastGoodStart, m)
		switch {
		case !hasChanged || isSuspect(version.Publication):
		case a.failsAtStart(version.Published):
			suspects = append(suspects, &Suspect{Version: version, App: a.Key.Name})
		default:
			in.Changed = append(in.Changed, version)
		}
	}
	slices.SortFunc(in.Changed, compareVersions)
	in.Changed = in.Changed[:min(len(in.Changed), maxChanged)]
	// Versions that running clients have failed with come first.
	slices.SortFunc(suspects, func(a, b *Suspect) int {
		return cmp.Or(cmp.Compare(min(b.Failed, 1), min(a.Failed, 1)), compareVersions(a.Version, b.Version))
	})
	for _, s := range suspects {
		j.RecordSuspicion(s.Version.Publication, j.now)
	}
	j.endFormerSuspects(in, suspects, m)
	in.Suspects = suspects
}

// lastingSuspects returns the suspects of an incident whose listeners are no longer followed. They stay
// while they are live and unresolved, until an instance has started well with them.
func (j *Judge) lastingSuspects(a *app, m *Moment) (lasting []*Suspect) {
	for _, old := range a.Incident.Suspects {
		c := m.Config(old.Version.Key)
		v := liveVersion(c, old.Version.Publication)
		if v != nil && !c.IsRecent(j.now) && a.LastGoodStart < old.Version.Published && m.resolution(c, v) == nil {
			kept := *old
			kept.Version = j.describe(c, v)
			lasting = append(lasting, &kept)
		}
	}
	return lasting
}

// endFormerSuspects records an end for each suspect of an incident that is not among the new suspects.
func (j *Judge) endFormerSuspects(in *Incident, suspects []*Suspect, m *Moment) {
	for _, old := range in.Suspects {
		isSame := func(s *Suspect) bool {
			return s.Version.Publication == old.Version.Publication && s.Version.Number == old.Version.Number
		}
		if !slices.ContainsFunc(suspects, isSame) {
			j.addEnd(End{End: endOfSuspect(old, m), Version: &old.Version})
		}
	}
}

// compareVersions orders the newest first.
func compareVersions(a, b Version) int { return cmp.Compare(b.Origin, a.Origin) }

// endOfSuspect says why an incident that goes on no longer suspects a version.
func endOfSuspect(s *Suspect, m *Moment) problem.End {
	c := m.Config(s.Version.Key)
	if v := liveVersion(c, s.Version.Publication); v != nil {
		if r := m.resolution(c, v); r != nil {
			return problem.End{Reason: problem.Resolved, By: r.By}
		}
	}
	return problem.End{Reason: problem.Replaced}
}

// changeSince returns the newest normal version of a configuration, and whether its content has changed
// since a time. A resolved version does not count as a change.
func (j *Judge) changeSince(key catalog.Key, at int64, m *Moment) (Version, bool) {
	c := m.Config(key)
	if c == nil || c.Newest().StoredAt() <= at {
		return Version{}, false
	}
	v := normalVersion(c, math.MaxInt64)
	if v == nil || v.Sum() == normalVersion(c, at).Sum() || m.resolution(c, v) != nil {
		return Version{}, false
	}
	return j.describe(c, v), true
}

// failsAtStart reports whether an instance that has started since a time was lost while it was young.
func (a *app) failsAtStart(since int64) bool {
	return slices.ContainsFunc(a.Instances, func(inst *instance) bool { return inst.Started >= since && inst.wasLostYoung() })
}

// Tallies returns the tallies of the live versions of a configuration. Call it after a round. For a key
// without a data ID, it returns the tallies with failed or missing clients in a namespace; an empty
// namespace then stands for all.
func (j *Judge) Tallies(key catalog.Key, m Moment) (found []Tally) {
	selects := func(other catalog.Key) bool {
		return other == key || key.DataID == "" && (key.Namespace == "" || key.Namespace == other.Namespace)
	}
	suspects := map[Publication]*Suspect{}
	for publication, alarm := range j.alarms {
		suspects[publication] = &alarm.Suspect
	}
	for _, a := range j.apps {
		if a.Incident.isSendable() {
			for _, s := range a.Incident.Suspects {
				suspects[s.Version.Publication] = s
			}
		}
	}
	for watched, w := range j.watches {
		if !selects(watched) {
			continue
		}
		for _, t := range j.tallies(watched, w, &m, 0) {
			if t.Failed+t.Missing > 0 || key.DataID != "" && t.Fetched > 0 {
				found = append(found, *t)
				found[len(found)-1].Harmful = suspects[t.Version.Publication] != nil
				delete(suspects, t.Version.Publication)
			}
		}
	}
	for publication, s := range suspects {
		if selects(publication.Key) {
			g := &Group{Name: s.App, Count: s.Count, Failing: true, Failures: s.Failures}
			found = append(found, Tally{Version: s.Version, Count: s.Count, Groups: []*Group{g}, Harmful: true})
		}
	}
	slices.SortFunc(found, func(a, b Tally) int {
		return cmp.Or(a.Version.Key.Compare(b.Version.Key), cmp.Compare(b.Version.Number, a.Version.Number))
	})
	return found
}

// TallyOfRun counts the listeners that one run of a member has of a publication. It returns nil if there are none.
func (j *Judge) TallyOfRun(publication Publication, run string, m Moment) *Tally {
	c := m.Config(publication.Key)
	v := liveVersion(c, publication)
	w := j.watches[publication.Key]
	if v == nil || w == nil {
		return nil
	}
	return j.count(c, v, w, &m, run)
}
