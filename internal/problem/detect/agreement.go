package detect

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

// Members that have had contact for a minute list the same problems. They usually do, because they judge the same
// events and facts. But a member can miss facts, or see an event in another way. So each report also says which
// incidents its member has, and of two members that keep differing, one copies the judge of the other.

const (
	// disagreementTime is how long two members may differ about an application.
	disagreementTime = 20 * second
	// sinceSlack is how far apart two members may see the beginning of one problem.
	sinceSlack = 5 * second
	// stateBits is the number of bits at the end of a fingerprint that have the state of the incident.
	stateBits = 3
)

// fingerprints returns a sorted number for each of the first incidents. It has a hash of the application, and the state.
func fingerprints(incidents []*judge.Incident) []uint32 {
	prints := make([]uint32, min(len(incidents), maxListed))
	for i := range prints {
		in := incidents[i]
		prints[i] = crc32.ChecksumIEEE([]byte(in.App.String())) << stateBits
		for bit, isSet := range [stateBits]bool{in.Severity == problem.Critical, in.State.IsDown(), in.Recovering} {
			if isSet {
				prints[i] |= 1 << bit
			}
		}
	}
	slices.Sort(prints)
	return prints
}

// compareIncidents records since when this member and a peer differ about each application.
func (m *Monitor) compareIncidents(p *peer, r *report, now int64) {
	if r.Incidents == nil || m.incidents == nil {
		p.differsSince = nil
		return
	}
	differsSince := map[uint32]int64{}
	addMissing := func(from, in []uint32) {
		for _, id := range from {
			if _, found := slices.BinarySearch(in, id); !found {
				app := id >> stateBits
				differsSince[app] = min(cmp.Or(p.differsSince[app], now), now)
			}
		}
	}
	addMissing(r.Incidents, m.incidents)
	addMissing(m.incidents, r.Incidents)
	p.differsSince = differsSince
}

// prevailing returns the ID of the member whose judge this one must copy now, or "". The member with the most incidents
// prevails, because a missed outage costs more than a needless problem.
func (m *Monitor) prevailing(reports []memberReport) (id string) {
	best := &report{Run: m.run, Incidents: m.incidents}
	for i := range reports {
		r := &reports[i]
		if r.Err == nil && cmp.Or(cmp.Compare(len(r.Incidents), len(best.Incidents)), cmp.Compare(r.Run, best.Run)) > 0 {
			best = &r.report
			id = r.ID
		}
	}
	now := m.cfg.Now()
	// After missed facts, equal incidents may have different times, and would end apart.
	hasMissedFacts := m.missedFactsAt != 0 && now-m.missedFactsAt >= disagreementTime
	if hasMissedFacts {
		m.missedFactsAt = 0
	}
	p := m.peers[id]
	if p == nil || len(best.Incidents) == 0 {
		return ""
	}
	for _, since := range p.differsSince {
		if now-since >= disagreementTime {
			return id
		}
	}
	if hasMissedFacts {
		return id
	}
	return ""
}

func hashOfID(id string) uint32 { return crc32.ChecksumIEEE([]byte(id)) }

// beginnings returns when the problems of the list began, by [hashOfID].
func (l *List) beginnings() map[uint32]int64 {
	since := make(map[uint32]int64, len(l.Problems))
	for i := range l.Problems {
		since[hashOfID(l.Problems[i].ID())] = l.Problems[i].Since.UnixMilli()
	}
	return since
}

// date gives problems the beginnings that they have in the list. A member dates what it reports, and the others take
// its word, however late they hear of a problem.
func (l *List) date(reported []problem.Problem) {
	if len(reported) == 0 {
		return
	}
	since := make(map[problemID]time.Time, len(reported))
	for i := range reported {
		since[identify(&reported[i])] = time.Time{}
	}
	for i := range l.Problems {
		id := identify(&l.Problems[i])
		if _, isReported := since[id]; isReported {
			since[id] = l.Problems[i].Since
		}
	}
	for i := range reported {
		reported[i].Since = since[identify(&reported[i])]
	}
}

// agreedSince returns the earliest time at which a member has seen a problem begin, so that all show the same. If the
// problem is not dated, own is merely when this member has first seen it, which may be at its start. A dated problem
// that another member has seen much earlier is an earlier one with the same ID.
func (m *Monitor) agreedSince(id string, own time.Time, isDated bool) time.Time {
	agreed := own
	for _, p := range m.peers {
		since, isListed := p.since[hashOfID(id)]
		isSame := !isDated || own.UnixMilli()-since <= sinceSlack
		if isListed && isSame && since < agreed.UnixMilli() {
			agreed = time.UnixMilli(since)
		}
	}
	return agreed
}
