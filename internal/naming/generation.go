package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Generation returns the generation of Nacos whose rules are in force.
func (c *Core) Generation() registry.Generation { return c.store.Generation() }

// SetGeneration stores the generation that an operator has chosen. The log refuses it while a member
// does not know generations.
func (c *Core) SetGeneration(ctx context.Context, cause command.Cause, g registry.Generation) error {
	return c.propose(ctx, &registry.SetGeneration{Meta: c.meta(cause), StoredGeneration: registry.StoredGeneration{Value: g}})
}

// SuggestGeneration stores a generation that no operator has chosen. It replaces only a tentative one.
func (c *Core) SuggestGeneration(ctx context.Context, cause command.Cause, g registry.StoredGeneration) error {
	return c.propose(ctx, &registry.SetGeneration{Meta: c.meta(cause), StoredGeneration: g, IfUndecided: true})
}

// InheritGeneration gives a new follower site the generation of its primary. It does nothing at other sites.
func (c *Core) InheritGeneration(ctx context.Context, primary registry.Generation) error {
	if stored, _ := c.store.StoredGeneration(); !stored.Tentative || !primary.IsValid() {
		return nil
	}
	return c.SuggestGeneration(ctx, command.Cause{Kind: command.CauseStart, Op: "follow"}, registry.StoredGeneration{Value: primary})
}

// keepsValues reports whether the values that operators have set outlast a deregistration of the instance. They do
// with generation 2, except on a copy of `rollcall mirror`: the mirror sets values too, and is no operator.
func (c *Core) keepsValues(key registry.ServiceKey, instance registry.InstanceKey) bool {
	if c.Generation() == registry.Generation1 {
		return false
	}
	registered := c.store.Registered(key, instance)
	return registered == nil || !registered.IsCopy()
}
