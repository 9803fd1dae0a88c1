package inspect

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// For returns an inspector whose lists and hints have only what a user may read. rights returns
// the user's current rights. Whoever asks about one service must check the permission for it.
//
// Other members get the rights with each question, so that their pages and counts fit. Their
// answers are filtered again, because this member is responsible for what the user sees.
func (in *Inspector) For(rights func() *auth.Rights) *Inspector {
	limited := *in
	limited.rights = rights
	return &limited
}

// withFixedRights returns an inspector that ignores later changes of the user's rights.
func (in *Inspector) withFixedRights() *Inspector {
	if in.rights == nil {
		return in
	}
	rights := in.rights()
	return in.For(func() *auth.Rights { return rights })
}

// Within returns an inspector whose clients, calls and overview tell only of one namespace, if it is not
// empty.
func (in *Inspector) Within(namespace string) *Inspector {
	limited := *in
	limited.within = namespace
	return &limited
}

// reader is the user on whose behalf a member asks another.
type reader struct {
	Grants []auth.Grant `json:"grants"`
	Within string       `json:"within,omitempty"`
}

// reader returns nil if answers need not be limited.
func (in *Inspector) reader() *reader {
	switch {
	case !in.isAdmin():
		return &reader{Grants: in.rights().Grants(), Within: in.within}
	case in.within != "":
		return &reader{Grants: []auth.Grant{{Resource: "*", Action: "r"}}, Within: in.within}
	}
	return nil
}

// forReader returns the inspector for a question of another member. r may be nil.
func (in *Inspector) forReader(r *reader) (*Inspector, error) {
	if r == nil {
		return in, nil
	}
	rights, err := auth.NewRights(r.Grants)
	return in.For(func() *auth.Rights { return rights }).Within(r.Within), err
}

func (in *Inspector) isAdmin() bool {
	return in.rights == nil || in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindAdmin})
}

// visibility reports whether an answer may tell of a service. An empty field of the key stands
// for all values.
type visibility func(registry.ServiceKey) bool

// visibility returns the current visibility of services.
func (in *Inspector) visibility() visibility {
	rights := auth.Unrestricted("").Rights()
	if in.rights != nil {
		rights = in.rights()
	}
	return func(key registry.ServiceKey) bool {
		return (in.within == "" || key.Namespace == in.within) &&
			rights.Allow(auth.Read, auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name})
	}
}

func (v visibility) all() bool { return v(registry.ServiceKey{}) }

func (v visibility) hides(s opsv1.Service) bool {
	return !v(registry.ServiceKey{Namespace: s.Namespace, Group: s.Group, Name: s.Service})
}

// selector is [searchFor] among the visible services.
func (in *Inspector) selector(search string) func(registry.ServiceKey) bool {
	found := searchFor(search)
	visible := in.visibility()
	return func(key registry.ServiceKey) bool { return found(key) && visible(key) }
}

// entryFilter returns a function that reports whether an entry of a history is visible, or nil if
// all are. Entries outside of namespaces, such as refused logins, are for administrators.
func (in *Inspector) entryFilter() func(registry.EventKind, registry.ServiceKey) bool {
	if in.isAdmin() {
		return nil
	}
	visible := in.visibility()
	return func(kind registry.EventKind, key registry.ServiceKey) bool {
		if history.IsAccess(kind) {
			return false
		}
		if history.IsAboutConfig(kind) {
			return in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace, Group: key.Group, Name: key.Name})
		}
		// The resolution of a version has only a namespace, and its detail names the configuration.
		if kind == history.ProblemResolved && key.Name == "" {
			return in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace})
		}
		// A refusal may name any service or configuration of its namespace.
		if kind == history.AccessRefused && !in.rights().Allow(auth.Read, auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace}) {
			return false
		}
		return kind == history.Lost || key.Namespace != "" && visible(key)
	}
}

// visibleEntries removes the entries of a history that are not visible.
func visibleEntries[E any](in *Inspector, entries []E, of func(*E) (kind string, s opsv1.Service)) []E {
	visible := in.entryFilter()
	if visible == nil {
		return entries
	}
	return slices.DeleteFunc(entries, func(e E) bool {
		kind, s := of(&e)
		return !visible(registry.EventKind(kind), registry.ServiceKey{Namespace: s.Namespace, Group: s.Group, Name: s.Service})
	})
}

func (in *Inspector) visibleEvents(events []opsv1.Event) []opsv1.Event {
	return visibleEntries(in, events, func(e *opsv1.Event) (string, opsv1.Service) {
		if c := e.Config; c != nil {
			return e.Kind, opsv1.Service{Namespace: c.Namespace, Group: c.Group, Service: c.DataID}
		}
		return e.Kind, e.Service
	})
}

// hideDetails removes the instances, subscriptions and namespaces of a client that are not visible.
func (v visibility) hideDetails(c *opsv1.Client) {
	if v.all() {
		return
	}
	registered := len(c.Instances)
	subscribed := len(c.Subscriptions)
	c.Instances = slices.DeleteFunc(c.Instances, func(i opsv1.ClientInstance) bool { return v.hides(i.Service) })
	c.Subscriptions = slices.DeleteFunc(c.Subscriptions, func(s opsv1.ClientSubscription) bool { return v.hides(s.Service) })
	c.Registered -= registered - len(c.Instances)
	c.Subscribed -= subscribed - len(c.Subscriptions)
	c.Namespaces = slices.DeleteFunc(c.Namespaces, func(namespace string) bool {
		return !v(registry.ServiceKey{Namespace: namespace}) &&
			!slices.ContainsFunc(c.Instances, func(i opsv1.ClientInstance) bool { return i.Namespace == namespace }) &&
			!slices.ContainsFunc(c.Subscriptions, func(s opsv1.ClientSubscription) bool { return s.Namespace == namespace })
	})
	named := registry.NamespaceID(c.Namespace) // when it connected
	if !v(registry.ServiceKey{Namespace: named}) && !slices.Contains(c.Namespaces, named) {
		c.Namespace = ""
	}
}

// showsClient reports whether a client, after [visibility.hideDetails], has anything visible.
func (v visibility) showsClient(c *opsv1.Client) bool {
	return v.all() || len(c.Namespaces) > 0 || c.Namespace != "" && v(registry.ServiceKey{Namespace: registry.NamespaceID(c.Namespace)})
}

// hiddenCaller is the name of an application that provides no visible service.
const hiddenCaller = "(another application)"

// visibleCalls returns the calls of visible services. Their callers provide only visible services,
// and are not named after others.
func (v visibility) visibleCalls(calls []naming.Call) []naming.Call {
	if v.all() {
		return calls
	}
	var visible []naming.Call
	callers := map[*naming.Application]*naming.Application{}
	for _, c := range calls {
		if !v(c.Service) {
			continue
		}
		if callers[c.Caller] == nil {
			callers[c.Caller] = v.visibleCaller(c.Caller)
		}
		c.Caller = callers[c.Caller]
		visible = append(visible, c)
	}
	return visible
}

func (v visibility) visibleCaller(whole *naming.Application) *naming.Application {
	caller := *whole
	caller.Services = slices.DeleteFunc(slices.Clone(caller.Services), func(s registry.ServiceKey) bool { return !v(s) })
	switch {
	case len(caller.Services) == len(whole.Services):
	case len(caller.Services) == 0:
		caller.Name = hiddenCaller
	case slices.ContainsFunc(whole.Services, func(s registry.ServiceKey) bool { return s.Name == caller.Name }):
		caller.Name = caller.Services[0].Name
	}
	return &caller
}

// partialOverview is the overview for a user who may not read all services. It has the totals of
// the visible ones, and no clients and minutes, which are counted only for the whole server.
func (in *Inspector) partialOverview(ctx context.Context, visible visibility) opsv1.Overview {
	out := opsv1.Overview{Time: in.cfg.Naming.Now().Wall, Members: in.members(), Clients: []opsv1.ClientCount{}, Minutes: []opsv1.Minute{}}
	var list []opsv1.ServiceSummary
	for _, namespace := range in.namespacesOf("") {
		keys, _ := in.cfg.Naming.Services(namespace, "", 0, -1)
		before := len(list)
		list = append(list, in.summaries(slices.DeleteFunc(slices.Clone(keys), func(key registry.ServiceKey) bool { return !visible(key) }))...)
		out.Namespaces += btoi(len(list) > before)
	}
	out.Unanswered = in.addSubscribers(ctx, list)
	for _, s := range list {
		out.Services++
		out.Instances += int64(s.Instances)
		out.Healthy += int64(s.Healthy)
		out.Subscribers += int64(s.Subscribers)
	}
	return out
}
