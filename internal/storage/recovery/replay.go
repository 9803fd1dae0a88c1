package recovery

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

// replayer applies recorded events of ephemeral instances to a store.
type replayer struct {
	store   *registry.Store
	meta    registry.Meta
	clients map[registry.ClientID]bool
}

// open adds a gRPC client from before the restart to the store, so that it can own instances.
func (r *replayer) open(id registry.ClientID) {
	if !r.clients[id] {
		r.clients[id] = true
		r.store.OpenDetachedClient(id)
		r.store.BeginWait(id, registry.Wait{Cause: registry.WaitServerLost, Since: r.meta.At.Wall}, r.meta.At)
	}
}

// apply applies one record. Of persistent instances it applies only the health; the
// durable log has the rest.
func (r *replayer) apply(rec *history.Record) error {
	e := &rec.Event
	if e.Kind == registry.ServiceRemoved {
		// Replaying its instances has created the service again, so remove it.
		r.store.RemoveEmpty(e.Service, r.meta)
	}
	if e.Instance == nil {
		return nil
	}
	if e.Owner.Kind == registry.OwnerDurable {
		r.applyHealth(e)
		return nil
	}
	var cmd registry.Command
	switch e.Kind {
	case registry.InstanceRegistered, registry.InstanceUpdated, registry.OwnerAdded:
		if e.Owner.Client != "" {
			r.open(e.Owner.Client)
		}
		cmd = &registry.Register{
			Meta: r.meta, Service: e.Service, Owner: e.Owner, Instance: registered(e), TakeHealth: true,
		}
	case registry.InstanceRemoved, registry.OwnerRemoved:
		cmd = &registry.Deregister{Meta: r.meta, Service: e.Service, Owner: e.Owner, Instance: e.Instance.Key()}
	case registry.InstanceHealthy, registry.InstanceUnhealthy:
		cmd = &registry.SetHealth{
			Meta: r.meta, Service: e.Service, Instance: e.Instance.Key(),
			Healthy: e.Kind == registry.InstanceHealthy, Kind: e.Owner.Kind,
		}
	default:
		return nil
	}
	// The store refuses it if the service or client no longer exists; a later record removes
	// the instance, too.
	_, _ = r.store.Apply(cmd)
	return nil
}

// applyHealth applies the recorded health of a persistent instance.
func (r *replayer) applyHealth(e *registry.Event) {
	switch e.Kind {
	case registry.InstanceRegistered, registry.InstanceHealthy, registry.InstanceUnhealthy:
		// The store refuses it only if the service no longer exists.
		_, _ = r.store.Apply(&registry.SetHealth{
			Meta: r.meta, Service: e.Service, Instance: e.Instance.Key(),
			Healthy: e.Instance.Healthy, Kind: registry.OwnerDurable,
		})
	default:
	}
}

// registered returns the instance as its owner registered it, without the override, and
// with the recorded health.
func registered(e *registry.Event) registry.Instance {
	if e.Base == nil {
		return *e.Instance
	}
	i := *e.Base
	i.Healthy = e.Instance.Healthy
	return i
}
