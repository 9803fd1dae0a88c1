package grpcapi

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
)

// maxLarge is how many watches of a module may have more matches than Nacos allows. A watch keeps
// the names that its client knows, about 100 bytes each.
const maxLarge = 16

// fuzzyModule has what differs between fuzzy watches of services and of configurations.
type fuzzyModule struct {
	syncType, changeType string
	appendSync           func([]byte, uint64, *grpcv2.FuzzySync) []byte
	appendChange         func([]byte, uint64, grpcv2.FuzzyChange) []byte
	// batch is the number of names in one message of the initial list.
	batch int
	// serverPatterns bounds the different patterns of all clients. clientPatterns is the limit for one
	// client.
	serverPatterns, clientPatterns int

	// key returns a name as the messages spell it.
	key    func(auth.Resource) string
	exists func(auth.Resource) bool
	// visible reports whether a watch may learn that a match exists.
	visible func(*fuzzy, auth.Resource) bool
	// matching returns the visible matches of a watch, at most one more than largeMatches.
	matching func(context.Context, *fuzzy) ([]auth.Resource, error)
}

// fuzzies are the fuzzy watches of one module, of all clients.
type fuzzies struct {
	fuzzyModule
	// active counts the patterns. While it is 0, changes are not looked at.
	active atomic.Int32
	// large counts the watches that have more than maxMatches matches.
	large atomic.Int32

	mu        sync.Mutex
	byPattern map[string]map[*client]*fuzzy // none is empty
	byClient  map[*client][]string          // the patterns; none is empty

	// changed has what may have been created or removed, and replaced says that anything may have
	// been. signal holds a token while there is either.
	changing sync.Mutex
	changed  map[auth.Resource]struct{}
	replaced atomic.Bool
	signal   chan struct{}
}

func (fs *fuzzies) init(m fuzzyModule) {
	fs.fuzzyModule = m
	fs.byPattern = map[string]map[*client]*fuzzy{}
	fs.byClient = map[*client][]string{}
	fs.changed = map[auth.Resource]struct{}{}
	fs.signal = make(chan struct{}, 1)
}

// enlarge reports whether one more watch may have more than maxMatches matches, and counts it.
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
	text := f.pattern.text
	watches := fs.byPattern[text]
	if earlier := watches[f.client]; earlier != nil {
		earlier.stop()
		watches[f.client] = f
		return true
	}
	if len(fs.byClient[f.client]) >= fs.clientPatterns || watches == nil && len(fs.byPattern) >= fs.serverPatterns {
		return false
	}
	if watches == nil {
		watches = map[*client]*fuzzy{}
		fs.byPattern[text] = watches
		fs.active.Add(1)
	}
	watches[f.client] = f
	fs.byClient[f.client] = append(fs.byClient[f.client], text)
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
	fs.byClient[c] = slices.DeleteFunc(fs.byClient[c], func(s string) bool { return s == text })
	if len(fs.byClient[c]) == 0 {
		delete(fs.byClient, c)
	}
}

// dropAll ends all watches of a client.
func (fs *fuzzies) dropAll(c *client) {
	if fs.active.Load() == 0 {
		return
	}
	fs.mu.Lock()
	texts := slices.Clone(fs.byClient[c])
	fs.mu.Unlock()
	for _, text := range texts {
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

func anyPattern(*pattern) bool { return true }

// note records that something may have been created or removed. It does not block.
func (fs *fuzzies) note(r auth.Resource) {
	if fs.active.Load() == 0 {
		return
	}
	fs.changing.Lock()
	fs.changed[r] = struct{}{}
	fs.changing.Unlock()
	fs.wake()
}

// noteAll records that anything may have been created or removed. It does not block.
func (fs *fuzzies) noteAll() {
	fs.replaced.Store(true)
	fs.wake()
}

func (fs *fuzzies) wake() {
	select {
	case fs.signal <- struct{}{}:
	default:
	}
}

// take returns the changes and clears the list.
func (fs *fuzzies) take() map[auth.Resource]struct{} {
	fs.changing.Lock()
	defer fs.changing.Unlock()
	changed := fs.changed
	fs.changed = map[auth.Resource]struct{}{}
	return changed
}

// run passes changes on to the watches, and repeats messages that were refused, until ctx ends.
func (fs *fuzzies) run(ctx context.Context) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			for _, f := range fs.all(anyPattern) {
				f.resume()
				f.refresh(ctx)
			}
		case <-fs.signal:
		}
		if fs.replaced.Swap(false) {
			for _, f := range fs.all(anyPattern) {
				f.outdated.Store(true)
				f.refresh(ctx)
			}
		}
		for r := range fs.take() {
			key := fs.key(r)
			exists := fs.exists(r)
			for _, f := range fs.all(func(p *pattern) bool { return p.matches(r) }) {
				visible := exists && fs.visible(f, r)
				f.update(func(s *fuzzyState) { s.note(key, visible) })
			}
		}
	}
}
