package replica

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A member of v0.6.0 keeps only the last entry of each address in a batch. While the cluster has such a member, the
// others propose only that entry. They propose the whole batch afterwards, because the client does not send it again.
// Remove in v0.9.0.

// withheldBatch has the instances with several entries that a connection has registered in one service.
type withheldBatch struct {
	meta      registry.Meta
	instances []registry.Instance
}

// hasMemberWithoutEntries reports whether a member of v0.6.0 is in the cluster. Remove in v0.9.0.
func (r *Replica) hasMemberWithoutEntries() bool {
	return r.checkCommand != nil && r.checkCommand(registry.EntriesName) != nil
}

// withholdEntries reduces the instances of c to their last entries if a member needs that, and returns them as they were.
func (r *Replica) withholdEntries(c *registry.Publish) (whole []registry.Instance) {
	for n := range c.Instances {
		i := &c.Instances[n]
		if i.HasSeveralEntries() && r.hasMemberWithoutEntries() {
			whole = append(whole, i.CloneEntries())
			entries := slices.Collect(i.Entries())
			*i = *entries[len(entries)-1]
		}
	}
	return whole
}

// setWithheld replaces the withheld instances of a connection in the service of c.
func (r *Replica) setWithheld(c *registry.Publish, whole []registry.Instance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	conn := r.connections[c.Client]
	switch {
	case conn == nil:
	case whole == nil:
		delete(conn.withheld, c.Service)
	case conn.withheld == nil:
		conn.withheld = map[registry.ServiceKey]withheldBatch{c.Service.Clone(): {c.Meta, whole}}
	default:
		conn.withheld[c.Service.Clone()] = withheldBatch{c.Meta, whole}
	}
}

// proposeWithheld proposes the withheld entries once all members know entries. Run calls it every second.
func (r *Replica) proposeWithheld() {
	if r.hasMemberWithoutEntries() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, conn := range r.connections {
		for service, batch := range conn.withheld {
			if conn.isDetached() || r.completeBatch(id, service, batch) {
				delete(conn.withheld, service)
			}
		}
	}
}

// completeBatch makes provisional changes of the withheld instances that are still registered. It returns false if
// another change of one is under way. The caller holds mu.
func (r *Replica) completeBatch(id registry.ClientID, service registry.ServiceKey, batch withheldBatch) (done bool) {
	done = true
	batch.meta.At = r.clock.Now()
	for _, whole := range batch.instances {
		wanted := registry.Registration{Owner: r.connectionOwner(id), Instance: whole}
		key := wanted.Key(service)
		listed, isListed := r.store.Registration(key)
		switch {
		case r.provisional.find(key) != nil || r.requesting[key] > 0:
			done = false
		case isListed && !listed.Instance.HasSeveralEntries():
			r.provisional.put(newKeptChange(key, wanted, batch.meta))
		}
	}
	return done
}
