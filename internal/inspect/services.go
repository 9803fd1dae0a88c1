package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/base/paging"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem/detect"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// Orders of a list of services.
const (
	ByName        = "name"
	ByInstances   = "instances"
	ByProblems    = "problems" // instances that get no traffic: unhealthy, disabled or of weight 0
	BySubscribers = "subscribers"
	ByChange      = "changed"
)

// ServiceQuery selects and orders services. The zero value of a field selects all.
type ServiceQuery struct {
	Namespace, Group string
	// Search is a part of the name or the group, in any case.
	Search string
	// Problems leaves out services that have no open problem and whose instances all get traffic.
	Problems bool
	// Order is one of the orders, [ByName] if empty. All but that begin with the greatest.
	Order string
	// Reverse reverses the order.
	Reverse       bool
	Offset, Limit int
}

// Services returns a page of services. A query by name without a search costs as much as its
// page; others look at every service. In a cluster, the numbers of subscribers are those of
// all members.
func (in *Inspector) Services(ctx context.Context, q *ServiceQuery) opsv1.Services {
	byName := q.Order == "" || q.Order == ByName
	problems := in.problems()
	vanished := slices.DeleteFunc(in.vanishedServices(), func(key registry.ServiceKey) bool {
		return q.Namespace != "" && key.Namespace != q.Namespace || q.Group != "" && key.Group != q.Group
	})
	if len(vanished) == 0 && q.Search == "" && !q.Problems && byName && !q.Reverse && in.visibility()(registry.ServiceKey{Namespace: q.Namespace, Group: q.Group}) {
		keys, total := in.servicesByName(q)
		return in.servicePage(ctx, in.summaries(keys), total)
	}
	var found []registry.ServiceKey
	selected := in.selector(q.Search)
	lost := in.missingByService()
	for _, namespace := range in.namespacesOf(q.Namespace) {
		keys, _ := in.cfg.Naming.Services(namespace, q.Group, 0, -1)
		for _, key := range keys {
			if selected(key) && (!q.Problems || problems.OfService(key) != nil || lost[key] > 0 || in.hasUnavailable(key)) {
				found = append(found, key)
			}
		}
	}
	if len(vanished) > 0 {
		found = append(found, slices.DeleteFunc(vanished, func(key registry.ServiceKey) bool { return !selected(key) })...)
		slices.SortFunc(found, compareKeys)
		found = slices.Compact(found)
	}
	if q.Reverse {
		slices.Reverse(found)
	}
	if byName {
		return in.servicePage(ctx, in.summaries(paging.Slice(found, q.Offset, q.Limit)), len(found))
	}
	list := in.summaries(found)
	var missing []opsv1.Unanswered
	if q.Order == BySubscribers {
		missing = in.addSubscribers(ctx, list)
	}
	slices.SortStableFunc(list, func(a, b opsv1.ServiceSummary) int {
		if q.Reverse {
			a, b = b, a
		}
		return cmp.Compare(rank(&b, q.Order), rank(&a, q.Order))
	})
	if q.Order == BySubscribers {
		return opsv1.Services{Services: paging.Slice(list, q.Offset, q.Limit), Total: len(list), Unanswered: missing}
	}
	return in.servicePage(ctx, paging.Slice(list, q.Offset, q.Limit), len(list))
}

// servicePage returns a page of services after adding the subscribers of other members.
func (in *Inspector) servicePage(ctx context.Context, list []opsv1.ServiceSummary, total int) opsv1.Services {
	missing := in.addSubscribers(ctx, list)
	return opsv1.Services{Services: list, Total: total, Unanswered: missing}
}

// rank returns the number by which a service is ordered.
func rank(s *opsv1.ServiceSummary, order string) int64 {
	switch order {
	case ByInstances:
		return int64(s.Instances)
	case ByProblems:
		// Failures come before what operators did.
		return troubleOf(s)<<60 | int64(s.Instances-s.Healthy+s.Missing)<<30 | int64(s.Problems)
	case BySubscribers:
		return int64(s.Subscribers)
	case ByChange:
		return s.Changed
	default:
		return 0 // they are sorted by name already
	}
}

// troubleOf is highest for a service without a usable instance, then for one that fails otherwise, and then for one whose problem is calm.
func troubleOf(s *opsv1.ServiceSummary) int64 {
	isCalm := s.Recovering && !s.Relapsed
	isFailing := s.OpenProblem != "" && !isCalm
	isDown := s.Instances > 0 && s.Problems == s.Instances || isFailing && s.OpenProblem == opsv1.KindServiceDown
	return int64(btoi(isDown)<<2 | btoi(isFailing)<<1 | btoi(isCalm))
}

// summaries leaves out services that were removed meanwhile.
func (in *Inspector) summaries(keys []registry.ServiceKey) []opsv1.ServiceSummary {
	list := make([]opsv1.ServiceSummary, 0, len(keys))
	problems := in.problems()
	missing := in.missingByService()
	for _, key := range keys {
		if view := in.listedService(key, problems); view != nil {
			list = append(list, in.summary(key, view, problems, missing[key]))
		}
	}
	return list
}

func (in *Inspector) missingByService() map[registry.ServiceKey]int {
	if in.cfg.Monitor == nil {
		return nil
	}
	return in.cfg.Monitor.MissingByService()
}

func (in *Inspector) summary(key registry.ServiceKey, view *registry.View, problems *detect.List, missing int) opsv1.ServiceSummary {
	s := opsv1.ServiceSummary{
		Service: wireService(key), Missing: missing, Instances: len(view.Instances), Healthy: countHealthy(view.Instances),
		Subscribers: in.cfg.Naming.CountSubscribers(key), Threshold: view.Info.ProtectThreshold, Held: in.cfg.Naming.IsExpiryHeld(key), Changed: view.Changed,
	}
	if p := problems.OfService(key); p != nil {
		s.OpenProblem = p.Kind
		s.Recovering = p.Recovering
		s.Relapsed = p.HasRelapsed()
	}
	for _, i := range view.Instances {
		if !i.Enabled {
			s.Disabled++
		}
		if i.Weight == 0 {
			s.Drained++
		}
		if isUnavailable(i) {
			s.Problems++
		}
	}
	return s
}

// isUnavailable reports whether an instance gets no traffic.
func isUnavailable(i *registry.Instance) bool { return !i.IsAvailable() }

func countHealthy(instances []*registry.Instance) int {
	n := 0
	for _, i := range instances {
		if i.Healthy {
			n++
		}
	}
	return n
}

// InstanceQuery selects instances of a service. The zero value of a field selects all.
type InstanceQuery struct {
	Cluster string
	// Search is a part of the address, the cluster, or a key or value of the metadata, in
	// any case.
	Search string
	// Problems leaves out instances that get traffic.
	Problems bool
	// Order is [ByAddress], which is the default, [ByProblems] or [ByWeight].
	Order         string
	Reverse       bool
	Offset, Limit int
}

// matches reports whether q selects an instance. Its Search is in lower case.
func (q *InstanceQuery) matches(i *registry.Instance) bool {
	if q.Cluster != "" && i.Cluster != q.Cluster || q.Problems && !isUnavailable(i) {
		return false
	}
	if q.Search == "" || strings.Contains(strings.ToLower(hostPort(i.IP, i.Port)), q.Search) || strings.Contains(strings.ToLower(i.Cluster), q.Search) {
		return true
	}
	for entry := range i.Entries() {
		for key, value := range entry.Metadata.All() {
			if strings.Contains(strings.ToLower(key+"="+value), q.Search) {
				return true
			}
		}
	}
	return false
}

// Instances returns a page of the instances of a service. ok is false when there is no
// such service.
func (in *Inspector) Instances(ctx context.Context, key registry.ServiceKey, q InstanceQuery) (out opsv1.Instances, ok bool) {
	problems := in.problems()
	view := in.listedService(key, problems)
	if view == nil {
		return opsv1.Instances{}, false
	}
	out = opsv1.Instances{
		Service: wireService(key), Instances: []opsv1.InstanceState{}, Clusters: []string{},
		Summary: in.summary(key, view, problems, in.missingByService()[key]), Problem: in.ProblemOf(key),
	}
	out.ExpiryHeld = out.Summary.Held
	out.Protected = out.Summary.Healthy < out.Summary.Instances &&
		registry.Select(view, registry.Query{Policy: in.cfg.Naming.Generation().Policy(), PerAddress: true}).Protected
	for _, c := range view.Clusters {
		out.Clusters = append(out.Clusters, c.Name)
	}
	names := in.agents()
	q.Search = strings.ToLower(q.Search)
	statuses := in.cfg.Naming.InstanceStatuses(key, in.cfg.Naming.Now())
	sortInstances(statuses, q.Order, q.Reverse)
	for _, st := range statuses {
		out.Awaited += btoi(st.Wait != nil && st.Instance.IsAvailable())
		if !q.matches(st.Instance) {
			continue
		}
		if out.Total >= q.Offset && len(out.Instances) < q.Limit {
			state := in.wireStatus(key, &st)
			names.fill(&state)
			out.Instances = append(out.Instances, state)
		}
		out.Total++
	}
	out.Unanswered = in.addHeartbeats(ctx, key, out.Instances)
	return out, true
}

// InstanceStates returns the named instances that exist.
func (in *Inspector) InstanceStates(key registry.ServiceKey, targets []registry.InstanceKey) []opsv1.InstanceState {
	wanted := make(map[registry.InstanceKey]bool, len(targets))
	for _, target := range targets {
		wanted[target] = true
	}
	names := in.agents()
	list := make([]opsv1.InstanceState, 0, len(targets))
	for _, st := range in.cfg.Naming.InstanceStatuses(key, in.cfg.Naming.Now()) {
		if wanted[st.Instance.Key()] {
			state := in.wireStatus(key, &st)
			names.fill(&state)
			list = append(list, state)
		}
	}
	return list
}

// Subscribers returns a page of the subscribers of a service, with how far each is with
// its latest state. A service that does not exist can have subscribers, too.
func (in *Inspector) Subscribers(ctx context.Context, key registry.ServiceKey, offset, limit int) (opsv1.Subscribers, error) {
	out := opsv1.Subscribers{Service: wireService(key)}
	var latest *history.Record
	if view := in.cfg.Naming.Service(key); view != nil {
		out.Revision = view.Revision
		latest = &history.Record{Event: registry.Event{Revision: view.Revision, At: command.Instant{Wall: view.Changed}}}
	}
	list, err := in.subscribers(ctx, key, latest)
	if err != nil {
		return out, err
	}
	list = slices.DeleteFunc(list, func(s opsv1.Subscriber) bool { return s.Gone })
	out.Total = len(list)
	if in.cfg.Others != nil {
		list, out.Total, out.Unanswered = in.subscribersInCluster(ctx, key, list, offset+limit)
	}
	lateFirst(list)
	out.Subscribers = paging.Slice(list, offset, limit)
	return out, nil
}
