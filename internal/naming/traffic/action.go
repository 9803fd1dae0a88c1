package traffic

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Action takes instances out of traffic, or gives it back to them.
type Action string

// The actions. Undrain and Enable undo only what operators have set.
const (
	Drain Action = "drain"
	// Maintain adds a [registry.Mark].
	Maintain Action = "maintain"
	Undrain  Action = "undrain"
	Disable  Action = "disable"
	Enable   Action = "enable"
)

// IsValid reports whether a is one of the actions.
func (a Action) IsValid() bool { return a.TakesOut() || a == Undrain || a == Enable }

// TakesOut reports whether the action takes instances out of traffic.
func (a Action) TakesOut() bool { return a == Drain || a == Maintain || a == Disable }

// addressOp ends the [command.Cause.Op] of the actions on an address.
const addressOp = " address"

// AddressOp returns the [command.Cause.Op] of the changes that the action makes at an address.
func (a Action) AddressOp() string { return string(a) + addressOp }

// IsAddressOp reports whether a [command.Cause.Op] is that of an action on an address.
func IsAddressOp(op string) bool {
	action, ok := strings.CutSuffix(op, addressOp)
	return ok && Action(action).IsValid()
}

// maxReason limits the reason of a mark, in characters.
const maxReason = 500

// Order is an action with its options.
type Order struct {
	Action Action
	// For is the time limit of Drain and Maintain; 0 for none.
	For time.Duration
	// Reason is stored with the mark of Maintain.
	Reason string
	// Restart is the ID of a restart, or empty. With an ID, Drain begins the drain of that restart, and Undrain ends only
	// that drain; see [registry.Drain].
	Restart string
}

// DrainLimit returns the time limit of a drain. It is 0 for a drain without one, for the drain of a restart, which
// needs the permission to end it, and for the other actions.
func (o *Order) DrainLimit() time.Duration {
	if o.Action != Drain || o.Restart != "" {
		return 0
	}
	return o.For
}

func (o *Order) beginsRestart() bool { return o.Restart != "" && o.Action == Drain }

func (o *Order) check() error {
	var why phrase.Phrase
	switch {
	case o.For != 0 && o.Action != Drain && o.Action != Maintain:
		why = phrase.New("limit-unused", "for: this parameter applies only to drains and maintenance", "只有摘流和维护才有时限。")
	case o.For != 0 && o.For < time.Second:
		why = phrase.New("limit-short", "for: %{value}v is below the minimum of 1s", "时限 {value} 小于 1s。", o.For)
	case o.Reason != "" && o.Action != Maintain:
		why = phrase.New("reason-unused", "reason: this parameter applies only to maintenance", "只有维护才有原因。")
	case o.Restart != "" && o.Action != Drain && o.Action != Undrain:
		why = phrase.Plain("restart: this parameter applies only to drain and undrain")
	case o.Restart != "" && !isRestartID(o.Restart):
		why = phrase.Plain("restart: write a random ID of 16 to 64 ASCII characters")
	case utf8.RuneCountInString(o.Reason) > maxReason || !utf8.ValidString(o.Reason):
		why = phrase.New("reason-invalid", "reason: write at most %{limit}d characters in UTF-8", "原因最多 {limit} 个字符，且须为 UTF-8。", maxReason)
	default:
		return nil
	}
	return command.Refusal(command.InvalidArgument, "", "", why)
}

// Plan says what an [Order] changes. [Controller.Carry] carries it out.
type Plan struct {
	// Steps are the instances that change, ordered by service.
	Steps []Step
	// Unchanged are the instances that need no change. Forbidden counts the instances that the user
	// may not change.
	Unchanged []Target
	Forbidden int
	// Mark is the mark that is added, or nil. Ends are the marks that end.
	Mark *registry.Mark
	Ends []*registry.Mark
	// Impacts is set if the plan adds the mark of a network.
	Impacts []Impact
	// OtherPorts may belong to the process that is taken out of traffic, but the plan leaves them alone.
	OtherPorts []int32
	// Elsewhere are the available instances at the address that stay in traffic, because they are in other namespaces.
	// The user may not be allowed to read them.
	Elsewhere []Target
	// IsVacant is true if the plan begins a restart at an address that has no instance in any namespace.
	IsVacant bool
	// OthersDrained is the largest number of other drained instances in a service that loses its last available one.
	OthersDrained int

	order   Order
	address Address
	restart registry.Restart
	at      int64 // the time of the command
	command registry.ChangeInstances
}

// Step is an instance that changes.
type Step struct {
	Target
	// IsLast is true if the plan leaves the service without an available instance.
	IsLast bool
	// LastOf is set if the service keeps an available instance, but none in this subset.
	LastOf Subset

	awaited *registry.Instance // with IsLast, another instance that would serve if its client returned
}

// IsEmpty reports whether the plan has found nothing that the user may change.
func (p *Plan) IsEmpty() bool {
	return len(p.Steps)+len(p.Unchanged)+len(p.Ends) == 0 && p.Mark == nil
}

// Targets returns the instances that the user may change, whether they need a change or not.
func (p *Plan) Targets() []Target {
	targets := slices.Clone(p.Unchanged)
	for _, step := range p.Steps {
		targets = append(targets, step.Target)
	}
	return targets
}

// services returns the services in which instances change.
func (p *Plan) services() (keys []registry.ServiceKey) {
	for _, step := range p.Steps {
		keys = append(keys, step.Service)
	}
	return slices.Compact(keys)
}

// Permit reports whether a user may change the instances of a service. An empty field of the key stands for all
// values.
type Permit func(registry.ServiceKey) bool

// MarkForbiddenError refuses maintenance to a user who may not change all the services that the mark would cover.
type MarkForbiddenError struct{}

// Error returns the text for users.
func (e *MarkForbiddenError) Error() string { return e.Phrase().Text }

// Phrase returns the text with its code.
func (e *MarkForbiddenError) Phrase() phrase.Phrase {
	return phrase.New("mark-forbidden", "maintenance requires write permission for all services, because any service may register at the address. "+
		"Specify a namespace in which you may write all services, or ask an administrator",
		"维护会覆盖在该地址注册的所有实例，因此需要对所有服务的写权限；请指定一个您拥有该权限的命名空间。")
}

// PlanAddress plans an order for all instances of a network, a machine or a process.
func (c *Controller) PlanAddress(ctx context.Context, order Order, a Address, mayChange Permit) (*Plan, error) {
	if a.Network.IsValid() {
		return c.planNetwork(ctx, order, a, mayChange)
	}
	if order.beginsRestart() {
		return c.planRestart(ctx, order, a, mayChange)
	}
	return c.planAddress(ctx, order, a, mayChange)
}

func (c *Controller) planAddress(ctx context.Context, order Order, a Address, mayChange Permit) (*Plan, error) {
	if order.Action == Maintain && !mayChange(registry.ServiceKey{Namespace: a.Namespace}) {
		return nil, &MarkForbiddenError{}
	}
	plan, err := c.newPlan(ctx, order)
	if err != nil {
		return nil, err
	}
	plan.address = a
	plan.command.SkipMissing = true
	if order.Restart != "" {
		plan.restart = registry.Restart{ID: order.Restart, Address: a.markKey().Address()}
	}
	if order.Restart != "" && order.Action == Undrain {
		c.addEndOfRestart(plan, a, mayChange)
		return plan, nil
	}
	machine := c.core.OwnershipsAround(a.IP)
	targets := instancesAt(machine, a)
	plan.IsVacant = order.beginsRestart() && isVacant(machine, a)
	if order.Action.TakesOut() {
		if err := checkOneProcess(machine, a, mayChange); err != nil {
			return nil, err
		}
		plan.Elsewhere = availableElsewhere(machine, a)
		plan.OtherPorts = unpairedPorts(machine, a, targets, mayChange)
	}
	if order.Action == Maintain {
		if err := c.checkMarkAddress(a, targets); err != nil {
			return nil, err
		}
		plan.Mark = &registry.Mark{MarkKey: a.markKey(), Ports: portsOf(a, targets), Reason: order.Reason, Since: plan.at, Until: limitAfter(plan.at, order.For)}
	}
	if order.Action == Undrain {
		plan.Ends = slices.DeleteFunc(c.marksOf(a), func(m *registry.Mark) bool { return !mayChange(registry.ServiceKey{Namespace: m.Namespace}) })
	}
	targets = append(targets, c.departedAt(a, order.Action)...)
	found := len(targets)
	targets = slices.DeleteFunc(targets, func(t Target) bool { return !mayChange(t.Service) })
	plan.Forbidden = found - len(targets)
	return plan, c.addTargets(plan, targets)
}

// checkMarkAddress refuses a mark that would be stored without effect because of a slip: a host name or a namespace
// that nothing uses. targets are the instances at the address.
func (c *Controller) checkMarkAddress(a Address, targets []Target) error {
	if len(targets) > 0 {
		return nil
	}
	if _, err := netip.ParseAddr(registry.CanonicalIP(a.IP)); err != nil {
		return command.Refusal(command.InvalidArgument, "address", "",
			phrase.New("mark-no-ip",
				"address: %{address}.64q is not an IP address, and no instance is registered with that name; write one IP, IP:PORT or network, such as 10.8.0.0/24",
				"{address} 不是 IP 地址，也没有实例用这个名称注册。请写一个 IP、IP:PORT 或网段，例如 10.8.0.0/24。", a.IP))
	}
	return c.checkMarkNamespace(a)
}

// checkMarkNamespace refuses a mark in a namespace that nothing uses.
func (c *Controller) checkMarkNamespace(a Address) error {
	_, exists := c.store.NamespaceByID(a.Namespace)
	if a.Namespace == "" || a.Namespace == registry.DefaultNamespace || exists || slices.Contains(c.store.ServiceNamespaces(), a.Namespace) {
		return nil
	}
	return command.Refusal(command.NamespaceNotFound, "namespace", "", phrase.New("mark-no-namespace", "there is no namespace %{namespace}.64q",
		"命名空间 {namespace} 不存在。", a.Namespace))
}

// PlanInstances plans an order other than Maintain for instances of one service. An action that takes instances out of
// traffic requires that all are registered. An instance without a cluster is found as in [naming.Core.ChangeInstances].
func (c *Controller) PlanInstances(ctx context.Context, order Order, key registry.ServiceKey, instances []registry.InstanceKey) (*Plan, error) {
	plan, err := c.newPlan(ctx, order)
	if err != nil {
		return nil, err
	}
	found, err := c.core.FindInstances(key, instances, !order.Action.TakesOut())
	if err != nil {
		return nil, err
	}
	targets := make([]Target, len(found))
	for n, i := range found {
		targets[n] = Target{Service: key, Instance: i}
	}
	return plan, c.addTargets(plan, targets)
}

// newPlan checks an order, and waits until this member has all acknowledged changes.
func (c *Controller) newPlan(ctx context.Context, order Order) (*Plan, error) {
	if err := order.check(); err != nil {
		return nil, err
	}
	if err := c.core.Sync(ctx); err != nil {
		return nil, err
	}
	now, err := c.core.WallTime(ctx)
	return &Plan{order: order, at: now}, err
}

// addTargets adds the changes of instances to a plan.
func (c *Controller) addTargets(plan *Plan, targets []Target) error {
	for _, t := range targets {
		change, err := c.core.PrepareChange(t.Service, t.Instance.Key(), plan.changeOf(t, c.store.Registered(t.Service, t.Instance.Key())))
		if err != nil {
			return err
		}
		// In a cluster, a repeated drain renews its time. Otherwise an earlier deregistration that is late would end it.
		if !change.IsZero() || plan.order.Action == Drain && c.others != nil {
			plan.command.Changes = append(plan.command.Changes, change)
		}
		plan.add(t, !change.IsZero() || plan.marksChange(t))
	}
	if plan.order.Action.TakesOut() {
		c.markLastInstances(plan)
	}
	return nil
}

// add adds an instance as a step, or as unchanged.
func (p *Plan) add(t Target, changes bool) {
	if changes {
		p.Steps = append(p.Steps, Step{Target: t})
	} else {
		p.Unchanged = append(p.Unchanged, t)
	}
}

// changeOf returns the change of the override of an instance. registered is the instance without its override,
// or nil if it is gone.
func (p *Plan) changeOf(t Target, registered *registry.Instance) *naming.Change {
	switch action := p.order.Action; {
	case action == Drain:
		return &naming.Change{Drain: p.drain()}
	case action == Undrain:
		return &naming.Change{Undrain: true}
	case action == Disable && t.Instance.Enabled:
		return &naming.Change{Enabled: new(false)}
	case action == Enable && !t.Instance.Enabled && (registered == nil || registered.Enabled):
		return &naming.Change{Enabled: new(true)}
	default:
		return &naming.Change{}
	}
}

// drain returns the drain that the plan begins.
func (p *Plan) drain() *registry.Drain {
	return &registry.Drain{Since: p.at, Until: limitAfter(p.at, p.order.For), Restart: p.restart}
}

// marksChange reports whether the mark that the plan adds drains an instance, or one that it ends has covered it.
func (p *Plan) marksChange(t Target) bool {
	return p.Mark != nil && !t.Instance.Drained || slices.ContainsFunc(p.Ends, func(m *registry.Mark) bool { return m.Covers(t.Service, t.Instance) })
}

// Carry carries out a plan, as one entry of the log. It refuses with [*confirm.Objections] unless those of the plan are accepted,
// and those that other changes cause meanwhile.
func (c *Controller) Carry(ctx context.Context, cause command.Cause, plan *Plan, accepted confirm.Accepted) error {
	if err := confirm.Check(plan.Objections(), accepted); err != nil {
		return err
	}
	if network := plan.address.Network; network.IsValid() {
		cause.Detail = network.String() // for the history of each instance
	}
	cmd := plan.command
	cmd.Meta = registry.Meta{At: c.core.Now(), Cause: cause}
	if plan.Mark != nil {
		mark := *plan.Mark
		mark.Author = cause.Actor
		cmd.SetMark = &mark
	}
	for _, m := range plan.Ends {
		cmd.EndMarks = append(cmd.EndMarks, m.MarkKey)
	}
	if err := c.core.Commit(ctx, &cmd, plan.guarded(accepted)...); err != nil {
		if last, ok := errors.AsType[*naming.LastInstancesError](err); ok {
			return &confirm.Objections{List: lastInstances(last.Services)}
		}
		return err
	}
	if plan.order.beginsRestart() {
		c.rememberRestart(plan.order.Restart, registry.AuthorOf(cause), plan.address, plan.Targets())
	}
	return c.checkTakenOut(plan)
}

// checkTakenOut returns an error if an instance is still available after a plan has taken it out of traffic. The
// log skips an instance whose registration only this member has so far.
func (c *Controller) checkTakenOut(plan *Plan) error {
	if !plan.order.Action.TakesOut() {
		return nil
	}
	for _, step := range plan.Steps {
		if now := c.instance(step.Service, step.Instance.Key()); now != nil && now.IsAvailable() {
			return command.Refusal(command.Unavailable, "", "", phrase.New("still-available",
				"%{ip}s, port %{port}d, is still available in %{service}s, because the instance was registered or changed during this request; try again",
				"{ip} 的端口 {port} 在 {service} 中仍然可用，因为该实例在此请求期间被重新注册或修改；请重试。", now.IP, now.Port, step.Service.Grouped()))
		}
	}
	return nil
}

// limitAfter returns the time limit of a drain or mark that lasts for d; 0 if d is 0.
func limitAfter(since int64, d time.Duration) int64 {
	if d == 0 {
		return 0
	}
	return since + d.Milliseconds()
}
