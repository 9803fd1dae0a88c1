package health

import (
	"sync"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// changes is the set of services to read again. It has at most one entry per service, and
// adding to it never blocks.
type changes struct {
	wake chan struct{} // signals that the set may not be empty; capacity 1

	mu     sync.Mutex
	keys   map[registry.ServiceKey]struct{}
	closed bool
}

func newChanges() *changes { return &changes{wake: make(chan struct{}, 1)} }

func (c *changes) add(key registry.ServiceKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if c.keys == nil {
		c.keys = map[registry.ServiceKey]struct{}{}
	}
	c.keys[key] = struct{}{}
	select {
	case c.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// take returns the services and empties the set.
func (c *changes) take() map[registry.ServiceKey]struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	keys := c.keys
	c.keys = nil
	return keys
}

// close empties the set and ignores later additions.
func (c *changes) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys = nil
	c.closed = true
}
