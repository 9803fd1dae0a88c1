package ops

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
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
// (all by default), dryRun, ifPlan, accept, refuseAtOnce, restart, and those of [readOrder] and [readWait].
func (a *API) changeAddress(x *httpd.Exchange) (any, error) {
	p := x.Params()
	order, orderErr := readOrder(p, traffic.Action(x.PathValue("action")))
	address, addressErr := readAddress(p)
	wait, waitErr := readWait(p, order.Action)
	dryRun, dryRunErr := opswire.Boolean(p, "dryRun")
	accepted, acceptErr := opswire.Accept(p, opswire.Accepts("confirm", confirm.LastInstance, confirm.StaleProxy, confirm.VacantAddress))
	atOnce, atOnceErr := opswire.Boolean(p, "refuseAtOnce")
	ifPlan, ifPlanErr := opswire.IfPlan(p)
	if err := cmp.Or(orderErr, addressErr, waitErr, dryRunErr, acceptErr, atOnceErr, ifPlanErr); err != nil {
		return nil, err
	}
	order.Restart = restartID(p)
	wait.accepted = accepted
	plan, err := planAfterWaits(x, !dryRun && !atOnce, accepted, func() (*traffic.Plan, error) { return a.planAddress(x, order, address, dryRun, accepted) })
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
	answer.Awaited = wireInterrupted(rights, plan.Awaited(accepted))
	if dryRun {
		a.addPreview(x, plan, order.Action, &answer)
	} else if err := a.carry(x, order.Action.AddressOp(), plan, wait, &answer); err != nil {
		return nil, err
	}
	remaining := slices.DeleteFunc(traffic.MarksAt(a.cfg.Naming.Marks(), address), func(m *registry.Mark) bool { return slices.Contains(plan.Ends, m) })
	answer.Maintenance = visibleMarks(rights, remaining)
	return answer, nil
}

// addPreview completes the answer to a dry run.
func (a *API) addPreview(x *httpd.Exchange, plan *traffic.Plan, action traffic.Action, answer *opsv1.AddressChange) {
	answer.DryRun = true
	if action == traffic.Drain || action == traffic.Maintain {
		refusals := a.cfg.Traffic.FindRefusals(x.Context(), plan.Unchanged)
		answer.Refusals = wireRefusals(refusals)
		answer.Unwatched = a.findUnwatched(x, plan)
		answer.Objections = append(answer.Objections, opswire.Objections(traffic.ProxyObjections(refusals))...)
	}
}

// carry carries out a plan, waits, and completes the answer.
func (a *API) carry(x *httpd.Exchange, op string, plan *traffic.Plan, w wait, answer *opsv1.AddressChange) (err error) {
	if err := a.cfg.Traffic.Carry(x.Context(), cause(x, op), plan, w.accepted); err != nil {
		return err
	}
	answer.Callers, err = a.awaitCallers(x, plan, w)
	if err == nil && plan.IsDrain() {
		answer.Unwatched = a.findUnwatched(x, plan)
	}
	return err
}

// planAddress plans an order within the caller's permissions. It refuses an order that finds nothing, except an accepted
// restart of a process that is not registered.
func (a *API) planAddress(x *httpd.Exchange, order traffic.Order, address traffic.Address, dryRun bool, accepted confirm.Accepted) (*traffic.Plan, error) {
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
	if plan.IsVacant && mayRestartAt(x, address) {
		if err := confirm.Check(plan.Objections(), accepted); err != nil {
			refusal := opswire.RefusalOf(err)
			refusal.Status = 404 // as for any other order that finds nothing
			return nil, refusal
		}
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

// drainInstances answers POST /rollcall/v1/instances/drain and /instances/undrain. Parameters: service, group,
// namespace; instance, once for each, see [instances]; dryRun, accept; and those of [readOrder] and [readWait].
func (a *API) drainInstances(x *httpd.Exchange, action traffic.Action) (any, error) {
	p := x.Params()
	key, named, targetsErr := readTargets(p)
	order, orderErr := readOrder(p, action)
	wait, waitErr := readWait(p, action)
	dryRun, dryRunErr := opswire.Boolean(p, "dryRun")
	accepted, acceptErr := opswire.Accept(p, opswire.Accepts("confirm", confirm.StaleProxy))
	if err := cmp.Or(targetsErr, orderErr, waitErr, dryRunErr, acceptErr); err != nil {
		return nil, err
	}
	wait.accepted = accepted
	plan, err := a.cfg.Traffic.PlanInstances(x.Context(), order, key, named)
	if err != nil {
		return nil, err
	}
	answer := opsv1.InstancesDrained{AddressChange: wirePlan(plan)}
	if dryRun {
		a.addPreview(x, plan, action, &answer.AddressChange)
	} else if err := a.carry(x, string(action), plan, wait, &answer.AddressChange); err != nil {
		return nil, err
	}
	targets := plan.Targets()
	keys := make([]registry.InstanceKey, len(targets))
	for n, t := range targets {
		keys[n] = t.Instance.Key()
	}
	answer.States = a.changedStates(x, key, keys)
	if action == traffic.Drain && len(targets) == 1 {
		answer.Siblings = a.cfg.Traffic.CountAvailableSiblings(targets[0])
	}
	return answer, nil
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

func wirePlan(plan *traffic.Plan) opsv1.AddressChange {
	out := opsv1.AddressChange{Instances: []opsv1.AddressInstance{}, Unchanged: len(plan.Unchanged), Forbidden: plan.Forbidden, OtherPorts: plan.OtherPorts}
	out.OthersDrained = plan.OthersDrained
	out.Objections = opswire.Objections(plan.Objections())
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
