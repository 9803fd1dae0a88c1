package inspect

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
)

// callGraph has the calls that the subscribers of one member make. Each call has two indexes of Apps: the
// caller and the callee.
type callGraph struct {
	Apps  []application.Key `json:"apps"`
	Calls [][2]int          `json:"calls"`
	// Hidden has the calls of services that the user may not read.
	Hidden [][2]int `json:"hidden,omitempty"`
}

// ownCalls returns the calls of the subscribers of this member.
func (s *survey) ownCalls() (graph callGraph) {
	index := map[*surveyedApp]int{}
	indexOf := func(a *surveyedApp) int {
		i, ok := index[a]
		if !ok {
			i = len(graph.Apps)
			index[a] = i
			graph.Apps = append(graph.Apps, a.key)
		}
		return i
	}
	type target struct {
		callee    *surveyedApp
		isVisible bool
	}
	known := map[target]map[*surveyedApp]bool{}
	for svc, callers := range s.callersByService() {
		calls := &graph.Calls
		if !svc.isVisible {
			calls = &graph.Hidden
		}
		for _, callee := range svc.providers {
			seen := known[target{callee, svc.isVisible}]
			if seen == nil {
				seen = map[*surveyedApp]bool{}
				known[target{callee, svc.isVisible}] = seen
			}
			for _, caller := range callers {
				if !seen[caller] && (svc.isVisible || caller.isVisible) {
					seen[caller] = true
					*calls = append(*calls, [2]int{indexOf(caller), indexOf(callee)})
				}
			}
		}
	}
	return graph
}

// callersByService yields each provided service with the application of each subscriber at this member. The slice is reused.
func (s *survey) callersByService() iter.Seq2[*surveyedService, []*surveyedApp] {
	type resolved struct {
		app       *surveyedApp
		namespace string
	}
	return func(yield func(*surveyedService, []*surveyedApp) bool) {
		all := s.audiences()
		// A client may count as another application in each namespace, and for the services of Dubbo.
		clients := make([][2]resolved, len(all.Clients))
		var callers []*surveyedApp
		for _, audience := range all.Services {
			svc := s.services[audience.Service]
			if svc == nil {
				continue
			}
			callers = callers[:0]
			for _, i := range audience.Clients {
				client := &clients[i][btoi(svc.isDubbo)]
				if namespace := audience.Service.Namespace; client.app == nil || client.namespace != namespace {
					connection, ip, named := all.Clients[i].Stated()
					*client = resolved{s.appOfClient(connection, ip, named, namespace, svc), namespace}
				}
				if !slices.Contains(svc.providers, client.app) { // providers subscribe to their own services
					callers = append(callers, client.app)
				}
			}
			if !yield(svc, callers) {
				return
			}
		}
	}
}

// callsForPeer answers the question of another member's [Inspector.surveyWithCalls].
func (in *Inspector) callsForPeer(ctx context.Context) (callGraph, error) {
	s, err := in.survey(ctx)
	if err != nil {
		return callGraph{}, err
	}
	return s.ownCalls(), nil
}

// surveyWithCalls returns a survey with the problems, and with the calls that all members know.
func (in *Inspector) surveyWithCalls(ctx context.Context) (*survey, []opsv1.Unanswered, error) {
	var answers []memberAnswer[callGraph]
	var missing []opsv1.Unanswered
	var asking sync.WaitGroup
	defer asking.Wait()
	if in.machine == "" {
		asking.Go(func() { answers, missing = askOthers[callGraph](ctx, in, &question{ApplicationCalls: true}) })
	}
	s, err := in.survey(ctx)
	if err != nil {
		return nil, nil, err
	}
	in.addProblems(s)
	if in.machine != "" {
		return s, nil, nil
	}
	own := s.ownCalls()
	seen := make(map[[2]*surveyedApp]bool, len(own.Calls))
	s.link(own, seen)
	asking.Wait()
	for _, member := range answers {
		s.link(member.answer, seen)
	}
	return s, missing, nil
}

// link adds the calls that are not in seen.
func (s *survey) link(graph callGraph, seen map[[2]*surveyedApp]bool) {
	apps := make([]*surveyedApp, len(graph.Apps))
	for i, key := range graph.Apps {
		apps[i] = s.app(key)
		if key.Group == "" {
			apps[i] = s.mereClient(key)
		}
	}
	for caller, callee := range endsOf(graph.Calls, apps) {
		call := [2]*surveyedApp{caller, callee}
		if seen[call] || !callee.isVisible {
			continue
		}
		seen[call] = true
		callee.isListed = true
		if !caller.isVisible {
			callee.hiddenCallers++
			continue
		}
		caller.callees = append(caller.callees, callee)
		callee.callers = append(callee.callers, caller)
		delete(caller.hiddenCallees, callee)
	}
	for caller, callee := range endsOf(graph.Hidden, apps) {
		if seen[[2]*surveyedApp{caller, callee}] {
			continue
		}
		if caller.hiddenCallees == nil {
			caller.hiddenCallees = map[*surveyedApp]bool{}
		}
		caller.hiddenCallees[callee] = true
	}
}

// endsOf yields the caller and the callee of each call. It skips indexes that are not in apps.
func endsOf(calls [][2]int, apps []*surveyedApp) iter.Seq2[*surveyedApp, *surveyedApp] {
	return func(yield func(caller, callee *surveyedApp) bool) {
		for _, ends := range calls {
			isValid := min(ends[0], ends[1]) >= 0 && max(ends[0], ends[1]) < len(apps)
			if isValid && !yield(apps[ends[0]], apps[ends[1]]) {
				return
			}
		}
	}
}

// callersOf returns the applications that call some of roots, directly or through others, with the smallest
// number of calls in between. It leaves out the roots.
func callersOf(roots ...*surveyedApp) map[*surveyedApp]int {
	distances := map[*surveyedApp]int{}
	for _, a := range roots {
		distances[a] = 0
	}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		for _, caller := range queue[0].callers {
			if _, ok := distances[caller]; !ok {
				distances[caller] = distances[queue[0]] + 1
				queue = append(queue, caller)
			}
		}
	}
	for _, a := range roots {
		delete(distances, a)
	}
	return distances
}

// MapQuery selects a map.
type MapQuery struct {
	// Namespace is empty for all. The map also has the callers and callees in other namespaces.
	Namespace string
	// Selected has no name if nothing is selected.
	Selected application.Key
	Limit    int
}

// box is an application that may get a place on a map.
type box struct {
	app *surveyedApp
	opsv1.MappedApplication
	// remoteness is lowest for the boxes that must not be left out.
	remoteness int
}

// unrelated is the remoteness of a box that has nothing to do with the selection or a problem.
const unrelated = 1 << 30

// Map returns applications and the calls between them.
func (in *Inspector) Map(ctx context.Context, q MapQuery) (opsv1.ApplicationMap, error) {
	s, unanswered, err := in.surveyWithCalls(ctx)
	if err != nil {
		return opsv1.ApplicationMap{}, err
	}
	selected := s.apps[q.Selected]
	if selected != nil && !selected.isMapped() {
		selected = nil
	}
	boxes := s.boxes(q.Namespace, selected)
	out := opsv1.ApplicationMap{Applications: []opsv1.MappedApplication{}, Calls: []opsv1.ApplicationCall{}, Total: len(boxes), Unanswered: unanswered}
	for i := range boxes {
		out.Affected += btoi(boxes[i].Distance > 0)
	}
	if len(boxes) > q.Limit {
		boxes = nearest(boxes, q.Limit, selected != nil)
	}
	// The same applications get the same order, so that the picture does not change with their states.
	slices.SortFunc(boxes, func(a, b box) int { return a.app.key.Compare(b.app.key) })
	index := make(map[*surveyedApp]int, len(boxes))
	for i := range boxes {
		index[boxes[i].app] = i
		out.Applications = append(out.Applications, boxes[i].MappedApplication)
	}
	for from := range boxes {
		for _, callee := range boxes[from].app.callees {
			if to, ok := index[callee]; ok {
				out.Calls = append(out.Calls, opsv1.ApplicationCall{From: from, To: to})
			}
		}
	}
	slices.SortFunc(out.Calls, func(a, b opsv1.ApplicationCall) int { return cmp.Or(a.From-b.From, a.To-b.To) })
	return out, nil
}

// isMapped reports whether the user may see a box for the application.
func (a *surveyedApp) isMapped() bool {
	return a.isVisible && (a.isListed || len(a.callees) > 0)
}

// boxes returns the applications of a namespace and their neighbours. selected may be nil.
func (s *survey) boxes(namespace string, selected *surveyedApp) (boxes []box) {
	isInside := func(a *surveyedApp) bool { return namespace == "" || a.key.Namespace == namespace }
	var roots []*surveyedApp
	for _, a := range s.apps {
		if !a.isMapped() || !isInside(a) && !slices.ContainsFunc(a.callers, isInside) && !slices.ContainsFunc(a.callees, isInside) {
			continue
		}
		summary := a.summary()
		mapped := opsv1.MappedApplication{ApplicationSummary: summary, HiddenCallers: a.hiddenCallers, HiddenCallees: len(a.hiddenCallees)}
		boxes = append(boxes, box{app: a, MappedApplication: mapped})
		if a == selected || selected == nil && summary.Down {
			roots = append(roots, a)
		}
	}
	distances := callersOf(roots...)
	for i := range boxes {
		b := &boxes[i]
		b.Distance = distances[b.app]
		switch {
		case b.app == selected, selected == nil && urgencyOf(&b.ApplicationSummary) < calm:
			b.remoteness = 0
		case selected != nil && slices.Contains(selected.callees, b.app):
			b.remoteness = 1
		default:
			b.remoteness = cmp.Or(b.Distance, unrelated)
		}
	}
	return boxes
}

// nearest returns up to limit boxes. Without a selection, the applications with the most calls fill the rest.
func nearest(boxes []box, limit int, hasSelection bool) []box {
	if hasSelection {
		boxes = slices.DeleteFunc(boxes, func(b box) bool { return b.remoteness == unrelated })
	}
	slices.SortFunc(boxes, func(a, b box) int {
		return cmp.Or(cmp.Compare(a.remoteness, b.remoteness), cmp.Compare(urgencyOf(&a.ApplicationSummary), urgencyOf(&b.ApplicationSummary)),
			cmp.Compare(b.Callers+b.Callees, a.Callers+a.Callees), a.app.key.Compare(b.app.key))
	})
	return boxes[:min(len(boxes), limit)]
}
