package traffic

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// A silent subscriber may have the new list anyway, so it only causes a warning. A `rollcall render` that refuses a list
// says which instances its program still calls. If one of them is drained, the drain has certainly not worked. Nor has it if
// the command has not answered, because it answers after each reload. A command that has gone is only named, so that a dead proxy
// stops no deployment.

const (
	// maxRefusals limits the refusals that one member reports, and the unwatched files of a drain.
	maxRefusals = 100
	// reloadGrace is how long a proxy may still answer after the wait of a drain. It pauses between reloads, and may have just reconnected.
	reloadGrace = 6 * time.Second
)

// ProxyRefusal is a `rollcall render` whose program still calls a drained instance.
type ProxyRefusal struct {
	Address  string               `json:"address"`
	File     string               `json:"file"`
	Service  registry.ServiceKey  `json:"service"`
	Instance registry.InstanceKey `json:"instance"`
	// IsSilent is true if the command has neither acknowledged nor refused the drain.
	IsSilent bool `json:"isSilent,omitempty"`
}

// proxySubscription is a subscription of a `rollcall render` over gRPC.
type proxySubscription struct {
	Service registry.ServiceKey `json:"service"`
	File    string              `json:"file"`
	Peer    string              `json:"peer"`
}

// addProxy adds the subscription of a proxy, and its refusals. isApplied is true if this member has the drain.
func (c *Callers) addProxy(service *drainedService, s *registry.Subscriber, file string, isApplied bool) {
	if s.Protocol != registry.ProtocolGRPC {
		return
	}
	peer := s.Addr.Addr().Unmap().String()
	c.Proxies = append(c.Proxies, proxySubscription{Service: service.Key, File: file, Peer: peer})
	receipt := s.Receipt()
	before := len(c.Refusals)
	if r := receipt.Refusal; r != nil {
		c.addRefusal(service, file, r)
		if r.Revision >= service.Revision || len(c.Refusals) > before {
			return
		}
	}
	for _, key := range service.Instances {
		if isApplied && receipt.Revision < service.Revision && len(c.Refusals) < maxRefusals {
			c.Refusals = append(c.Refusals, ProxyRefusal{Address: peer, File: file, Service: service.Key, Instance: key, IsSilent: true})
		}
	}
}

// addRefusal adds the refusal of a proxy for each drained instance that it keeps in use.
func (c *Callers) addRefusal(service *drainedService, file string, r *registry.RefusedList) {
	for _, key := range service.Instances {
		isKey := func(addr string) bool {
			host, hasPort := strings.CutSuffix(addr, ":"+strconv.Itoa(int(key.Port)))
			return hasPort && registry.CanonicalIP(host) == registry.CanonicalIP(key.IP)
		}
		if len(c.Refusals) < maxRefusals && (r.StaleAddrs == nil || slices.ContainsFunc(r.StaleAddrs, isKey)) {
			c.Refusals = append(c.Refusals, ProxyRefusal{Address: r.Address, File: file, Service: service.Key, Instance: key})
		}
	}
}

// drainedServices groups instances by their services.
func (c *Controller) drainedServices(drained []Target) (services []drainedService) {
	ahead := c.core.Now().Ahead
	index := map[registry.ServiceKey]int{}
	for _, t := range drained {
		if _, known := index[t.Service]; !known {
			index[t.Service] = len(services)
			services = append(services, drainedService{Key: t.Service})
		}
		service := &services[index[t.Service]]
		service.Instances = append(service.Instances, t.Instance.Key())
		if since, ok := c.drainedSince(t.Service, t.Instance); ok {
			service.Revision = max(service.Revision, since+ahead)
		}
	}
	return services
}

// FindRefusals asks all members for the proxies that still call drained instances.
func (c *Controller) FindRefusals(ctx context.Context, drained []Target) []ProxyRefusal {
	services := c.drainedServices(drained)
	if len(services) == 0 {
		return nil
	}
	return c.awaitSilent(ctx, services, c.countCallers(ctx, services).Refusals)
}

// awaitSilent returns the refusals that remain when the silent proxies among them have had their grace.
func (c *Controller) awaitSilent(ctx context.Context, services []drainedService, refusals []ProxyRefusal) []ProxyRefusal {
	isSilent := func(r ProxyRefusal) bool { return r.IsSilent }
	for deadline := time.Now().Add(reloadGrace); slices.ContainsFunc(refusals, isSilent) && time.Now().Before(deadline) && sleep.For(ctx, acknowledgementPoll); {
		refusals = c.countCallers(ctx, services).Refusals
	}
	return refusals
}

// FindUnwatched returns the files that nothing keeps current, with the first of some instances that each may still have. filesOf
// returns the files of a service.
func (c *Controller) FindUnwatched(ctx context.Context, drained []Target, filesOf func(problem.Service) []problem.File) (found []ProxyRefusal) {
	files := map[registry.ServiceKey][]problem.File{}
	services := slices.DeleteFunc(c.drainedServices(drained), func(s drainedService) bool {
		files[s.Key] = filesOf(problem.Service(s.Key))
		return len(files[s.Key]) == 0
	})
	if len(services) == 0 {
		return nil
	}
	callers := c.countCallers(ctx, services)
	for _, service := range services {
		for _, f := range files[service.Key] {
			isNamed := slices.ContainsFunc(found, func(r ProxyRefusal) bool { return r.File == f.Path && r.Address == f.Address })
			if !isNamed && len(found) < maxRefusals && (f.IsAbandoned || callers.lacks(service.Key, f, files[service.Key])) {
				found = append(found, ProxyRefusal{Address: f.Address, File: f.Path, Service: service.Key, Instance: service.Instances[0]})
			}
		}
	}
	return found
}

// lacks reports whether the command of one of the files of a service has no subscription, although the server does not take it for
// lost yet. Behind a load balancer, the addresses of subscriptions say nothing, but their number does.
func (c *Callers) lacks(service registry.ServiceKey, f problem.File, all []problem.File) bool {
	if f.Polls || len(c.Unanswered) > 0 {
		return false
	}
	missing := 0
	for _, other := range all {
		if other.Path == f.Path && !other.Polls && !other.IsAbandoned {
			missing++
		}
	}
	for _, s := range c.Proxies {
		if s.Service != service || s.File != f.Path {
			continue
		}
		if s.Peer == f.Address {
			return false
		}
		missing--
	}
	return missing > 0
}

// ProxyObjections returns the objections to taking a drain for complete.
func ProxyObjections(refusals []ProxyRefusal) (found []confirm.Objection) {
	for i := range refusals {
		r := &refusals[i]
		why := phrase.New("proxy-refused",
			"`rollcall render` has refused the new list for %{file}.256q at %{address}.100s, so that proxy still calls port %{port}d of %{ip}.100s. Its log says why",
			"{address} 上的 rollcall render 拒绝了 {file} 的新列表，该代理仍会调用 {ip} 的 {port} 端口，原因见其日志。",
			r.File, r.Address, r.Instance.Port, r.Instance.IP)
		if r.IsSilent {
			why = phrase.New("proxy-silent",
				"`rollcall render` has not confirmed the new list for %{file}.256q at %{address}.100s, so that proxy may still call port %{port}d of %{ip}.100s. "+
					"Its check or its reload is slow or failing; see its log",
				"{address} 上的 rollcall render 尚未确认 {file} 的新列表，该代理可能仍会调用 {ip} 的 {port} 端口。它的检查或重新加载很慢或正在失败，请查看其日志。",
				r.File, r.Address, r.Instance.Port, r.Instance.IP)
		}
		found = append(found, confirm.Objection{Kind: confirm.StaleProxy, Subject: r.Address + ":" + r.File, Why: why})
	}
	return found
}

// IsDrain reports whether a plan drains instances, so that proxies must follow it.
func (p *Plan) IsDrain() bool { return p.order.Action == Drain || p.order.Action == Maintain }
