package judge

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// maxChanged limits the changed configurations that an incident names.
const maxChanged = 3

// Suspect is a version that half of the clients of an application have failed with.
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

// judgeVersions counts the clients of recent versions and updates the alarms. It returns the suspects of each application.
func (j *Judge) judgeVersions() map[*app][]*Suspect {
	found := map[*app][]*Suspect{}
	alarms := map[Publication]*Suspect{}
	for key, w := range j.watches {
		if !w.hasFetchers && !j.Unsettled {
			continue // clients may also have fetched at a member that is lost
		}
		for _, t := range j.tallies(key, w, j.maxTallyAge(w)) {
			for _, g := range t.Groups {
				if g.Failing {
					blame(t, g, found)
				}
				if alarms[t.Version.Publication] == nil && j.isAlarming(t, g) {
					alarms[t.Version.Publication] = suspectOf(t, g)
				}
			}
		}
	}
	j.endFormerSuspects(slices.Collect(maps.Values(j.alarms)), slices.Collect(maps.Values(alarms)), problem.Recovered)
	j.alarms = alarms
	return found
}

// updateSuspicion records whether a version is suspected, so that advice does not name it as the one to go
// back to. Clients that have stopped in order raise no suspicion.
func (j *Judge) updateSuspicion(t *Tally) {
	isAbrupt := func(f Failure) bool { return f.Departure == nil || f.Departure.IsLoss() }
	if slices.ContainsFunc(t.Groups, func(g *Group) bool { return g.Failing && slices.ContainsFunc(g.Failures, isAbrupt) }) {
		j.RecordSuspicion(t.Version.Publication, j.Now)
	} else { // an incident that suspects the version adds it again
		j.suspicions = slices.DeleteFunc(j.suspicions, func(s Suspicion) bool { return s.Publication == t.Version.Publication })
	}
}

// blame adds the version of t to the evidence of each application that has failed with it.
func blame(t *Tally, g *Group, found map[*app][]*Suspect) {
	strong := slices.DeleteFunc(slices.Clone(g.Failures), func(f Failure) bool { return f.isWeak || f.mayReturn })
	if 2*len(strong) < g.Fetched {
		return
	}
	for _, f := range strong {
		if f.app != nil && !includes(found[f.app], t.Version.Publication) {
			found[f.app] = append(found[f.app], suspectOf(t, g))
		}
	}
}

func includes(suspects []*Suspect, publication Publication) bool {
	return slices.ContainsFunc(suspects, func(s *Suspect) bool { return s.Version.Publication == publication })
}

// isHostLost reports whether an instance was lost with its whole host, including an application that does not listen
// to a configuration.
func (j *Judge) isHostLost(inst *instance, key catalog.Key) (isLost bool) {
	at := inst.Left.At
	for _, other := range j.hosts.at(inst.IP) {
		if other.isRunning() && other.Started < at {
			return false
		}
		isLostToo := other.Left != nil && other.Left.IsLoss() && max(other.Left.At-at, at-other.Left.At) <= detectionTime
		isLost = isLost || isLostToo && other.app != inst.app && other.app.useOf(key) == nil
	}
	return isLost && inst.Left.IsLoss()
}

// isAlarming reports whether a group of clients without instances has failed with a version, and has had the time to
// restart and clear the version. While the cluster is unsettled, the clients may yet return.
func (j *Judge) isAlarming(t *Tally, g *Group) bool {
	if !g.Failing || g.Failed < 2 || slices.ContainsFunc(g.Failures, func(f Failure) bool { return f.app != nil }) {
		return false
	}
	isDue := j.Now-g.Failures[1].At >= warningTime+youngTime && !j.Unsettled
	return isDue || j.alarms[t.Version.Publication] != nil
}

// suspectsOf returns the versions with strong evidence against them. It appends to suspects, which has the versions that
// running instances of the application have failed with.
func (j *Judge) suspectsOf(a *app, suspects []*Suspect) []*Suspect {
	if a.runsWell(j.Now, youngTime) {
		return nil
	}
	var former []*Suspect
	if a.Incident != nil {
		former = a.Incident.Suspects
	}
	for _, u := range a.Configs {
		version, hasChanged := j.changeBetween(u.Config, a.LastGoodStart, math.MaxInt64)
		i := slices.IndexFunc(former, func(s *Suspect) bool { return s.Version == version })
		switch {
		case !hasChanged || includes(suspects, version.Publication):
		case i >= 0 && !j.Config(u.Config).IsRecent(j.Now): // its listeners are no longer followed
			suspects = append(suspects, former[i])
		case a.FailedStart >= version.Published:
			suspects = append(suspects, &Suspect{Version: version, App: a.Key.Name})
		}
	}
	return suspects
}

// nameCauses gives the incident of an application its suspects, and the versions that have changed before it.
func (j *Judge) nameCauses(a *app, suspects []*Suspect) {
	in := a.Incident
	in.Changed = nil
	for _, u := range a.Configs {
		version, hasChanged := j.changeBetween(u.Config, a.LastGoodStart, in.Last.At)
		if hasChanged && !includes(suspects, version.Publication) {
			in.Changed = append(in.Changed, version)
		}
	}
	slices.SortStableFunc(in.Changed, compareVersions)
	in.Changed = in.Changed[:min(len(in.Changed), maxChanged)]
	// Versions that running clients have failed with come first.
	slices.SortFunc(suspects, func(a, b *Suspect) int {
		return cmp.Or(cmp.Compare(min(b.Failed, 1), min(a.Failed, 1)), compareVersions(a.Version, b.Version))
	})
	for _, s := range suspects {
		j.RecordSuspicion(s.Version.Publication, j.Now)
	}
	j.endFormerSuspects(in.Suspects, suspects, problem.Replaced)
	in.Suspects = suspects
}

// endFormerSuspects records an end for each former suspect that is no longer one. cleared is the reason for a version
// that clients still get.
func (j *Judge) endFormerSuspects(former, suspects []*Suspect, cleared problem.EndReason) {
	for _, old := range former {
		isSame := func(s *Suspect) bool {
			return s.Version.Publication == old.Version.Publication && s.Version.Number == old.Version.Number
		}
		if !slices.ContainsFunc(suspects, isSame) {
			j.addEnd(End{End: j.endOfVersion(&old.Version, cleared), Version: &old.Version})
		}
	}
}

// compareVersions orders the newest first.
func compareVersions(a, b Version) int { return cmp.Compare(b.Origin, a.Origin) }

// changeBetween returns the normal version of a configuration at the time until, and whether its content differs from
// that at the time since. A resolved version does not count as a change.
func (j *Judge) changeBetween(key catalog.Key, since, until int64) (Version, bool) {
	c := j.Config(key)
	if c == nil || c.Newest().StoredAt() <= since || until <= since {
		return Version{}, false
	}
	v := normalVersion(c, until)
	if v == nil || v.Sum() == normalVersion(c, since).Sum() || j.resolution(c, v) != nil {
		return Version{}, false
	}
	return j.describe(c, v), true
}

// Tallies returns the tallies of the live versions of a configuration. Call it after a round. For a key
// without a data ID, it returns the tallies with failed, missing or interrupted clients in a namespace; an empty
// namespace then stands for all.
func (j *Judge) Tallies(key catalog.Key) (found []Tally) {
	selects := func(other catalog.Key) bool {
		return other == key || key.DataID == "" && (key.Namespace == "" || key.Namespace == other.Namespace)
	}
	suspects := maps.Clone(j.alarms)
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
		for _, t := range j.tallies(watched, w, 0) {
			if t.Failed+t.Missing+len(t.Awaited) > 0 || t.ReturnedAt != 0 || key.DataID != "" && t.Fetched > 0 {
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
