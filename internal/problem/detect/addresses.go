package detect

import (
	"maps"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// addressMemory is how long the loss of an instance is kept if no listener has its address.
	addressMemory = 3 * minute
	maxAddresses  = 20_000
	// checkPause separates two searches for the remaining instances of addresses.
	checkPause = 2 * second
)

// addresses links listeners of configurations to the instances at their addresses. It is not safe
// for concurrent use.
//
// Several applications may share an address. So an address has failed only if it has no healthy
// instance left. That needs a look at all instances, which happens only if an instance fails at the
// address of a client that has just fetched a new version and is still connected.
type addresses struct {
	lost    map[string]*lostAddress // by canonical address
	checked int64
	wanted  bool // an address has lostAddress.wanted set
}

// lostAddress describes the last instance that was lost at an address.
type lostAddress struct {
	loss
	service registry.ServiceKey
	event   registry.EventKind
	used    int64 // when it was last needed
	// wanted is set until it is known whether the address has other instances. Then empty says so.
	wanted, checked, empty bool
}

func (a *addresses) apply(c *change) {
	if c.instance == nil {
		return
	}
	switch c.kind {
	case registry.InstanceRemoved, registry.InstanceUnhealthy:
		wasLost := c.kind == registry.InstanceRemoved && !c.instance.Healthy
		if !wasLost && len(a.lost) < maxAddresses && !c.isCopy() {
			a.lost[registry.CanonicalIP(c.instance.IP)] = &lostAddress{loss: lossOf(c), service: c.service, event: c.kind, used: c.at.Wall}
		}
	default:
		if len(a.lost) > 0 && c.instance.Healthy {
			delete(a.lost, registry.CanonicalIP(c.instance.IP))
		}
	}
}

// failedAt returns the function that tells the store of configurations which addresses have failed,
// or nil if none has.
func (a *addresses) failedAt(now int64) configs.FailedAt {
	if len(a.lost) == 0 {
		return nil
	}
	return func(address string, from, to int64) (int64, bool) {
		l := a.lost[registry.CanonicalIP(address)]
		if l == nil || l.At < from || l.At > to {
			return 0, false
		}
		l.used = now
		if !l.checked {
			l.wanted = true
			a.wanted = true
		}
		return l.At, l.empty
	}
}

// check finds out which of the wanted addresses have no instance left, and forgets old losses.
func (a *addresses) check(r Registry, now int64) {
	maps.DeleteFunc(a.lost, func(_ string, l *lostAddress) bool { return now-l.used > addressMemory })
	if !a.wanted || now-a.checked < checkPause {
		return
	}
	a.wanted = false
	a.checked = now
	empty := map[string]*lostAddress{}
	for address, l := range a.lost {
		if l.wanted {
			l.wanted = false
			l.checked = true
			empty[address] = l
		}
	}
	eachService(r, func(view *registry.View) {
		for _, i := range view.Instances {
			if i.Healthy {
				delete(empty, registry.CanonicalIP(i.IP))
			}
		}
	})
	for _, l := range empty {
		l.empty = true
	}
}
