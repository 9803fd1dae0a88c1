package grpcapi

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// maxPatterns bounds the different patterns that are watched on a server, as in Nacos.
const maxPatterns = 20

// maxLarge is how many watches may match more services than Nacos allows. A watch keeps the
// names of all services that its client knows, about 100 bytes each.
const maxLarge = 16

// fuzzies are the fuzzy watches of all clients.
type fuzzies struct {
	// active counts the patterns. While it is 0, events are not looked at.
	active atomic.Int32
	// large counts the watches that match more than maxMatches services.
	large atomic.Int32

	mu        sync.Mutex
	byPattern map[string]map[*client]*fuzzy // none is empty

	// changed are the services whose instances changed. signal holds a token while there
	// are any.
	changing sync.Mutex
	changed  map[registry.ServiceKey]struct{}
	signal   chan struct{}
}

func (fs *fuzzies) init() {
	fs.byPattern = map[string]map[*client]*fuzzy{}
	fs.changed = map[registry.ServiceKey]struct{}{}
	fs.signal = make(chan struct{}, 1)
}

// enlarge reports whether one more watch may match more than maxMatches services, and counts
// it.
func (fs *fuzzies) enlarge() bool {
	if fs.large.Add(1) <= maxLarge {
		return true
	}
	fs.large.Add(-1)
	return false
}

// add adds a watch and replaces the client's earlier one of the same pattern. It returns
// false if there are too many patterns.
func (fs *fuzzies) add(f *fuzzy) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	watches := fs.byPattern[f.pattern.text]
	if watches == nil {
		if len(fs.byPattern) >= maxPatterns {
			return false
		}
		watches = map[*client]*fuzzy{}
		fs.byPattern[f.pattern.text] = watches
		fs.active.Add(1)
	}
	if earlier := watches[f.client]; earlier != nil {
		earlier.stop()
	}
	watches[f.client] = f
	return true
}

// drop ends a client's watch of a pattern.
func (fs *fuzzies) drop(text string, c *client) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	watches := fs.byPattern[text]
	f := watches[c]
	if f == nil {
		return
	}
	f.stop()
	delete(watches, c)
	if len(watches) == 0 {
		delete(fs.byPattern, text)
		fs.active.Add(-1)
	}
}

// dropAll ends all watches of a client.
func (fs *fuzzies) dropAll(c *client) {
	if fs.active.Load() == 0 {
		return
	}
	fs.mu.Lock()
	texts := maps.Keys(maps.Clone(fs.byPattern))
	fs.mu.Unlock()
	for text := range texts {
		fs.drop(text, c)
	}
}

// all returns the watches whose pattern match accepts.
func (fs *fuzzies) all(match func(*pattern) bool) (list []*fuzzy) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, watches := range fs.byPattern {
		for _, f := range watches {
			if !match(&f.pattern) {
				break // all in watches have the same pattern
			}
			list = append(list, f)
		}
	}
	return list
}

// Emit implements registry.Sink. It notes services that may have got their first instance
// or lost their last one.
func (a *API) Emit(e *registry.Event) {
	fs := &a.fuzzies
	if fs.active.Load() == 0 || e.Kind != registry.InstanceRegistered && e.Kind != registry.InstanceRemoved {
		return
	}
	fs.changing.Lock()
	fs.changed[e.Service] = struct{}{}
	fs.changing.Unlock()
	select {
	case fs.signal <- struct{}{}:
	default:
	}
}

// take returns the changed services and clears the list.
func (fs *fuzzies) take() map[registry.ServiceKey]struct{} {
	fs.changing.Lock()
	defer fs.changing.Unlock()
	changed := fs.changed
	fs.changed = map[registry.ServiceKey]struct{}{}
	return changed
}

// watchServices passes changes on to the fuzzy watches until ctx ends.
func (a *API) watchServices(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.fuzzies.signal:
		}
		for key := range a.fuzzies.take() {
			exists := a.exists(key)
			for _, f := range a.fuzzies.all(func(p *pattern) bool { return p.matches(key) }) {
				f.update(func(s *fuzzyState) { s.note(fuzzyKey(key), exists) })
			}
		}
	}
}
