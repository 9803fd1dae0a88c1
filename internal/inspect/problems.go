package inspect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
)

// ProblemQuery selects problems. The zero value of a field selects all.
type ProblemQuery struct {
	// Namespace leaves out the problems of other namespaces, but not those of the server.
	Namespace string
	// Service selects the problems of one service, if it has a name.
	Service registry.ServiceKey
	Kinds   []string
	// Limit is the maximum number of problems, and of notes.
	Limit int
}

func (q *ProblemQuery) selects(p *problem.Problem) bool {
	return (len(q.Kinds) == 0 || slices.Contains(q.Kinds, p.Kind)) &&
		(q.Namespace == "" || p.Namespace() == "" || p.Namespace() == q.Namespace) &&
		(q.Service.Name == "" || p.Service != nil && serviceKey(p.Service) == q.Service)
}

// maxIncidentServices limits the services that an incident names.
const maxIncidentServices = 100

// Problems returns the open problems of the cluster.
func (in *Inspector) Problems(q ProblemQuery) opsv1.Problems {
	list := in.problems()
	var problems, notes []*problem.Problem
	visible := in.problemFilter()
	for i := range list.Problems {
		p := visible(&list.Problems[i])
		switch {
		case p == nil, !q.selects(p):
		case p.Severity == problem.Note:
			notes = append(notes, p)
		default:
			problems = append(problems, p)
		}
	}
	slices.SortStableFunc(problems, func(a, b *problem.Problem) int { return btoi(a.IsCalm()) - btoi(b.IsCalm()) })
	incidents := problem.CurrentIncidents(problems)
	noteIncidents := problem.CurrentIncidents(notes)
	shared := problem.Shared(incidents)
	out := opsv1.Problems{
		Time: in.cfg.Naming.Now().Wall, Unanswered: list.Unanswered, Shared: shared.EN, ChineseShared: shared.ZH,
		Problems: wireFirst(problems, q.Limit, wireProblem), Total: len(problems),
		Notes: wireFirst(notes, q.Limit, wireProblem), TotalNotes: len(notes),
		Incidents: wireFirst(incidents, q.Limit, wireIncident), TotalIncidents: len(incidents),
		NoteIncidents: wireFirst(noteIncidents, q.Limit, wireIncident), TotalNoteIncidents: len(noteIncidents),
	}
	for _, incident := range incidents {
		out.Silenced += btoi(incident.Lead().Silence != nil)
	}
	return out
}

// wireFirst converts up to limit elements. The result is not nil.
func wireFirst[E, W any](list []E, limit int, wire func(E) W) []W {
	out := make([]W, min(len(list), limit))
	for i := range out {
		out[i] = wire(list[i])
	}
	return out
}

func wireIncident(incident problem.Incident) opsv1.Incident {
	services := incident.Services()
	out := opsv1.Incident{Problem: wireProblem(incident.Lead()), TotalServices: len(services), Hosts: incident.Lead().Hosts}
	out.Resolvable = incident.Lead().Occurrence != ""
	out.Services = wireFirst(services, maxIncidentServices, func(s problem.Service) opsv1.Service { return wireService(serviceKey(&s)) })
	for i := range incident.Lead().Changed {
		out.Changed = append(out.Changed, wireVersion(&incident.Lead().Changed[i]))
	}
	summary := incident.Summary()
	out.Summary = summary.EN
	out.Chinese.Summary = summary.ZH
	return out
}

func (in *Inspector) problems() *detect.List {
	if in.cfg.Problems == nil {
		return &detect.List{}
	}
	return in.cfg.Problems()
}

// problemFilter returns a function that gives a problem as the user may see it, or nil.
func (in *Inspector) problemFilter() func(*problem.Problem) *problem.Problem {
	visible := in.visibility()
	isAdmin := in.isAdmin()
	reader := problem.Reader{
		MayReadService: func(s problem.Service) bool { return visible(serviceKey(&s)) },
		MayReadConfig: func(c problem.Config) bool {
			return in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: c.Namespace, Group: c.Group, Name: c.DataID})
		},
	}
	return func(p *problem.Problem) *problem.Problem {
		switch {
		case p.AdminOnly && !isAdmin, p.Service != nil && !visible(serviceKey(p.Service)), p.Namespace() == "" && !visible.all():
			return nil
		case isAdmin:
			return p
		case quotesCopy(p):
			limited := *p
			limited.Cause, limited.CauseCode = problem.Text{}, ""
			return &limited
		}
		return reader.View(p)
	}
}

// quotesCopy reports whether the cause of a problem may name the configurations and accounts that a follower copies.
func quotesCopy(p *problem.Problem) bool {
	return p.Kind == opsv1.KindSiteWaiting || p.Kind == opsv1.KindSiteFailing && !strings.HasPrefix(p.Subject, "fallback")
}

func serviceKey(s *problem.Service) registry.ServiceKey {
	return registry.ServiceKey{Namespace: s.Namespace, Group: s.Group, Name: s.Name}
}

// ProblemOf returns the most severe open problem of a service, or nil.
func (in *Inspector) ProblemOf(key registry.ServiceKey) *opsv1.Problem {
	p := in.problems().OfService(key)
	if p != nil {
		p = in.problemFilter()(p)
	}
	if p == nil {
		return nil
	}
	return new(wireProblem(p))
}

// problemOfFetches returns the open problem of a version that was fetched, or nil.
func (in *Inspector) problemOfFetches(fetches []opsv1.Event) *opsv1.Problem {
	list := in.problems()
	visible := in.problemFilter()
	for i := range list.Problems {
		p := &list.Problems[i]
		if p.Kind != opsv1.KindHarmfulVersion || visible(p) == nil {
			continue
		}
		out := wireProblem(p)
		version := opsv1.EventConfig{ConfigKey: out.Config.ConfigKey, Version: out.Config.Version}
		if slices.ContainsFunc(fetches, func(e opsv1.Event) bool { return e.Config != nil && *e.Config == version }) {
			return &out
		}
	}
	return nil
}

// vanishedServices returns the services that have an open problem and no longer exist, because the
// registry removes empty services. Lists for operators still show them.
func (in *Inspector) vanishedServices() (keys []registry.ServiceKey) {
	list := in.problems()
	for i := range list.Problems {
		p := &list.Problems[i]
		if p.Kind == opsv1.KindServiceDown && in.cfg.Naming.Service(serviceKey(p.Service)) == nil {
			keys = append(keys, serviceKey(p.Service))
		}
	}
	return keys
}

// listedService returns the view of a service. That of a vanished service is empty. It returns nil
// if the service does not exist and has no problem.
func (in *Inspector) listedService(key registry.ServiceKey, problems *detect.List) *registry.View {
	if view := in.cfg.Naming.Service(key); view != nil {
		return view
	}
	if p := problems.OfService(key); p != nil {
		return &registry.View{Key: key, Info: &registry.ServiceInfo{}, Revision: p.Since.UnixMilli(), Changed: p.Since.UnixMilli()}
	}
	return nil
}

func compareKeys(a, b registry.ServiceKey) int {
	return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Name, b.Name))
}

func wireProblem(p *problem.Problem) opsv1.Problem {
	cause := problem.Join(p.Cause, p.Callers.Text())
	out := opsv1.Problem{
		ID: p.ID(), Kind: p.Kind, Subject: p.Subject, Severity: string(p.Severity), Since: p.Since.UnixMilli(), Command: p.Command,
		ProblemTexts: opsv1.ProblemTexts{Summary: p.Summary.EN, Cause: cause.EN, Advice: p.Advice.EN},
		Chinese:      opsv1.ProblemTexts{Summary: p.Summary.ZH, Cause: cause.ZH, Advice: p.Advice.ZH},
		CauseCode:    wireCode(p.CauseCode),
		Application:  p.App(), Incident: p.Incident, Recovering: p.Recovering, Relapsed: p.HasRelapsed(),
		Callers: p.Callers.Wire(),
	}
	if s := p.Silence; s != nil {
		out.Silence = &opsv1.ProblemSilence{ID: s.ID, Until: s.Until.UnixMilli(), Ended: s.Ended, By: s.By, Reason: s.Reason.EN, ChineseReason: s.Reason.ZH}
	}
	if p.Service != nil {
		out.Service = new(wireService(serviceKey(p.Service)))
	}
	if p.Config != nil {
		out.Config = new(wireVersion(p.Config))
	}
	return out
}

func wireVersion(c *problem.Config) opsv1.ProblemConfig {
	return opsv1.ProblemConfig{
		ConfigKey: opsv1.ConfigKey{Namespace: c.Namespace, Group: c.Group, DataID: c.DataID}, Version: c.Version, Gray: c.Gray, RollbackTo: c.RollbackTo,
	}
}
