package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/paging"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// ApplicationQuery selects applications. The zero value of a field selects all.
type ApplicationQuery struct {
	Namespace, Group string
	// Search is a part of the name, of a service or of an address, in any case.
	Search string
	// Problems leaves out applications that have no open problem and whose instances all get traffic.
	Problems      bool
	Offset, Limit int
}

// Applications returns a page of applications, those with problems first. It reads all instances and
// subscribers.
func (in *Inspector) Applications(ctx context.Context, q ApplicationQuery) (opsv1.Applications, error) {
	s, unanswered, err := in.surveyWithCalls(ctx)
	if err != nil {
		return opsv1.Applications{}, err
	}
	out := opsv1.Applications{Unanswered: unanswered}
	list := []opsv1.ApplicationSummary{}
	namespaces := map[string]bool{}
	search := strings.ToLower(q.Search)
	for _, a := range s.apps {
		isInside := cmp.Or(q.Namespace, a.key.Namespace) == a.key.Namespace && cmp.Or(q.Group, a.key.Group) == a.key.Group
		if !a.isVisible || !a.isListed || !isInside || !a.contains(search) {
			continue
		}
		summary := a.summary()
		isElsewhere := in.machine != "" && summary.Instances == 0
		if isElsewhere || q.Problems && summary.Severity == "" && summary.Available == summary.Instances {
			continue
		}
		list = append(list, summary)
		namespaces[a.key.Namespace] = true
		out.Size.Instances += summary.Instances
		out.Size.Available += summary.Available
		out.Size.Unhealthy += summary.Unhealthy
		out.Size.Stopped += summary.Stopped
		out.Size.Missing += summary.Missing
		out.Processes.Total += summary.Processes.Total
		out.Processes.Available += summary.Processes.Available
		out.Processes.Unhealthy += summary.Processes.Unhealthy
		out.Processes.Stopped += summary.Processes.Stopped
		out.Processes.Missing += summary.Processes.Missing
	}
	slices.SortFunc(list, compareUrgency)
	out.Applications = paging.Slice(list, q.Offset, q.Limit)
	out.Total = len(list)
	out.Namespaces = len(namespaces)
	return out, nil
}

// contains reports whether the name, a service or an address has a text in lower case.
func (a *surveyedApp) contains(text string) bool {
	has := func(field string) bool { return strings.Contains(strings.ToLower(field), text) }
	if has(a.key.Name) || slices.ContainsFunc(a.services, func(key registry.ServiceKey) bool { return has(key.Name) }) {
		return true
	}
	for at := range a.addresses {
		if has(hostPort(at.ip, at.port)) {
			return true
		}
	}
	_, lost := a.missing()
	return slices.ContainsFunc(lost, func(i opsv1.ApplicationInstance) bool { return has(hostPort(i.IP, i.Port)) })
}

// find returns an application that the user may read, or nil. Without a group, it takes the default group or
// else the first that has the name.
func (s *survey) find(key application.Key) (found *surveyedApp) {
	if a := s.apps[application.Key{Namespace: key.Namespace, Group: cmp.Or(key.Group, registry.DefaultGroup), Name: key.Name}]; a != nil && a.isVisible {
		return a
	}
	if key.Group != "" {
		return nil
	}
	for _, a := range s.apps {
		fits := a.isVisible && a.key.Group != "" && a.key.Namespace == key.Namespace && a.key.Name == key.Name
		if fits && (found == nil || a.key.Group < found.key.Group) {
			found = a
		}
	}
	return found
}

// Application returns one application, with up to limit elements in each list. ok is false if there is none
// that the user may read.
func (in *Inspector) Application(ctx context.Context, key application.Key, limit int) (out opsv1.Application, ok bool, err error) {
	s, unanswered, err := in.surveyWithCalls(ctx)
	if err != nil {
		return out, false, err
	}
	a := s.find(key)
	if a == nil {
		return out, false, nil
	}
	slices.SortFunc(a.services, compareKeys)
	processes, addresses := a.instances()
	in.addWaits(a, processes, addresses)
	out = opsv1.Application{
		Time: in.cfg.Naming.Now().Wall, Summary: a.summary(), Problems: in.problemsOfApp(a.key),
		Processes: paging.Slice(processes, 0, limit), Instances: paging.Slice(addresses, 0, limit), Services: in.providedServices(paging.Slice(a.services, 0, limit)),
		Callers: wireNeighbours(a.callers, limit), Callees: wireNeighbours(a.callees, limit), Affected: len(callersOf(a)),
		HiddenCallers: a.hiddenCallers, HiddenCallees: len(a.hiddenCallees),
	}
	uncounted := in.addSubscribers(ctx, out.Services)
	used := in.configsOf(ctx, s, a)
	out.Configs = paging.Slice(used.configs, 0, limit)
	out.UnlinkedListeners = used.unlinked
	out.Unanswered = mergeUnanswered(unanswered, uncounted, used.unanswered)
	return out, true, nil
}

// providedServices is like [Inspector.summaries], but keeps the services that the registry has removed for being empty.
func (in *Inspector) providedServices(keys []registry.ServiceKey) []opsv1.ServiceSummary {
	list := make([]opsv1.ServiceSummary, len(keys))
	problems := in.problems()
	missing := in.missingByService()
	for i, key := range keys {
		view := cmp.Or(in.listedService(key, problems), &registry.View{Key: key, Info: &registry.ServiceInfo{}})
		list[i] = in.summary(key, view, problems, missing[key])
	}
	return list
}

// mergeUnanswered names each member once.
func mergeUnanswered(lists ...[]opsv1.Unanswered) []opsv1.Unanswered {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b opsv1.Unanswered) int { return cmp.Compare(a.Server, b.Server) })
	return slices.CompactFunc(all, func(a, b opsv1.Unanswered) bool { return a.Server == b.Server })
}

func wireNeighbours(apps []*surveyedApp, limit int) []opsv1.ApplicationSummary {
	list := wireFirst(apps, len(apps), (*surveyedApp).summary)
	slices.SortFunc(list, compareUrgency)
	return paging.Slice(list, 0, limit)
}

func (in *Inspector) problemsOfApp(key application.Key) []opsv1.Incident {
	list := in.problems()
	visible := in.problemFilter()
	var entries []*problem.Problem
	for i := range list.Problems {
		p := visible(&list.Problems[i])
		if p != nil && (p.Incident == key.String() || p.Service != nil && p.Kind != opsv1.KindUpdateRefused && appOfProblem(p) == key) {
			entries = append(entries, p)
		}
	}
	return wireFirst(problem.CurrentIncidents(entries), len(entries), wireIncident)
}

// instances returns the registered and the missing processes, and the same for each of their ports. Those that have
// failed come first.
func (a *surveyedApp) instances() (processes []opsv1.ApplicationProcess, addresses []opsv1.ApplicationInstance) {
	processes, addresses = a.missing()
	for _, p := range a.processes {
		processes = append(processes, opsv1.ApplicationProcess{ApplicationInstance: p.wire(), Ports: p.ports})
	}
	for _, p := range a.addresses {
		addresses = append(addresses, p.wire())
	}
	slices.SortFunc(processes, func(a, b opsv1.ApplicationProcess) int {
		return compareInstances(a.ApplicationInstance, b.ApplicationInstance)
	})
	slices.SortFunc(addresses, compareInstances)
	return emptyIfNil(processes), emptyIfNil(addresses)
}

func (p *process) wire() opsv1.ApplicationInstance {
	return opsv1.ApplicationInstance{
		IP: p.first.IP, Port: p.first.Port, State: p.state(), Version: programVersion(p.first),
		Services: p.registered, Available: p.available, Drained: p.drained, Disabled: p.disabled,
	}
}

func compareInstances(a, b opsv1.ApplicationInstance) int {
	isFailed := func(i *opsv1.ApplicationInstance) int {
		return btoi(i.State == opsv1.InstanceMissing || i.State == opsv1.InstanceUnhealthy)
	}
	// Shorter addresses come first, so that 10.0.0.9 is before 10.0.0.10.
	return cmp.Or(isFailed(&b)-isFailed(&a), len(a.IP)-len(b.IP), cmp.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port))
}

// programVersion returns the version in the metadata. With Dubbo, "version" is that of the interface.
func programVersion(i *registry.Instance) string {
	key := "version"
	if _, isDubbo := i.Metadata.Get("dubbo"); isDubbo {
		key = "revision"
	}
	version, _ := i.Metadata.Get(key)
	return shorten(version)
}

// CountProblems sets the numbers of the open problems that the user may read, one for each incident.
func (in *Inspector) CountProblems(about *opsv1.About) {
	list := in.problems()
	visible := in.problemFilter()
	var entries []*problem.Problem
	for i := range list.Problems {
		if p := visible(&list.Problems[i]); p != nil && p.Severity != problem.Note {
			entries = append(entries, p)
		}
	}
	incidents := problem.CurrentIncidents(entries)
	about.Problems = len(incidents)
	about.ProblemsUnknown = len(list.Unanswered) > 0
	index := map[string]int{}
	for _, incident := range incidents {
		lead := incident.Lead()
		namespace := lead.Namespace()
		if _, ok := index[namespace]; !ok {
			index[namespace] = len(about.ProblemsByNamespace)
			about.ProblemsByNamespace = append(about.ProblemsByNamespace, opsv1.ProblemCount{Namespace: namespace})
		}
		count := &about.ProblemsByNamespace[index[namespace]]
		count.Problems++
		switch {
		case lead.Silence != nil:
			about.Silenced++
			count.Silenced++
		case lead.Severity == problem.Critical && !lead.IsCalm():
			about.Critical++
			count.Critical++
		}
	}
}
