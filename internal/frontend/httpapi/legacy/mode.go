package legacy

import (
	"cmp"
	"context"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// mode is how the health of a service's instances is determined. 0.9 has two settings for
// it. If beats is set, the instances are ephemeral and send heartbeats. Otherwise they are
// persistent, and the server checks them if probes is set.
type mode struct{ beats, probes bool }

// unchecked is the mode in which only an operator sets the health.
var unchecked = mode{}

// modeOf returns the mode of a service. view may be nil.
func modeOf(view *registry.View) mode {
	if view == nil || view.Info.Legacy == nil {
		return mode{beats: true}
	}
	return mode{beats: !view.Info.Legacy.DisableClientBeat, probes: view.Info.Legacy.EnableHealthCheck}
}

// disableCheck and enableCheck turn the health check of a cluster off and on. A
// disabled one keeps its settings, from which enableCheck restores its type.
func disableCheck(c *registry.Cluster) { c.Checker.Type = registry.CheckNone }

func enableCheck(c *registry.Cluster) { c.Checker.Type = formerType(c.Checker) }

func formerType(c registry.HealthCheck) registry.CheckType {
	switch {
	case c.Type != registry.CheckNone:
		return c.Type
	case c.ExpectedCode != 0:
		return registry.CheckHTTP
	case c.Command != "":
		return registry.CheckMySQL
	default:
		return registry.CheckTCP
	}
}

// changeMode moves the instances and clusters of a service to another mode.
func (a *API) changeMode(ctx context.Context, by command.Cause, view *registry.View, to mode) error {
	from := modeOf(view)
	if (from == unchecked) != (to == unchecked) {
		change := enableCheck
		if to == unchecked {
			change = disableCheck
		}
		current := cmp.Or(a.core.Service(view.Key), view) // the same request may have changed a cluster
		for _, c := range current.Clusters {
			if err := a.changeCheck(ctx, by, view.Key, *c, change); err != nil {
				return err
			}
		}
	}
	if from.beats == to.beats {
		return nil
	}
	for _, i := range view.Instances {
		if err := a.changeOwner(ctx, by, view.Key, *i, to.beats); err != nil {
			return err
		}
	}
	return nil
}

// changeCheck stores the health check of a cluster after disableCheck or enableCheck.
func (a *API) changeCheck(ctx context.Context, by command.Cause, key registry.ServiceKey, c registry.Cluster, change func(*registry.Cluster)) error {
	change(&c)
	return a.core.SetCluster(ctx, by, key, c.Name, registry.ClusterChange{Checker: &c.Checker})
}

// changeOwner replaces the persistent registration of an instance by an ephemeral one,
// or the reverse. It leaves instances alone that are registered over gRPC.
func (a *API) changeOwner(ctx context.Context, by command.Cause, key registry.ServiceKey, i registry.Instance, beats bool) error {
	owner := registry.OwnerHTTP
	if beats {
		owner = registry.OwnerDurable
	}
	if !a.core.HasOwner(key, i.Key(), owner) {
		return nil
	}
	i.Ephemeral = beats
	if err := a.core.Register(ctx, by, naming.Registration{Service: key, Instance: i}); err != nil {
		return err
	}
	return a.core.Deregister(ctx, by, key, i.Key(), !beats)
}
