package auth

import "sync"

// cache holds the most recently used values, up to a fixed number. It has two halves. When the
// newer one is full, it replaces the older one; entries that are used again return to the newer
// one.
type cache[V any] struct {
	mu    sync.RWMutex
	half  int // entries in one half
	newer map[string]V
	older map[string]V
}

func newCache[V any](size int) *cache[V] {
	return &cache[V]{half: max(1, size/2), newer: make(map[string]V)}
}

func (c *cache[V]) get(key string) (V, bool) {
	c.mu.RLock()
	v, ok := c.newer[key]
	if ok {
		c.mu.RUnlock()
		return v, true
	}
	v, ok = c.older[key]
	c.mu.RUnlock()
	if ok {
		c.put(key, v)
	}
	return v, ok
}

// put stores v. The key must not share memory with a request.
func (c *cache[V]) put(key string, v V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.newer) >= c.half {
		c.older = c.newer
		c.newer = make(map[string]V)
	}
	c.newer[key] = v
}
