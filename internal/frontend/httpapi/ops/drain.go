package ops

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming/application"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/naming/traffic"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// drainRoutes returns the routes that take instances out of traffic.
func (a *API) drainRoutes() []httpd.Route {
	instances := func(action traffic.Action) httpd.Route {
		handler := func(x *httpd.Exchange) (any, error) { return a.drainInstances(x, action) }
		return on(serviceTarget, httpd.Change("POST", base+"/instances/"+string(action), httpd.Naming, opswire.Serve(a.log, handler)))
	}
	return []httpd.Route{
		httpd.Change("POST", base+"/address/{action}", httpd.LoggedIn, opswire.Serve(a.log, a.changeAddress)),
		instances(traffic.Drain),
		instances(traffic.Undrain),
		listOf(namespaceTarget, "/maintenance", a.reply(a.maintenance)),
		httpd.Get(base+"/restart", httpd.LoggedIn, opswire.Serve(a.log, a.restart)),
		httpd.Change("POST", base+"/restart/keep-alive", httpd.LoggedIn, opswire.Serve(a.log, a.keepRestartAlive)),
	}
}

// changeAddress answers POST /rollcall/v1/address/{action}. Parameters: address (IP, IP:PORT or a network), namespace
// (all by default), dryRun, ifPlan, confirm, refuseAtOnce, restart, and those of [readOrder] and [readWait].
func (a *API) changeAddress(x *httpd.Exchange) (any, error) {
	p := x.Params()
	order, orderErr := readOrder(p, traffic.Action(x.PathValue("action")))
	address, addressErr := readAddress(p)
	wait, waitErr := readWait(p, order.Action)
	dryRun, dryRunErr := opswire.Boolean(p, "dryRun")
	confirmed, confirmErr := opswire.Boolean(p, "confirm")
	atOnce, atOnceErr := opswire.Boolean(p, "refuseAtOnce")
	ifPlan, ifPlanErr := opswire.IfPlan(p)
	if err := cmp.Or(orderErr, addressErr, waitErr, dryRunErr, confirmErr, atOnceErr, ifPlanErr); err != nil {
		return nil, err
	}
	order.Restart = restartID(p)
	wait.isConfirmed = confirmed
	mayWait := !dryRun && !confirmed && !atOnce
	plan, err := planAfterWaits(x, mayWait, func() (*traffic.Plan, error) { return a.planAddress(x, order, address, dryRun, confirmed) })
	if err != nil {
		return nil, err
	}
	if err := confirm.CheckPlan(ifPlan, plan.Digest()); err != nil {
		return nil, err
	}
	rights := x.Caller().Rights()
	answer := wirePlan(plan)
	if dryRun {
		answer.Plan = plan.Digest()
	}
	answer.Elsewhere = len(plan.Elsewhere)
	for _, t := range plan.Elsewhere {
		if rights.Allow(auth.Read, auth.Resource{Namespace: t.Service.Namespace, Group: t.Service.Group, Name: t.Service.Name}) {
			answer.ElsewhereInstances = append(answer.ElsewhereInstances, inspect.WireAddress(t.Service, t.Instance.Key()))
		}
	}
	answer.Awaited = wireInterrupted(rights, plan.Awaited)
	answer.DryRun = dryRun
	if !dryRun {
		if err := a.cfg.Traffic.Carry(x.Context(), cause(x, order.Action.AddressOp()), plan, confirmed); err != nil {
			return nil, err
		}
		if answer.Callers, err = a.awaitCallers(x, plan, wait); err != nil {
			return nil, err
		}
	} else if order.Action == traffic.Drain || order.Action == traffic.Maintain {
		answer.Refusals = wireRefusals(a.cfg.Traffic.FindRefusals(x.Context(), plan.Unchanged))
	}
	remaining := slices.DeleteFunc(traffic.MarksAt(a.cfg.Naming.Marks(), address), func(m *registry.Mark) bool { return slices.Contains(plan.Ends, m) })
	answer.Maintenance = visibleMarks(rights, remaining)
	return answer, nil
}

// planAddress plans an order within the caller's permissions. It refuses an order that finds nothing, except a confirmed
// restart of a process that is not registered.
func (a *API) planAddress(x *httpd.Exchange, order traffic.Order, address traffic.Address, dryRun, confirmed bool) (*traffic.Plan, error) {
	noteRefusal := func(why error) {
		if order.Action == traffic.Drain && !dryRun {
			x.Caller().NoteRefusedDrain(x.Client(), why)
		}
	}
	mayChange, err := permitOf(x.Caller().Rights(), order)
	if err != nil {
		if address.Network.IsValid() {
			err = &traffic.MarkForbiddenError{} // no time limit would help
		}
		noteRefusal(err)
		return nil, err
	}
	plan, err := a.cfg.Traffic.PlanAddress(x.Context(), order, address, mayChange)
	if err != nil || !plan.IsEmpty() {
		return plan, err
	}
	if plan.IsVacant && confirmed && mayRestartAt(x, address) {
		return plan, nil
	}
	mayEnd := func(m *registry.Mark) bool { return mayChange(registry.ServiceKey{Namespace: m.Namespace}) }
	if order.Action == traffic.Undrain && (order.Restart != "" || slices.ContainsFunc(traffic.MarksAt(a.cfg.Naming.Marks(), address), mayEnd)) {
		plan.Forbidden = 0
		return plan, nil // the drain of the restart has ended by itself, or the answer names the marks that stay
	}
	if address.Network.IsValid() {
		return nil, opswire.NewRefusal(404, phrase.New("network-not-marked", "%{network}s is not in maintenance; `rollcall maintenance -n '*'` lists all namespaces",
			"{network} 没有处于维护中；`rollcall maintenance -n '*'` 会列出所有命名空间的维护。", address.Network.String()))
	}
	// The answer is the same if the user may change none, so that it tells nothing about the others.
	refusal := opswire.NewRefusal(404,
		phrase.New("nothing-at-address", "no instance is registered at %{address}.200s, or you have no write permission for its service",
			"{address} 上没有您有权修改的实例。", x.Params().Optional("address", "")))
	if plan.Forbidden+len(plan.Elsewhere) > 0 {
		noteRefusal(refusal)
	}
	return nil, refusal
}

// mayRestartAt reports whether the caller may change a service that could register at an address.
func mayRestartAt(x *httpd.Exchange, address traffic.Address) bool {
	return x.Caller().Rights().AllowSome(auth.Write, auth.Resource{Namespace: address.Namespace})
}

// restart answers GET /rollcall/v1/restart. Parameters: address, namespace, restart, ended.
func (a *API) restart(x *httpd.Exchange) (any, error) {
	address, addressErr := readAddress(x.Params())
	mayChange, permitErr := permitOf(x.Caller().Rights(), traffic.Order{Action: traffic.Undrain})
	if err := cmp.Or(addressErr, permitErr); err != nil {
		return nil, err
	}
	text := x.Params().Optional("ended", "0s")
	sinceEnd, err := time.ParseDuration(text)
	if err != nil || sinceEnd < 0 {
		return nil, invalid("ended: %.64q is not a duration such as 3s", text)
	}
	state, err := a.cfg.Traffic.RestartState(x.Context(), restartID(x.Params()), address, mayChange, sinceEnd, a.cfg.Probe)
	if err != nil {
		return nil, err
	}
	answer := opsv1.Restart{Instances: []opsv1.RestartInstance{}, LastOf: []opsv1.Service{}}
	if !mayRestartAt(x, address) {
		return answer, nil
	}
	answer.Drained = state.Drained
	answer.OtherRestart = state.HasOtherRestart
	answer.Vacant = state.IsVacant
	answer.Stopped = state.HasStopped
	answer.Interrupted = wireInterrupted(x.Caller().Rights(), state.Interrupted)
	for _, key := range state.LastOf {
		answer.LastOf = append(answer.LastOf, opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name})
	}
	for _, signs := range state.Instances {
		i := opsv1.RestartInstance{
			ClientInstance: inspect.WireAddress(signs.Service, signs.Instance.Key()),
			Responded:      signs.Responded, Unprobed: signs.Unprobed, Drained: signs.Instance.Drained, Available: signs.Instance.IsAvailable(),
		}
		for _, id := range signs.Connections {
			i.Connections = append(i.Connections, string(id))
		}
		answer.Instances = append(answer.Instances, i)
	}
	return answer, nil
}

// keepRestartAlive answers POST /rollcall/v1/restart/keep-alive. Parameters: restart, last, address, namespace. Only the address
// needs a permission, because only the program that runs a restart knows its ID.
func (a *API) keepRestartAlive(x *httpd.Exchange) (any, error) {
	isLast, err := opswire.Boolean(x.Params(), "last")
	if err != nil {
		return nil, err
	}
	id := restartID(x.Params())
	if id == "" {
		return nil, invalid("restart: this parameter is required; send the same restart ID as in the drain request")
	}
	keepAlive := traffic.KeepAlive{ID: id, IsLast: isLast}
	mayChange, permitErr := permitOf(x.Caller().Rights(), traffic.Order{Action: traffic.Undrain})
	if x.Params().Optional("address", "") != "" {
		address, addressErr := readAddress(x.Params())
		if err := cmp.Or(addressErr, permitErr); err != nil {
			return nil, err
		}
		if mayRestartAt(x, address) {
			keepAlive.Address = address
		}
	}
	a.cfg.Traffic.KeepRestartAlive(cause(x, "restart"), keepAlive, mayChange)
	return struct{}{}, nil
}

func restartID(p *httpd.Params) string { return p.Optional("restart", "") }

// drainInstances answers POST /rollcall/v1/instances/drain and /instances/undrain. Parameters: service, group,
// namespace; instance, once for each, see [instances]; confirm; and those of [readOrder] and [readWait].
func (a *API) drainInstances(x *httpd.Exchange, action traffic.Action) (any, error) {
	p := x.Params()
	key, named, targetsErr := readTargets(p)
	order, orderErr := readOrder(p, action)
	wait, waitErr := readWait(p, action)
	confirmed, confirmErr := opswire.Boolean(p, "confirm")
	if err := cmp.Or(targetsErr, orderErr, waitErr, confirmErr); err != nil {
		return nil, err
	}
	wait.isConfirmed = confirmed
	plan, err := a.cfg.Traffic.PlanInstances(x.Context(), order, key, named)
	if err != nil {
		return nil, err
	}
	if err := a.cfg.Traffic.Carry(x.Context(), cause(x, string(action)), plan, true); err != nil {
		return nil, err
	}
	answer := opsv1.InstancesDrained{AddressChange: wirePlan(plan)}
	targets := plan.Targets()
	keys := make([]registry.InstanceKey, len(targets))
	for n, t := range targets {
		keys[n] = t.Instance.Key()
	}
	answer.States = a.changedStates(x, key, keys)
	if action == traffic.Drain && len(targets) == 1 {
		answer.Siblings = a.cfg.Traffic.CountAvailableSiblings(targets[0])
	}
	answer.Callers, err = a.awaitCallers(x, plan, wait)
	return answer, err
}

// maintenance answers GET /rollcall/v1/maintenance. Parameter: namespace (* for all).
func (a *API) maintenance(x *httpd.Exchange) (any, error) {
	namespace := listedNamespace(x.Params())
	marks := slices.DeleteFunc(a.cfg.Naming.Marks(), func(m *registry.Mark) bool {
		return namespace != "" && m.Namespace != "" && m.Namespace != namespace
	})
	list := a.cfg.Inspector.For(x.Caller().Rights).OutOfTraffic(namespace)
	list.Maintenance = visibleMarks(x.Caller().Rights(), marks)
	list.Leaderless = a.isLeaderless()
	return list, nil
}

func (a *API) isLeaderless() bool { return a.cfg.Self != nil && a.cfg.Self.Leaderless() }

// visibleMarks returns the marks of the namespaces in which a user may read or write a service.
func visibleMarks(rights *auth.Rights, marks []*registry.Mark) []opsv1.Maintenance {
	out := []opsv1.Maintenance{}
	for _, m := range marks {
		if rights.AllowSome(auth.Read|auth.Write, auth.Resource{Namespace: m.Namespace}) {
			mark := inspect.WireMark(m)
			mark.Forbidden = !mayEndMark(rights, mark)
			out = append(out, *mark)
		}
	}
	return out
}

// changedStates returns the states of instances for the user who has changed them.
func (a *API) changedStates(x *httpd.Exchange, key registry.ServiceKey, targets []registry.InstanceKey) []opsv1.InstanceState {
	states := a.cfg.Inspector.InstanceStates(key, targets)
	for n := range states {
		if mark := states[n].Maintenance; mark != nil {
			mark.Forbidden = !mayEndMark(x.Caller().Rights(), mark)
		}
	}
	return states
}

func mayEndMark(rights *auth.Rights, mark *opsv1.Maintenance) bool {
	return rights.AllowInstanceChange(auth.Resource{Namespace: mark.Namespace}, 0)
}

// permitOf returns the services for which a user may give an order.
func permitOf(rights *auth.Rights, order traffic.Order) (traffic.Permit, error) {
	if rights.NeedsShortDrain(order.DrainLimit()) {
		return nil, opswire.NewRefusal(403,
			phrase.New("only-short-drain", "your permission allows only a drain with a time limit of at most %{limit}v, such as for=2m",
				"您的权限只允许时限不超过 {limit} 的摘流，例如 for=2m。", auth.MaxDrain))
	}
	return func(key registry.ServiceKey) bool {
		return rights.AllowInstanceChange(auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}, order.DrainLimit())
	}, nil
}

// readOrder reads the parameters for and reason.
func readOrder(p *httpd.Params, action traffic.Action) (traffic.Order, error) {
	order := traffic.Order{Action: action, Reason: strings.TrimSpace(p.Optional("reason", ""))}
	if !action.IsValid() {
		return order, invalid("action: %.64q is unknown; use drain, maintain, undrain, disable or enable", action)
	}
	text := p.Optional("for", "")
	if text == "" {
		return order, nil
	}
	var err error
	order.For, err = textvalue.ParseDuration(text)
	if err != nil || order.For <= 0 {
		return order, opswire.NewRefusal(400, phrase.New("duration-invalid", "for: %{value}.64q is not a duration such as 2h",
			"“{value}”不是时长，请写成 2h 的形式。", text))
	}
	return order, nil
}

// readAddress reads the parameters address and namespace.
func readAddress(p *httpd.Params) (traffic.Address, error) {
	given := strings.TrimSpace(p.Optional("address", ""))
	network, text, err := textvalue.ParseNetwork(given)
	if err != nil {
		return traffic.Address{}, opswire.NewRefusal(400, phrase.Of(fmt.Errorf("address: %.64q %w", given, err)))
	}
	a := traffic.Address{IP: strings.TrimSuffix(strings.TrimPrefix(text, "["), "]"), Network: network, Namespace: selection(p).Namespace}
	a.SpansNamespaces = p.Optional("namespace", "") == "*"
	if _, err := netip.ParseAddr(a.IP); err == nil || network.IsValid() || a.IP != "" && !strings.Contains(text, ":") {
		return a, nil
	}
	host, digits, err := net.SplitHostPort(text)
	port, portErr := strconv.ParseUint(digits, 10, 16)
	if err != nil || portErr != nil || host == "" || port == 0 {
		return a, invalid("address: %.64q is not an address; write 10.0.0.7 for a machine, or 10.0.0.7:8080 for a process", text)
	}
	a.IP = host
	a.Port = int32(port)
	return a, nil
}

// maxWait limits a fixed wait, because the server does not notice when a waiting client leaves.
const maxWait = 10 * time.Minute

// wait says how long the answer to a drain is delayed. The zero value is no delay.
type wait struct {
	forPush, forCaches bool
	fixed              time.Duration
	// isConfirmed lets the wait succeed although a proxy still calls an instance.
	isConfirmed bool
}

// readWait reads the parameter wait: auto, push, or a duration.
func readWait(p *httpd.Params, action traffic.Action) (wait, error) {
	text := p.Optional("wait", "")
	switch {
	case text == "":
		return wait{}, nil
	case action != traffic.Drain && action != traffic.Maintain:
		return wait{}, invalid("wait: this parameter applies only to drains and maintenance")
	case text == "auto" || text == "push":
		return wait{forPush: true, forCaches: text == "auto"}, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 || d > maxWait {
		return wait{}, invalid("wait: %.64q is not auto, push, or a duration from 0s to %v", text, maxWait)
	}
	return wait{fixed: d}, nil
}

// awaitCallers delays the answer to a plan that was carried out. The result is nil unless it has waited for
// acknowledgements. If the server stops meanwhile, the error makes the client repeat its call at another member.
func (a *API) awaitCallers(x *httpd.Exchange, plan *traffic.Plan, w wait) (*opsv1.Callers, error) {
	ctx, cancel := context.WithCancel(x.Context())
	defer cancel()
	stopping := x.Draining()
	go func() {
		select {
		case <-stopping:
			cancel()
		case <-ctx.Done():
		}
	}()
	interrupted := opswire.NewRefusal(503,
		phrase.New("wait-interrupted", "this server is shutting down and cannot finish the wait. The drain stays active; repeat the call",
			"此服务器正在停止，无法完成等待。摘流仍然有效，请重试。"))
	if err := plan.CheckWait(w.fixed); err != nil {
		return nil, err
	}
	if w.fixed > 0 && !sleep.For(ctx, w.fixed) {
		return nil, interrupted
	}
	if w.fixed > 0 {
		return nil, a.checkHeld(x, plan, w)
	}
	if !w.forPush {
		return nil, nil
	}
	began := time.Now()
	callers, err := a.cfg.Traffic.AwaitCallers(ctx, plan)
	if err != nil {
		return nil, interrupted
	}
	if w.forCaches {
		if err := plan.CheckWait(time.Since(began) + callers.Remaining); err != nil {
			return nil, err
		}
		if !sleep.For(ctx, callers.Remaining) {
			return nil, interrupted
		}
		if err := a.checkHeld(x, plan, w); err != nil {
			return nil, err
		}
	} else if err := w.checkRefusals(callers.Refusals); err != nil {
		return nil, err
	}
	out := &opsv1.Callers{
		Subscribers: callers.Subscribers, Pending: callers.Pending, Unanswered: callers.Unanswered,
		Cache: opsv1.CacheDefault, CacheMillis: callers.CacheTime.Milliseconds(), Shortened: callers.IsShortened,
	}
	if callers.MayBeSpring {
		out.Cache = opsv1.CacheSpringCloud
	}
	if !w.forCaches {
		out.RemainingMillis = callers.Remaining.Milliseconds()
	}
	return out, nil
}

// checkRefusals returns an error if a proxy still calls a drained instance, unless the request accepts that.
func (w wait) checkRefusals(refusals []traffic.ProxyRefusal) error {
	if len(refusals) == 0 || w.isConfirmed {
		return nil
	}
	return opswire.NewRefusal(409, traffic.DescribeRefusals(refusals))
}

func wireRefusals(refusals []traffic.ProxyRefusal) (out []opsv1.ProxyRefusal) {
	for _, r := range refusals {
		out = append(out, opsv1.ProxyRefusal{Address: r.Address, File: r.File, Instance: inspect.WireAddress(r.Service, r.Instance)})
	}
	return out
}

// checkHeld refuses to report a drain that has ended during its wait, or that a proxy does not follow.
func (a *API) checkHeld(x *httpd.Exchange, plan *traffic.Plan, w wait) error {
	count, err := a.cfg.Traffic.CountUndrained(x.Context(), plan)
	if err != nil {
		return err
	}
	if count == 0 {
		return w.checkRefusals(a.cfg.Traffic.FindRefusals(x.Context(), plan.Targets()))
	}
	return opswire.NewRefusal(409, phrase.New("drain-ended", "the drain was ended during the wait, so instances (%{count}d) may get calls again",
		"摘流在等待期间已被结束，{count} 个实例可能再次收到调用。", count))
}

func wirePlan(plan *traffic.Plan) opsv1.AddressChange {
	out := opsv1.AddressChange{Instances: []opsv1.AddressInstance{}, Unchanged: len(plan.Unchanged), Forbidden: plan.Forbidden, OtherPorts: plan.OtherPorts}
	out.OthersDrained = plan.OthersDrained
	for _, step := range plan.Steps {
		i := step.Instance
		out.Instances = append(out.Instances, opsv1.AddressInstance{
			ClientInstance: inspect.WireAddress(step.Service, i.Key()),
			Application:    cmp.Or(step.Application, application.OfInstance(step.Service, i).Name), Last: step.IsLast, LastOf: string(step.LastOf), MirroredFrom: i.MirroredFrom(),
		})
	}
	for _, i := range plan.Impacts {
		name := opsv1.ApplicationName{Namespace: i.App.Namespace, Group: i.App.Group, Application: i.App.Name}
		out.Applications = append(out.Applications, opsv1.ApplicationImpact{ApplicationName: name, Leaving: i.Leaving, Staying: i.Staying})
	}
	for _, m := range plan.Ends {
		out.Ended = append(out.Ended, *inspect.WireMark(m))
	}
	return out
}
