package rollcallhttp

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// maxTargets limits how many services are watched at once, because the callers of a proxy
// may choose the names. A new service replaces the least recently used one.
const maxTargets = 1024

// targets holds the watched services.
type targets struct {
	client  *rollcall.Client
	options []rollcall.WatchOption

	mu     sync.RWMutex
	open   map[rollcall.Service]*target
	closed bool
}

// target is a watched service.
type target struct {
	watch  *rollcall.Watch
	picker rollcall.Picker
	// used is the time of the last request, in seconds since the epoch.
	used atomic.Int64
}

// get returns the target of a service. The first call for a service waits until its instances
// are known.
func (t *targets) get(ctx context.Context, s rollcall.Service, b rollcall.Balancer) (*target, error) {
	t.mu.RLock()
	to := t.open[s]
	closed := t.closed
	t.mu.RUnlock()
	if closed {
		return nil, rollcall.ErrClosed
	}
	if to == nil {
		w, err := t.client.Watch(ctx, s, t.options...)
		if err != nil {
			return nil, err
		}
		if to, err = t.add(s, w, b); err != nil {
			return nil, err
		}
	}
	if now := time.Now().Unix(); to.used.Load() != now { // avoids a write to shared memory for each request
		to.used.Store(now)
	}
	return to, nil
}

// add stores a watch, unless another request has stored one in the meantime.
func (t *targets) add(s rollcall.Service, w *rollcall.Watch, b rollcall.Balancer) (*target, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	to := t.open[s]
	if t.closed || to != nil {
		err := w.Close()
		if t.closed {
			err = rollcall.ErrClosed
		}
		return to, err
	}
	if len(t.open) == maxTargets {
		t.evictOldest()
	}
	to = &target{watch: w, picker: w.Picker(b)}
	to.used.Store(time.Now().Unix()) // otherwise another new service could evict it at once
	t.open[s] = to
	return to, nil
}

// evictOldest closes the least recently used watch. Requests that already use it continue
// with its last state. The caller holds mu.
func (t *targets) evictOldest() {
	var oldest rollcall.Service
	least := int64(-1)
	for s, to := range t.open {
		if used := to.used.Load(); least < 0 || used < least {
			oldest = s
			least = used
		}
	}
	_ = t.open[oldest].watch.Close() // never fails
	delete(t.open, oldest)
}

func (t *targets) close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	for s, to := range t.open {
		_ = to.watch.Close() // never fails
		delete(t.open, s)
	}
	return nil
}
