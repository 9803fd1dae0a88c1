package detect

import (
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// maxQueued limits the changes that wait for the monitor. Further ones are dropped, and the monitor
	// then scans all services once.
	maxQueued = 1 << 15
	// wakeAt is the number of queued changes at which the monitor does not wait for its next round.
	wakeAt = 1 << 10
)

// change is the part of an event of the registry that the monitor needs.
type change struct {
	kind     registry.EventKind
	at       command.Instant
	cause    command.Cause
	service  registry.ServiceKey
	instance *registry.Instance
	client   registry.ClientID
}

// isCopy reports whether the instance is a copy from another site.
func (c *change) isCopy() bool { return c.instance.Site() != "" }

// changeQueue passes changes from the registry to the monitor. It is safe for concurrent use.
type changeQueue struct {
	full chan struct{} // capacity 1

	mu      sync.Mutex
	changes []change
	dropped bool
}

// Emit implements [registry.Sink].
func (m *Monitor) Emit(e *registry.Event) {
	c := change{kind: e.Kind, at: e.At, service: e.Service}
	switch e.Kind {
	case registry.InstanceRemoved, registry.InstanceUnhealthy, registry.ServiceRemoved:
		c.instance = e.Instance
		c.client = e.Owner.Client
		c.cause = e.Cause
		c.cause.Actor = strings.Clone(c.cause.Actor) // it may be memory of the request
		c.cause.Detail = strings.Clone(c.cause.Detail)
	case registry.InstanceRegistered, registry.InstanceHealthy:
		c.instance = e.Instance
	case registry.ServiceCreated, registry.Subscribed:
	default:
		if e.Revision == 0 || e.Service.Name == "" {
			return
		}
	}
	q := &m.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case len(q.changes) >= maxQueued:
		q.dropped = true
		return
	case len(q.changes) == wakeAt:
		select {
		case q.full <- struct{}{}:
		default:
		}
	}
	q.changes = append(q.changes, c)
}

// take returns the queued changes, and whether any were dropped. The queue reuses the memory of spare.
func (q *changeQueue) take(spare []change) (changes []change, dropped bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	changes = q.changes
	dropped = q.dropped
	q.changes = spare[:0]
	q.dropped = false
	return changes, dropped
}
