package naming

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Hooks are the limits and observers of a [Core] that lie outside of naming. The
// methods must not block.
type Hooks interface {
	// CheckGrowth returns an error while the server has no memory for more data.
	CheckGrowth() error
	// CheckNamespace returns an error if a namespace must not be renamed or deleted.
	CheckNamespace(id string) error
	// NamespaceCreated is called after [Core.CreateNamespace], so that the audit trail notes what the namespace has inherited.
	NamespaceCreated(cause command.Cause, id string)
	// RetireNamespace is called before a namespace is deleted. An error prevents that.
	RetireNamespace(ctx context.Context, cause command.Cause, id string) error
	// LookedUp gets each look-up of an application. Its texts may be request memory, and the view is nil
	// if the service does not exist.
	LookedUp(key registry.ServiceKey, clusters string, view *registry.View)
}

// NoHooks are [Hooks] that allow everything and observe nothing, for tests.
type NoHooks struct{}

// CheckGrowth implements [Hooks].
func (NoHooks) CheckGrowth() error { return nil }

// CheckNamespace implements [Hooks].
func (NoHooks) CheckNamespace(string) error { return nil }

// NamespaceCreated implements [Hooks].
func (NoHooks) NamespaceCreated(command.Cause, string) {}

// RetireNamespace implements [Hooks].
func (NoHooks) RetireNamespace(context.Context, command.Cause, string) error { return nil }

// LookedUp implements [Hooks].
func (NoHooks) LookedUp(registry.ServiceKey, string, *registry.View) {}
