package naming

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// AddressAction is what an operator does with all instances of a machine or a process.
type AddressAction string

// The actions. Undrain and Enable undo only what operators have set.
const (
	Drain   AddressAction = "drain"
	Undrain AddressAction = "undrain"
	Disable AddressAction = "disable"
	Enable  AddressAction = "enable"
)

// IsValid reports whether a is one of the actions.
func (a AddressAction) IsValid() bool {
	return a == Drain || a == Undrain || a == Disable || a == Enable
}

// addressOp ends the [command.Cause.Op] of the actions.
const addressOp = " address"

// Op returns the [command.Cause.Op] of the changes that the action makes.
func (a AddressAction) Op() string { return string(a) + addressOp }

// IsAddressOp reports whether a [command.Cause.Op] is that of an action.
func IsAddressOp(op string) bool {
	action, ok := strings.CutSuffix(op, addressOp)
	return ok && AddressAction(action).IsValid()
}

// AddressRequest asks for an action at an address.
type AddressRequest struct {
	Action AddressAction
	IP     string
	// Port is 0 for all ports, and Namespace is empty for all namespaces.
	Port      int32
	Namespace string
	// MayChange reports whether the user may change the instances of a service.
	MayChange func(registry.ServiceKey) bool
}

// AddressPlan lists what an action changes.
type AddressPlan struct {
	// Steps are ordered by service.
	Steps []AddressStep
	// Unchanged counts the instances that need no change. Forbidden counts the instances that the user
	// may not change.
	Unchanged, Forbidden int
}

// AddressStep is the change of one instance.
type AddressStep struct {
	Service  registry.ServiceKey
	Instance *registry.Instance
	// IsLast is true if the plan leaves the service without an available instance.
	IsLast bool

	change Change
}

// EmptiedServices counts the services that the plan leaves without an available instance.
func (p *AddressPlan) EmptiedServices() int {
	emptied := map[registry.ServiceKey]bool{}
	for _, step := range p.Steps {
		if step.IsLast {
			emptied[step.Service] = true
		}
	}
	return len(emptied)
}

// PlanAddress finds the instances at an address. It leaves out Dubbo's consumers and the copies from other sites.
// The caller must have called [Core.Sync].
func (c *Core) PlanAddress(r AddressRequest) AddressPlan {
	ip := registry.CanonicalIP(r.IP)
	isThere := func(i *registry.Instance) bool {
		return cmp.Or(r.Port, i.Port) == i.Port && registry.CanonicalIP(i.IP) == ip
	}
	var found []AddressStep
	var last *registry.Instance // the owners of an instance follow each other
	c.store.EachOwnership(func(o registry.Ownership) {
		isInside := cmp.Or(r.Namespace, o.Service.Namespace) == o.Service.Namespace
		if o.Instance != last && isInside && isThere(o.Instance) && application.Provides(o.Service, o.Instance) {
			found = append(found, AddressStep{Service: o.Service, Instance: o.Instance})
		}
		last = o.Instance
	})
	var plan AddressPlan
	for _, step := range found {
		change, isNeeded := c.changeFor(r.Action, step.Service, step.Instance)
		switch {
		case !r.MayChange(step.Service):
			plan.Forbidden++
		case !isNeeded:
			plan.Unchanged++
		default:
			step.change = change
			step.IsLast = (r.Action == Drain || r.Action == Disable) && step.Instance.IsAvailable() && !c.isServedBesides(step.Service, isThere)
			plan.Steps = append(plan.Steps, step)
		}
	}
	slices.SortFunc(plan.Steps, func(a, b AddressStep) int {
		return cmp.Or(strings.Compare(a.Service.String(), b.Service.String()), cmp.Compare(a.Instance.Port, b.Instance.Port), cmp.Compare(a.Instance.Cluster, b.Instance.Cluster))
	})
	return plan
}

// isServedBesides reports whether a service has an available instance that isThere does not select.
func (c *Core) isServedBesides(key registry.ServiceKey, isThere func(*registry.Instance) bool) bool {
	view := c.store.View(key)
	return view != nil && slices.ContainsFunc(view.Instances, func(i *registry.Instance) bool { return i.IsAvailable() && !isThere(i) })
}

func (c *Core) changeFor(action AddressAction, key registry.ServiceKey, i *registry.Instance) (change Change, isNeeded bool) {
	registered := cmp.Or(c.store.Registered(key, i.Key()), i)
	switch action {
	case Drain:
		return Change{Weight: new(0.0)}, i.Weight > 0
	case Undrain:
		return Change{Weight: new(registered.Weight)}, i.Weight == 0 && registered.Weight > 0
	case Disable:
		return Change{Enabled: new(false)}, i.Enabled
	default:
		return Change{Enabled: new(true)}, !i.Enabled && registered.Enabled
	}
}

// LastInstancesError refuses a plan that leaves services without an available instance, and is not confirmed.
type LastInstancesError struct{ Services int }

// Error returns the text for users.
func (e *LastInstancesError) Error() string { return e.Phrase().Text }

// Phrase returns the text with its code.
func (e *LastInstancesError) Phrase() phrase.Phrase {
	return phrase.New("last-instances", "nothing was changed, because this takes the last available instance from services (%{count}d); confirm that this is intended", e.Services)
}

// ChangeAddress carries out a plan, one service after the other. Unless confirmed is true, it refuses with a
// [*LastInstancesError] if the plan empties a service. After another error, a new plan has the steps that are left.
func (c *Core) ChangeAddress(ctx context.Context, cause command.Cause, plan *AddressPlan, confirmed bool) error {
	emptied := plan.EmptiedServices()
	if emptied > 0 && !confirmed {
		return &LastInstancesError{Services: emptied}
	}
	for done, step := range plan.Steps {
		if err := c.change(ctx, cause, step.Service, step.change, step.Instance.Key()); err != nil {
			return fmt.Errorf("%d of %d instances were changed: %w", done, len(plan.Steps), err)
		}
	}
	return nil
}
