package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/paging"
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
	search := strings.ToLower(q.Search)
	for _, a := range s.apps {
		isInside := cmp.Or(q.Namespace, a.key.Namespace) == a.key.Namespace && cmp.Or(q.Group, a.key.Group) == a.key.Group
		if !a.isVisible || !a.isListed || !isInside || !a.contains(search) {
			continue
		}
		summary := a.summary()
		if q.Problems && summary.Severity == "" && summary.Available == summary.Instances {
			continue
		}
		list = append(list, summary)
		out.Size.Instances += summary.Instances
		out.Size.Available += summary.Available
		out.Size.Unhealthy += summary.Unhealthy
		out.Size.Stopped += summary.Stopped
		out.Size.Missing += summary.Missing
	}
	slices.SortFunc(list, compareUrgency)
	out.Applications = paging.Slice(list, q.Offset, q.Limit)
	out.Total = len(list)
	return out, nil
}

// contains reports whether the name, a service or an address has a text in lower case.
func (a *surveyedApp) contains(text string) bool {
	has := func(field string) bool { return strings.Contains(strings.ToLower(field), text) }
	if has(a.key.Name) || slices.ContainsFunc(a.services, func(key registry.ServiceKey) bool { return has(key.Name) }) {
		return true
	}
	for at := range a.processes {
		if has(hostPort(at.ip, at.port)) {
			return true
		}
	}
	return false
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
	out = opsv1.Application{
		Time: in.cfg.Naming.Now().Wall, Summary: a.summary(), Problems: in.problemsOfApp(a.key),
		Instances: paging.Slice(a.instances(), 0, limit), Services: in.summaries(paging.Slice(a.services, 0, limit)),
		Callers: wireNeighbours(a.callers, limit), Callees: wireNeighbours(a.callees, limit), Affected: len(callersOf(a)), HiddenCallers: a.hiddenCallers,
	}
	uncounted := in.addSubscribers(ctx, out.Services)
	used, unheard := in.configsOf(ctx, s, a)
	out.Configs = paging.Slice(used, 0, limit)
	out.Unanswered = mergeUnanswered(unanswered, uncounted, unheard)
	return out, true, nil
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
		if p != nil && (p.Incident == key.String() || p.Service != nil && appOfProblem(p) == key) {
			entries = append(entries, p)
		}
	}
	return wireFirst(problem.Incidents(entries), len(entries), wireIncident)
}

// instances returns the registered and the missing instances, those without traffic first.
func (a *surveyedApp) instances() []opsv1.ApplicationInstance {
	list := emptyIfNil(a.missing())
	for _, p := range a.processes {
		list = append(list, opsv1.ApplicationInstance{
			IP: p.first.IP, Port: p.first.Port, State: p.state(), Version: programVersion(p.first),
			Services: p.registered, Available: p.available, Drained: p.drained, Disabled: p.disabled,
		})
	}
	isFailed := func(i *opsv1.ApplicationInstance) int {
		return btoi(i.State == opsv1.InstanceMissing || i.State == opsv1.InstanceUnhealthy)
	}
	slices.SortFunc(list, func(a, b opsv1.ApplicationInstance) int {
		// Shorter addresses come first, so that 10.0.0.9 is before 10.0.0.10.
		return cmp.Or(isFailed(&b)-isFailed(&a), len(a.IP)-len(b.IP), cmp.Compare(a.IP, b.IP), cmp.Compare(a.Port, b.Port))
	})
	return list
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

// hostsOf returns the addresses that the listeners of an application may state, each with the IP address of its
// instance. It adds the addresses that connections state to the survey; see [ClientNames].
func (in *Inspector) hostsOf(s *survey, a *surveyedApp) map[string]string {
	hosts := map[string]string{}
	for client, apps := range s.byClient {
		stated := in.cfg.Roster.StatedIP(client)
		if stated == "" {
			continue
		}
		for _, other := range apps {
			s.addToHost(stated, other)
			if other == a {
				hosts[stated] = s.registeredAt[client]
			}
		}
	}
	for at, p := range a.processes {
		hosts[at.ip] = p.first.IP
	}
	return hosts
}

// configsOf returns the configurations of an application that the user may read, with the listeners at all
// members. The most recently changed come first.
func (in *Inspector) configsOf(ctx context.Context, s *survey, a *surveyedApp) ([]opsv1.ApplicationConfig, []opsv1.Unanswered) {
	if in.cfg.Configs == nil {
		return []opsv1.ApplicationConfig{}, nil
	}
	hosts := in.hostsOf(s, a)
	report := in.cfg.Configs.Report(ctx, configs.ListenQuery{Of: &configs.Clients{App: a.key.Name, Addresses: slices.Sorted(maps.Keys(hosts))}})
	certain := map[catalog.Key][]opsv1.ApplicationListener{}
	uncertain := map[catalog.Key][]opsv1.ApplicationListener{}
	if a.remembered != nil {
		for _, key := range a.remembered.Configs {
			certain[key] = nil
		}
	}
	for _, l := range report.ListenStatuses {
		ip := registry.CanonicalIP(l.Address)
		listener := opsv1.ApplicationListener{IP: cmp.Or(hosts[ip], l.Address), Version: l.Version, Current: l.Current, Gray: l.Gray}
		client := s.describe("", ip, l.App)
		// Other namespaces have applications of the same name.
		isElsewhere := hosts[ip] == "" && (l.Key.Namespace != a.key.Namespace || len(client.AtAddress) > 0)
		switch {
		case isElsewhere, l.App == problem.ToolApp:
		case l.App == a.key.Name, application.ProvidedBy(client) == a.key.Name:
			certain[l.Key] = append(certain[l.Key], listener)
		case hosts[ip] != "" && !application.IsName(l.App):
			uncertain[l.Key] = append(uncertain[l.Key], listener)
		}
	}
	maps.DeleteFunc(uncertain, func(key catalog.Key, _ []opsv1.ApplicationListener) bool { return len(certain[key]) > 0 })
	maps.DeleteFunc(certain, func(key catalog.Key, _ []opsv1.ApplicationListener) bool { return len(uncertain[key]) > 0 })
	var unanswered []opsv1.Unanswered
	for _, member := range report.Missing {
		unanswered = append(unanswered, opsv1.Unanswered{ID: member.ID, Server: member.Server, Problem: member.Err.Error()})
	}
	return append(in.wireConfigs(certain, false), in.wireConfigs(uncertain, true)...), unanswered
}

func (in *Inspector) wireConfigs(listeners map[catalog.Key][]opsv1.ApplicationListener, isUncertain bool) []opsv1.ApplicationConfig {
	list := []opsv1.ApplicationConfig{}
	for _, key := range slices.SortedFunc(maps.Keys(listeners), catalog.Key.Compare) {
		if key.WrittenByFramework() || !in.mayReadConfig(key) {
			continue
		}
		out := opsv1.ApplicationConfig{ConfigKey: opsv1.ConfigKey(key), Uncertain: isUncertain, Listeners: emptyIfNil(listeners[key])}
		if c := in.cfg.Configs.Peek(key); c != nil && c.Current != nil {
			out.Version = c.Current.Number
			out.Time = c.Current.At
			out.User = c.Current.Author().User
		}
		list = append(list, out)
	}
	slices.SortStableFunc(list, func(a, b opsv1.ApplicationConfig) int { return cmp.Compare(b.Time, a.Time) })
	return list
}

func (in *Inspector) mayReadConfig(key catalog.Key) bool {
	return in.isAdmin() || in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace, Group: key.Group, Name: key.DataID})
}

// CountProblems counts the open problems that the user may read, one for each incident. isUnknown is true if
// those of a member may be missing.
func (in *Inspector) CountProblems() (open, critical int, isUnknown bool) {
	list := in.problems()
	visible := in.problemFilter()
	var entries []*problem.Problem
	for i := range list.Problems {
		if p := visible(&list.Problems[i]); p != nil && p.Severity != problem.Note {
			entries = append(entries, p)
		}
	}
	incidents := problem.Incidents(entries)
	for _, incident := range incidents {
		critical += btoi(incident.Lead().Severity == problem.Critical)
	}
	return len(incidents), critical, len(list.Unanswered) > 0
}
