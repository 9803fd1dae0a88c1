package replica

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// desiredState is what the client of a connection has registered. Only the client's own acknowledged requests change
// it, never the log. The zero value is empty.
type desiredState struct {
	batches map[registry.ServiceKey]*batch
	// busy has a service for each request that has no answer yet. The desired state may differ from the log in these services.
	// The strings are request memory.
	busy []registry.ServiceKey
	// detachments counts how often the log has taken the connection for ended, and so may have marked its instances as unhealthy.
	detachments uint32
}

// batch has the instances that a connection registers in one service.
type batch struct {
	instances []*registry.Instance // sorted by key; shared with the store
	kind      registry.Kind        // see [registry.Register]
	// detachments is that of the connection when the batch was last proposed. The batch needs a repair if there are more.
	detachments uint32
	// isRefused is true if the log has refused the last proposal.
	isRefused bool
	// overruled is the time of the request, if the log has overruled it while it was provisional. It is zero once the log agrees.
	overruled time.Time
	// The next repair waits until retryAt. pause grows while repairs have no effect.
	retryAt time.Time
	pause   time.Duration
}

func (d *desiredState) isBusy(service registry.ServiceKey) bool {
	return slices.Contains(d.busy, service)
}

func (d *desiredState) beginRequest(service registry.ServiceKey) { d.busy = append(d.busy, service) }

func (d *desiredState) endRequest(service registry.ServiceKey) {
	if n := slices.Index(d.busy, service); n >= 0 {
		d.busy = slices.Delete(d.busy, n, n+1)
	}
}

// set replaces the batch of a service.
func (d *desiredState) set(service registry.ServiceKey, b batch) {
	if len(b.instances) == 0 {
		delete(d.batches, service)
		return
	}
	slices.SortFunc(b.instances, func(a, b *registry.Instance) int { return a.Key().Compare(b.Key()) })
	if d.batches == nil {
		d.batches = map[registry.ServiceKey]*batch{}
	}
	if d.batches[service] == nil {
		d.batches[service.Clone()] = new(batch)
	}
	*d.batches[service] = b
}

// find returns the instance with a key, or nil. b may be nil.
func (b *batch) find(key registry.InstanceKey) *registry.Instance {
	if b == nil {
		return nil
	}
	n, found := slices.BinarySearchFunc(b.instances, key, func(i *registry.Instance, key registry.InstanceKey) int {
		return i.Key().Compare(key)
	})
	if !found {
		return nil
	}
	return b.instances[n]
}

// refuse records that the log has refused a registration in a service.
func (d *desiredState) refuse(service registry.ServiceKey) {
	if b := d.batches[service]; b != nil {
		b.isRefused = true
	}
}

// batchOf returns what the connection of a registration wants in its service, or nil. The caller holds mu.
func (r *State) batchOf(key registry.RegistrationKey) *batch {
	if conn := r.connections[key.Client]; conn != nil {
		return conn.desired.batches[key.Service]
	}
	return nil
}
