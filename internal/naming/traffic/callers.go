package traffic

import (
	"context"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// A caller stops calling a drained instance in two steps. Its SDK gets the new list, and acknowledges it. Then
// the framework above the SDK replaces the list in its own cache, which the server cannot see.

const (
	// acknowledgementLimit is the longest wait for acknowledgements. SDKs that get no pushes poll every 10 s,
	// so they have the new list by then.
	acknowledgementLimit = 10 * time.Second
	// acknowledgementPoll is the pause between two counts of acknowledgements.
	acknowledgementPoll = 200 * time.Millisecond
	// shortCacheTime covers Dubbo, which delays a new list by up to 5 s, and calls in progress.
	shortCacheTime = 10 * time.Second
	// longCacheTime covers the cache of Spring Cloud LoadBalancer (35 s by default) or Ribbon (30 s), gateways that poll
	// without a subscription (APISIX: 30 s), and calls in progress.
	longCacheTime = 40 * time.Second
	// hookLimit is the shortest time limit of deployed preStop hooks. A drain with a shorter limit gets the short wait,
	// because after the long one it could expire before the process has stopped.
	hookLimit = 2 * time.Minute

	// callAcknowledgements is the path of the call that asks another member for its acknowledgements.
	callAcknowledgements = "acknowledgements"
)

// Callers says how far the callers of drained instances are.
type Callers struct {
	// Subscribers counts the subscriptions to the services, and Pending those that have not acknowledged the drain.
	Subscribers int `json:"subscribers"`
	Pending     int `json:"pending"`
	// MayBeSpring is true if a caller may be an application of Spring Cloud.
	MayBeSpring bool `json:"mayBeSpring"`
	// Refusals has the first proxies that still call a drained instance.
	Refusals []ProxyRefusal `json:"refusals,omitempty"`
	// Proxies has the subscriptions of `rollcall render`.
	Proxies []proxySubscription `json:"proxies,omitempty"`
	// Unanswered has the addresses of the members whose subscribers are unknown.
	Unanswered []string `json:"-"`
	// CacheTime is how long callers may use a list after they have acknowledged a newer one. Remaining is what is left of it.
	CacheTime time.Duration `json:"-"`
	Remaining time.Duration `json:"-"`
	// IsShortened is true if the time limit of the drain leaves no time for callers that poll.
	IsShortened bool `json:"-"`
}

// chooseCacheTime sets CacheTime and IsShortened for a drain with a time limit, which is 0 for none.
func (c *Callers) chooseCacheTime(isOnlyDubbo bool, limit time.Duration) {
	switch {
	case c.MayBeSpring:
		c.CacheTime = longCacheTime
	case isOnlyDubbo:
		c.CacheTime = shortCacheTime
	case limit > 0 && limit < hookLimit:
		c.CacheTime = shortCacheTime
		c.IsShortened = true
	default:
		c.CacheTime = longCacheTime
	}
}

// drainedService is a service in which instances were drained.
type drainedService struct {
	Key registry.ServiceKey `json:"key"`
	// Since is the time of the latest of these drains. Lists from Revision on contain it.
	Since    int64 `json:"since"`
	Revision int64 `json:"revision"`
	IsDubbo  bool  `json:"isDubbo,omitempty"`
	// Instances has the drained instances.
	Instances []registry.InstanceKey `json:"instances,omitempty"`
}

// AwaitCallers waits until the subscribers on all members have acknowledged the drains of a plan that was carried
// out, for at most [acknowledgementLimit]. The limit and Remaining count from the latest drain, so a repeated call
// waits only for the rest. It fails only if ctx ends.
func (c *Controller) AwaitCallers(ctx context.Context, plan *Plan) (Callers, error) {
	var services []drainedService
	var latest int64
	isSpring := false
	isOnlyDubbo := true
	ahead := c.core.Now().Ahead
	index := map[registry.ServiceKey]int{}
	for _, t := range plan.Targets() {
		since, ok := c.drainedSince(t.Service, t.Instance)
		// An instance that this plan has drained may be under a mark that is older.
		if !ok || !t.Instance.Drained {
			since = plan.at
		}
		if _, known := index[t.Service]; !known {
			index[t.Service] = len(services)
			services = append(services, drainedService{Key: t.Service, IsDubbo: t.isDubbo()})
		}
		service := &services[index[t.Service]]
		service.Since = max(service.Since, since)
		service.Revision = service.Since + ahead
		service.Instances = append(service.Instances, t.Instance.Key())
		latest = max(latest, since)
		isSpring = isSpring || isOfSpringCloud(t.Instance)
		isOnlyDubbo = isOnlyDubbo && !t.Instance.AnyEntry(func(entry *registry.Instance) bool { return !application.IsDubbo(t.Service, entry) })
	}
	age := time.Duration(max(plan.at-latest, 0)) * time.Millisecond
	deadline := time.Now().Add(acknowledgementLimit - min(age, time.Hour))
	for {
		callers := c.countCallers(ctx, services)
		callers.MayBeSpring = callers.MayBeSpring || isSpring
		left := time.Until(deadline)
		if callers.Pending == 0 && len(callers.Unanswered) == 0 || left <= 0 {
			callers.Refusals = c.awaitSilent(ctx, services, callers.Refusals)
			callers.chooseCacheTime(isOnlyDubbo, plan.order.For)
			callers.Remaining = max(callers.CacheTime+min(time.Until(deadline), 0), 0)
			return callers, ctx.Err()
		}
		if !sleep.For(ctx, min(acknowledgementPoll, left)) {
			return callers, ctx.Err()
		}
	}
}

// CheckWait returns an error if the time limit of a plan does not outlast a wait for its callers. The instances
// would get calls again before the wait reports that they get none.
func (p *Plan) CheckWait(wait time.Duration) error {
	if p.order.For == 0 || p.order.For > wait {
		return nil
	}
	return command.Refusal(command.InvalidArgument, "", "", phrase.New("limit-within-wait",
		"for: the drain would expire after %{limit}v, but waiting for the callers takes %{wait}v; give a longer time limit",
		"摘流将在 {limit} 后结束，但等待需要 {wait}；请设置更长的时限。", p.order.For, wait.Round(time.Second)))
}

// CountUndrained counts the instances of a drain that was carried out which are registered and no longer drained.
func (c *Controller) CountUndrained(ctx context.Context, plan *Plan) (count int, err error) {
	if err := c.core.Sync(ctx); err != nil {
		return 0, err
	}
	for _, t := range plan.Targets() {
		now := c.instance(t.Service, t.Instance.Key())
		if now != nil && !now.Drained {
			count++
		}
	}
	return count, nil
}

// isOfSpringCloud reports whether Spring Cloud Alibaba has registered an instance.
func isOfSpringCloud(i *registry.Instance) bool {
	return i.AnyEntry(func(entry *registry.Instance) bool {
		source, _ := entry.Metadata.Get("preserved.register.source")
		return source == "SPRING_CLOUD"
	})
}

// countCallers counts the subscribers of services on all members.
func (c *Controller) countCallers(ctx context.Context, services []drainedService) Callers {
	total := c.countOwnCallers(services)
	answers, unanswered := askOthers[Callers](ctx, c.others, callAcknowledgements, services)
	total.Unanswered = unanswered
	for _, theirs := range answers {
		total.Subscribers += theirs.Subscribers
		total.Pending += theirs.Pending
		total.Refusals = append(total.Refusals, theirs.Refusals...)
		total.Proxies = append(total.Proxies, theirs.Proxies...)
		total.MayBeSpring = total.MayBeSpring || theirs.MayBeSpring
	}
	return total
}

// countOwnCallers counts the subscribers of services on this server.
func (c *Controller) countOwnCallers(services []drainedService) (callers Callers) {
	for _, service := range services {
		view := c.store.View(service.Key)
		isApplied := view != nil && view.Revision >= service.Revision
		for _, s := range c.store.Audience(service.Key) {
			callers.Subscribers++
			// Spring Cloud does not name itself, and it also calls services in other languages. The callers
			// behind the mirror are unknown.
			mayBeJava := strings.HasPrefix(s.Agent, "Nacos-Java-Client") || s.App == problem.MirrorApp
			callers.MayBeSpring = callers.MayBeSpring || mayBeJava && !service.IsDubbo
			// The first list of a later subscriber lacked the instance. The file of a proxy is older than its subscription.
			file, isProxy := strings.CutPrefix(s.App, problem.RenderAppPrefix)
			isLater := isApplied && s.Since.Wall > service.Since && !isProxy
			receipt := s.Receipt()
			if receipt.Revision < service.Revision && !isLater {
				callers.Pending++
			}
			if isProxy {
				callers.addProxy(&service, s, file, isApplied)
			}
		}
	}
	return callers
}

// drainedSince returns when an instance was taken out of traffic, and false if it was not.
func (c *Controller) drainedSince(key registry.ServiceKey, i *registry.Instance) (since int64, ok bool) {
	o, _ := c.store.Override(key, i.Key())
	mark := c.store.MarkOf(key, i)
	switch {
	case o.Drain != nil && mark != nil:
		return min(o.Drain.Since, mark.Since), true
	case o.Drain != nil:
		return o.Drain.Since, true
	case mark != nil:
		return mark.Since, true
	default:
		return 0, false
	}
}
