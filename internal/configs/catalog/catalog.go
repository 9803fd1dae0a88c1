package catalog

import (
	"maps"
	"slices"
	"sort"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/deletions"
)

// Usage is what the catalog holds.
type Usage struct {
	// Configs counts the keys with a normal or gray version, and Gray the gray releases.
	Configs, Gray int
	// Bytes is the size of the normal and gray versions.
	Bytes int64
	// OldVersions and OldBytes measure the history.
	OldVersions int
	OldBytes    int64
	// TextBytes and OldTextBytes are what long names and attributes add to Bytes and OldBytes. No
	// command depends on them.
	TextBytes, OldTextBytes int64
	// SnapshotBytes is about the size of a snapshot.
	SnapshotBytes int64
	// Unencrypted counts the normal versions for which [Key.LacksDataKey] is true.
	Unencrypted int
}

// replace counts next instead of old. Either may be nil. It skips the versions that stay in the history.
func (u *Usage) replace(old, next *Config) {
	u.addKey(old, -1)
	u.addKey(next, 1)
	var added []*Version
	if next != nil {
		added = next.Versions
	}
	if old != nil {
		for _, v := range old.Versions {
			if len(added) == 0 || added[0] != v {
				u.addVersion(old, v, -1)
				continue
			}
			added = added[1:]
			if old.isOld(v) != next.isOld(v) {
				u.addVersion(old, v, -1)
				u.addVersion(next, v, 1)
			}
		}
	}
	for _, v := range added {
		u.addVersion(next, v, 1)
	}
}

// addKey counts c without its versions once (sign 1), or takes it away (sign -1). c may be nil.
func (u *Usage) addKey(c *Config, sign int) {
	if c == nil {
		return
	}
	if c.Exists() {
		u.Configs += sign
	}
	if c.Key.LacksDataKey(c.Current) {
		u.Unencrypted += sign
	}
	u.Gray += sign * len(c.Gray)
}

// addVersion is like addKey, for a version of c.
func (u *Usage) addVersion(c *Config, v *Version, sign int) {
	text := v.textSize(c.Key)
	u.SnapshotBytes += int64(sign) * (v.snapshotSize() + text)
	if c.isOld(v) {
		u.OldVersions += sign
		u.OldBytes += int64(sign) * v.oldSize()
		u.OldTextBytes += int64(sign) * max(text-int64(len(v.Message)), 0) // oldSize has the message
	} else {
		u.Bytes += int64(sign) * v.size()
		u.TextBytes += int64(sign) * text
	}
}

// Catalog holds all configurations. See [New].
type Catalog struct {
	mu sync.RWMutex
	state
	primary string // see [Catalog.SetPrimary]
}

// state is the content of a catalog. Only the writer changes it, except that readers merge
// added into sorted. Both hold the write lock for that.
type state struct {
	slots      map[Key]*slot
	byID       map[int64]*slot       // by the ID and the ConfigID of each version, and by [Bases.IDs]
	counts     map[string]int        // normal versions in each namespace
	inRollout  map[Key]*Config       // see [Config.IsInRollout]
	erased     map[Key]*Config       // those with an erased version
	mcp        map[string]mcpIndexes // by namespace
	usage      Usage
	namespaces map[string]Usage
	lastID     int64
	lost       LostRollbacks
	converted  bool // see [Convert]

	deleted deletions.List // see [Catalog.WasDeleted]

	// sorted has the slots in key order, except for added. removed counts the empty slots in
	// both.
	sorted, added []*slot
	removed       int

	// erasedSums has the MD5s that the erased versions of a key had, for follower sites. No file may have them, so
	// they are lost when a snapshot is loaded.
	erasedSums map[Key][]MD5
	erasures   erasures

	uploads map[string][][]byte // the staged parts of large writes
}

// slot holds the latest Config of a key, so that an update leaves the indexes alone.
type slot struct{ config *Config }

// New returns an empty catalog.
func New() *Catalog { return &Catalog{state: newState()} }

func newState() state {
	return state{
		slots: map[Key]*slot{}, byID: map[int64]*slot{}, counts: map[string]int{}, inRollout: map[Key]*Config{}, namespaces: map[string]Usage{},
		uploads: map[string][][]byte{}, mcp: map[string]mcpIndexes{}, erased: map[Key]*Config{}, erasedSums: map[Key][]MD5{},
		erasures: erasures{},
	}
}

// Get returns the configuration with a key, or nil. The result may be a deleted configuration
// that still has a history.
func (c *Catalog) Get(key Key) *Config {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if s := c.slots[key.Canonical()]; s != nil {
		return s.config
	}
	return nil
}

// ByID returns the configuration that has a version with this ID or ConfigID, or nil. The two kinds
// of IDs never coincide.
func (c *Catalog) ByID(id int64) *Config {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if s := c.byID[id]; s != nil {
		return s.config
	}
	return nil
}

// Counts returns the number of configurations with a normal version in each namespace that has
// any.
func (c *Catalog) Counts() map[string]int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.counts)
}

// Count returns one entry of [Catalog.Counts].
func (c *Catalog) Count(namespace string) int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.counts[Key{Namespace: namespace}.Canonical().Namespace]
}

// InRollout returns the configurations for which [Config.IsInRollout] is true, in key order.
func (c *Catalog) InRollout() []*Config {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.SortedFunc(maps.Values(c.inRollout), func(a, b *Config) int { return a.Key.Compare(b.Key) })
}

// Usage returns the totals.
func (c *Catalog) Usage() Usage {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.usage
}

// List returns the configurations of a namespace in key order, deleted ones included. If
// namespace is empty, it lists all namespaces. If dataID is not empty, it lists only that data ID; the
// time then grows with the number of groups, not of keys.
func (c *Catalog) List(namespace, dataID string) []*Config {
	defer c.lockSorted()()
	slots := c.sorted
	if namespace != "" {
		slots = skip(slots, func(k Key) bool { return k.Namespace < namespace })
		slots = slots[:len(slots)-len(skip(slots, func(k Key) bool { return k.Namespace == namespace }))]
	}
	if dataID == "" {
		return configsOf(slots)
	}
	var found []*Config
	for len(slots) > 0 {
		want := slots[0].config.Key
		want.DataID = dataID
		slots = skip(slots, func(k Key) bool { return k.Compare(want) < 0 })
		if len(slots) > 0 && slots[0].config.Key == want {
			found = append(found, slots[0].config)
		}
		slots = skip(slots, func(k Key) bool { return k.Group == want.Group && k.Namespace == want.Namespace })
	}
	return found
}

// lockSorted locks the catalog with all slots in sorted. It holds up other readers only if it has
// to sort.
func (c *Catalog) lockSorted() (unlock func()) {
	c.mu.RLock()
	if len(c.added) == 0 && c.removed == 0 {
		return c.mu.RUnlock
	}
	c.mu.RUnlock()
	c.mu.Lock()
	c.sortSlots()
	return c.mu.Unlock
}

// skip drops the slots whose keys match, which must be the first ones. Its time is logarithmic in
// their number.
func skip(slots []*slot, match func(Key) bool) []*slot {
	end := 1
	for end < len(slots) && match(slots[end-1].config.Key) {
		end *= 2
	}
	return slots[sort.Search(min(end, len(slots)), func(i int) bool { return !match(slots[i].config.Key) }):]
}

// unordered returns all configurations without the time that sorting takes.
func (s *state) unordered() []*Config { return configsOf(s.sorted, s.added) }

func configsOf(lists ...[]*slot) []*Config {
	var configs []*Config
	for _, slots := range lists {
		configs = slices.Grow(configs, len(slots))
		for _, s := range slots {
			if s.config != nil {
				configs = append(configs, s.config)
			}
		}
	}
	return configs
}

// maxUnsorted is the number of new keys from which a write sorts them. Sorting a million at once,
// for the first list, would hold up all reads for seconds.
const maxUnsorted = 4096

// sortSlots merges added into sorted.
func (s *state) sortSlots() {
	s.dropEmptySlots()
	slices.SortFunc(s.added, func(a, b *slot) int { return a.config.Key.Compare(b.config.Key) })
	end := len(s.sorted)
	s.sorted = append(s.sorted, s.added...)
	for i, next := range slices.Backward(s.added) {
		at := sort.Search(end, func(j int) bool { return s.sorted[j].config.Key.Compare(next.config.Key) > 0 })
		copy(s.sorted[at+i+1:], s.sorted[at:end])
		s.sorted[at+i] = next
		end = at
	}
	s.added = nil
}

func (s *state) dropEmptySlots() {
	if s.removed > 0 {
		empty := func(s *slot) bool { return s.config == nil }
		s.sorted = slices.DeleteFunc(s.sorted, empty)
		s.added = slices.DeleteFunc(s.added, empty)
		s.removed = 0
	}
}

// put stores a configuration. One without versions is removed.
func (s *state) put(next *Config) {
	at := s.slots[next.Key]
	if at == nil {
		at = new(slot)
		s.slots[next.Key] = at
		s.added = append(s.added, at)
		s.indexIDs(at, nil, next.Versions)
	} else {
		s.indexIDs(at, at.config.Versions, next.Versions)
	}
	for _, id := range at.config.bases().IDs {
		delete(s.byID, id)
	}
	s.count(at.config, next)
	s.putMCPIndex(next)
	if next.IsInRollout() {
		s.inRollout[next.Key] = next
	} else {
		delete(s.inRollout, next.Key)
	}
	if next.hasErased() {
		s.erased[next.Key] = next
	} else {
		delete(s.erased, next.Key)
		delete(s.erasedSums, next.Key)
	}
	if len(next.Versions) == 0 {
		delete(s.slots, next.Key)
		at.config = nil
		s.removed++
		return
	}
	at.config = next
	for _, id := range next.bases().IDs {
		s.byID[id] = at
	}
}

// count replaces old, which may be nil, by next in the totals.
func (s *state) count(old, next *Config) {
	namespace := next.Key.Namespace
	s.usage.replace(old, next)
	inNamespace := s.namespaces[namespace]
	inNamespace.replace(old, next)
	s.namespaces[namespace] = inNamespace
	if inNamespace == (Usage{}) {
		delete(s.namespaces, namespace)
	}
	if old.Live("") != nil {
		s.counts[namespace]--
	}
	if next.Current != nil {
		s.counts[namespace]++
	}
	if s.counts[namespace] == 0 {
		delete(s.counts, namespace)
	}
}

// indexIDs updates byID for a slot whose versions change. next has some of old, and then new ones.
func (s *state) indexIDs(at *slot, old, next []*Version) {
	kept := 0
	for _, v := range old {
		if kept < len(next) && next[kept] == v {
			kept++
		} else {
			delete(s.byID, v.ID)
			delete(s.byID, v.ConfigID)
		}
	}
	for i, v := range next {
		if i >= kept {
			s.byID[v.ID] = at
		}
		if i == 0 || v.ConfigID != next[i-1].ConfigID {
			s.byID[v.ConfigID] = at
		}
	}
}

// IsNew reports whether the catalog has never had a configuration. The parts of a write that was
// never committed do not count.
func (c *Catalog) IsNew() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.lastID <= usedWithoutKeys
}
