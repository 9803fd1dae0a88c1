package detect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Each round describes every listed service again, so their number is limited. Services without
// subscribers are listed only while there are few problems: a test can leave tens of thousands of them
// behind, which must not take the places of those that applications wait for.
const (
	maxListed             = 5000
	maxListedUnsubscribed = 500
	// maxSharedNotes limits the notes that a member reports to the others.
	maxSharedNotes = 100
)

// quota decides in one round which services with a problem are listed. A service keeps its place
// until its problem ends.
type quota struct {
	taken  int // places of the last round, and those given since
	listed int
}

// admit reports whether a service gets a place. limit is called only if it has none yet.
func (q *quota) admit(svc *service, limit func() int) bool {
	if !svc.listed && (q.taken >= maxListed || q.taken >= limit()) {
		return false
	}
	if !svc.listed {
		svc.listed = true
		q.taken++
	}
	q.listed++
	return true
}

// unlisted counts the services without a place by namespace, because users see only the problems of
// what they may read. Namespaces beyond the limit are counted under "".
type unlisted map[string]*unlistedServices

// maxUnlistedNamespaces limits the size of [unlisted].
const maxUnlistedNamespaces = 500

type unlistedServices struct {
	count int
	first registry.ServiceKey // by group and name
}

func (u unlisted) add(key registry.ServiceKey) {
	namespace := key.Namespace
	if u[namespace] == nil && len(u) >= maxUnlistedNamespaces {
		namespace = ""
	}
	found := u[namespace]
	if found == nil {
		found = &unlistedServices{first: key}
		u[namespace] = found
	}
	found.count++
	if cmp.Or(strings.Compare(key.Group, found.first.Group), strings.Compare(key.Name, found.first.Name)) < 0 {
		found.first = key
	}
}

// serviceProblems returns the problems and notes of services. The members report shared to each other,
// because one that has just started has not seen the losses.
func (m *Monitor) serviceProblems(now int64, suspects []suspectVersion) (down, shared, notes []problem.Problem) {
	places := quota{taken: m.listedServices}
	leftOut := unlisted{}
	for key, svc := range m.services.byKey {
		limit := func() int {
			if m.cfg.Registry.CountSubscribers(key) == 0 {
				return maxListedUnsubscribed
			}
			return maxListed
		}
		switch isDown := svc.isDown(now); {
		case !isDown && !svc.degraded:
			svc.listed = false
			mayBeShrunk := now >= m.unsettledUntil || len(svc.failed) == 0
			if short := svc.shortage(); mayBeShrunk && short.isShrunk() && len(notes) < maxListed {
				notes = append(notes, shrunkNote(key, short))
			}
		case !places.admit(svc, limit):
			leftOut.add(key)
		case isDown:
			p := downProblem(key, svc)
			if i := slices.IndexFunc(suspects, func(s suspectVersion) bool { return s.explains(&svc.last) }); i >= 0 {
				suspects[i].addTo(&p)
			}
			down = append(down, p)
		default:
			shared = append(shared, degradedProblem(key, svc.shortage()))
		}
	}
	m.listedServices = places.listed
	for namespace, services := range leftOut {
		down = append(down, unlistedProblem(namespace, services))
	}
	for _, key := range m.cfg.Registry.HeldServices() {
		if now >= m.unsettledUntil {
			shared = append(shared, expiryDelayedProblem(key))
		}
	}
	slices.SortFunc(notes, func(a, b problem.Problem) int { return strings.Compare(a.Subject, b.Subject) })
	shared = append(shared, notes[:min(len(notes), maxSharedNotes)]...)
	for key := range m.services.unknown {
		notes = append(notes, unknownNote(key))
	}
	return down, shared, notes
}
