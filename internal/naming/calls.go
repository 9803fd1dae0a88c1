package naming

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// Application is a group of clients that provide the same services, or that provide none and
// have the same name.
type Application struct {
	// Name is what [application.OfClient] says; otherwise that of its first service, or its address.
	Name     string
	Services []registry.ServiceKey // that it provides, sorted
}

// ID returns a text that identifies the application: what it provides or, if that is nothing,
// its name.
func (a *Application) ID() string {
	if len(a.Services) == 0 {
		return a.Name
	}
	var all strings.Builder
	for _, s := range a.Services {
		all.WriteString(s.String() + "\n") // no name has a line break
	}
	return all.String()
}

// Call says that an application subscribes to a service, and therefore probably calls it.
type Call struct {
	Caller  *Application
	Service registry.ServiceKey
	Clients int // of the application that subscribe
}

// Calls returns which applications subscribe to which services, in no order. It scans all
// instances and subscribers, for one caller at a time, as [Roster.List] does.
func (r *Roster) Calls(ctx context.Context) ([]Call, error) {
	if err := r.begin(ctx); err != nil {
		return nil, err
	}
	defer r.end()
	subscribers := slices.DeleteFunc(r.core.store.FindSubscribers(everywhere), func(sub *registry.Subscriber) bool { return sub.App == problem.MirrorApp })
	p := providers{clients: map[clientKey]*provider{}, hosts: map[string][]*provider{}}
	for _, sub := range subscribers {
		key := subscriberKey(sub)
		if _, ok := p.clients[key]; !ok {
			p.clients[key] = nil
			p.hosts[r.host(key, sub).ip] = nil
		}
	}
	if len(subscribers) > 0 {
		r.core.store.EachOwnership(p.add)
	}
	return r.count(&p, subscribers), nil
}

// provider is what one client registered.
type provider struct {
	usesDubbo    bool
	services     []registry.ServiceKey
	applications []string // one for each service
}

// providers finds what subscribers provide. The keys of its maps are the subscribers and their
// hosts; they are set before [providers.add] is called.
type providers struct {
	clients map[clientKey]*provider
	hosts   map[string][]*provider // by the IP of their instances
}

func (p *providers) add(h registry.Ownership) {
	key, ok := ownerKey(&h)
	if !ok {
		return
	}
	host := registry.CanonicalIP(h.Instance.IP)
	c, subscribes := p.clients[key]
	if _, there := p.hosts[host]; !subscribes && !there {
		return
	}
	if c == nil {
		c = &provider{}
		p.clients[key] = c
		p.hosts[host] = append(p.hosts[host], c)
	}
	if !slices.Contains(c.services, h.Service) {
		c.services = append(c.services, h.Service)
		c.usesDubbo = c.usesDubbo || application.IsDubbo(h.Service, h.Instance)
		c.applications = append(c.applications, application.OfInstance(h.Service, h.Instance).Name)
	}
}

// of returns what a client provides, or nil. Clients of 1.x register with another port than
// they subscribe with. A client without an application name is therefore taken for the only
// provider at its IP, if there is exactly one.
func (p *providers) of(key clientKey, h host) *provider {
	if c := p.clients[key]; c != nil || h.application != "" {
		return c
	}
	if there := p.hosts[h.ip]; len(there) == 1 {
		return there[0]
	}
	return nil
}

// count counts the clients for each application and service.
func (r *Roster) count(p *providers, subscribers []*registry.Subscriber) []Call {
	type edge struct {
		caller  string
		service registry.ServiceKey
	}
	edges := map[edge]int{}
	applications := map[string]*Application{}
	known := map[clientKey]string{} // the identity of each client's application
	for _, sub := range subscribers {
		key := subscriberKey(sub)
		id, ok := known[key]
		if !ok {
			var a *Application
			a, id = r.application(p, key, sub)
			known[key] = id
			if applications[id] == nil {
				applications[id] = a
			}
		}
		edges[edge{id, sub.Service}]++
	}
	calls := make([]Call, 0, len(edges))
	for e, clients := range edges {
		calls = append(calls, Call{applications[e.caller], e.service, clients})
	}
	return calls
}

// host is where a client runs: its IP in canonical form, and the name that it gives itself,
// if any.
type host struct{ ip, application string }

func (r *Roster) host(key clientKey, sub *registry.Subscriber) host {
	h := host{ip: sub.Addr.Addr().String()}
	if key.connection != "" {
		if c, ok := r.connected.Connection(key.connection); ok {
			h.ip = cmp.Or(c.IP, h.ip)
			if application.IsName(c.App) {
				h.application = c.App
			}
		}
	}
	h.ip = registry.CanonicalIP(h.ip)
	return h
}

// application returns the application of a subscriber, and a text that identifies it.
func (r *Roster) application(p *providers, key clientKey, sub *registry.Subscriber) (a *Application, id string) {
	h := r.host(key, sub)
	provided := p.of(key, h)
	isMereNeighbor := provided != nil && !provided.usesDubbo && p.clients[key] == nil
	if provided == nil || isMereNeighbor && application.IsDubboService(sub.Service, r.core.store.View(sub.Service)) {
		a = &Application{Name: cmp.Or(h.application, h.ip)}
		return a, a.ID()
	}
	a = &Application{Services: slices.Clone(provided.services)}
	a.Name, _ = application.OfClient(application.Client{Registered: provided.applications, Named: h.application})
	slices.SortFunc(a.Services, func(a, b registry.ServiceKey) int { return strings.Compare(a.String(), b.String()) })
	if a.Name == "" {
		a.Name = a.Services[0].Name
	}
	return a, a.ID()
}
