package detect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/judge"
)

const (
	// maxListed limits the services that the list names with a problem, and also the services with a
	// note, because each round lists them all again.
	maxListed = 5000
	// maxUnlistedNamespaces limits the size of [unlisted].
	maxUnlistedNamespaces = 500
)

// unlisted counts the services that do not fit into the list. It counts by namespace, because users see
// only the problems of what they may read. Namespaces beyond the limit are counted under "".
type unlisted map[string]*unlistedServices

type unlistedServices struct {
	count    int
	first    registry.ServiceKey // by group and name
	severity problem.Severity
}

func (u unlisted) add(key registry.ServiceKey, severity problem.Severity) {
	namespace := key.Namespace
	if u[namespace] == nil && len(u) >= maxUnlistedNamespaces {
		namespace = ""
	}
	found := u[namespace]
	if found == nil {
		found = &unlistedServices{first: key, severity: severity}
		u[namespace] = found
	}
	found.count++
	if severity == problem.Critical {
		found.severity = severity
	}
	if cmp.Or(strings.Compare(key.Group, found.first.Group), strings.Compare(key.Name, found.first.Name)) < 0 {
		found.first = key
	}
}

// allotPlaces returns how many entries of each incident get a place in the list. Critical incidents come
// first. Within one severity the namespaces take turns, and each incident gets one place before any
// gets two.
func allotPlaces(incidents []*judge.Incident) []int {
	places := make([]int, len(incidents))
	turn := make([]int, len(incidents))
	free := maxListed
	for _, severity := range []problem.Severity{problem.Critical, problem.Warning} {
		var queue []int // indexes of incidents
		length := map[string]int{}
		for i, in := range incidents {
			if in.Severity == severity {
				queue = append(queue, i)
				turn[i] = length[in.App.Namespace]
				length[in.App.Namespace]++
			}
		}
		slices.SortStableFunc(queue, func(a, b int) int { return cmp.Compare(turn[a], turn[b]) })
		queue = queue[:min(len(queue), free)]
		free -= len(queue)
		for _, i := range queue {
			more := min(len(incidents[i].Entries)-1, free)
			places[i] = 1 + more
			free -= more
		}
	}
	return places
}

// describe turns the result of a round into problems and notes.
func (m *Monitor) describe(r *judge.Result) []problem.Problem {
	list := make([]problem.Problem, 0, len(m.list.Problems)) // an outage has thousands, in every round
	m.wordings.beginRound()
	defer m.wordings.endRound()
	places := allotPlaces(r.Incidents)
	leftOut := unlisted{}
	for i, in := range r.Incidents {
		for _, e := range in.Entries[places[i]:] {
			leftOut.add(serviceKey(in.App, e.Service), e.Severity)
		}
		if places[i] > 0 {
			list = m.appendIncident(list, in, in.Entries[:places[i]])
		}
	}
	for _, alarm := range r.Alarms {
		list = append(list, m.alarmProblem(alarm))
	}
	for namespace, services := range leftOut {
		list = append(list, unlistedProblem(namespace, services))
	}
	free := maxListed
	for i := range r.Notes {
		note := &r.Notes[i]
		for j := range min(len(note.Entries), free) {
			list = append(list, m.pendingNote(note, note.Entries[j]))
			free--
		}
	}
	for _, key := range r.Unknown {
		list = append(list, unknownNote(key))
	}
	for key, ip := range r.KeptOut {
		list = append(list, m.keptOutNote(key, ip))
	}
	return list
}

// endsByID returns the reasons of ends by the IDs of their problems.
func endsByID(ends []judge.End) map[string]problem.End {
	byID := make(map[string]problem.End, len(ends))
	for i := range ends {
		end := &ends[i]
		p := problem.Problem{Kind: kindOf(end.State), Subject: serviceSubject(end.Service)}
		if end.Version != nil {
			p = versionProblem(end.Version)
		}
		byID[p.ID()] = end.End
	}
	return byID
}
