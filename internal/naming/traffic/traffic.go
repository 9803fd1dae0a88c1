// Package traffic takes instances out of traffic and returns them: it has drains, maintenance and restarts.
//
// An [Order] becomes a [Plan], and a plan becomes one entry of the log. The invariant is that only such entries decide
// what is out of traffic: this package reads the store, and never changes it. Its own state is the table of running
// restarts, which stays in memory, and which keep-alives rebuild.
package traffic

import (
	"context"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/members"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Core is the part of [naming.Core] that this package needs.
type Core interface {
	Now() command.Instant
	WallTime(ctx context.Context) (int64, error)
	Sync(ctx context.Context) error

	OwnershipsAround(ip string) []registry.Ownership
	FindInstances(key registry.ServiceKey, instances []registry.InstanceKey, orRemembered bool) ([]*registry.Instance, error)
	HasBeatWithin(lease registry.Lease, d time.Duration) bool

	PrepareChange(key registry.ServiceKey, target registry.InstanceKey, change *naming.Change) (registry.InstanceChange, error)
	IfListed(key registry.ServiceKey, change registry.OverrideChange) registry.InstanceChange
	Commit(ctx context.Context, cmd *registry.ChangeInstances, guarded ...registry.ServiceKey) error
}

// Controller plans orders and carries them out. It must get the events of the store, and is safe for concurrent use.
type Controller struct {
	core     Core
	store    *registry.Store
	others   members.Cluster
	restarts restartTable
}

// New returns the controller for a core and its store. others is nil on a standalone server.
func New(core Core, store *registry.Store, others members.Cluster) *Controller {
	c := &Controller{core: core, store: store, others: others}
	if others != nil {
		others.Handle(callAcknowledgements, answerWith(c.countOwnCallers))
		others.Handle(callHeartbeats, answerWith(c.ownHeartbeats))
		others.Handle(callKeepAlives, answerWith(c.restarts.keepAlives))
		others.Handle(callRestarts, answerWith(c.restarts.within))
	}
	return c
}

// instance returns a listed instance, or nil.
func (c *Controller) instance(service registry.ServiceKey, key registry.InstanceKey) *registry.Instance {
	view := c.store.View(service)
	if view == nil {
		return nil
	}
	return view.Find(key)
}
