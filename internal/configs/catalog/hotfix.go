package catalog

import (
	"maps"
	"math"
	"slices"
)

// This file has the one rule for hotfixes. It runs before the log, because it parses contents. [Change.IfNewest] makes its
// result hold until the write.

// maxSearchedVersions limits the versions that are parsed to find the author of a hotfix.
const maxSearchedVersions = 10

// Keys has the keys of a content by their IDs.
type Keys map[string]KeyValue

// KeyValue is a key with a digest of its value. The zero Sum stands for an absent key.
type KeyValue struct {
	Name string
	Sum  [32]byte
}

// KeyReader returns the keys of a content, or nil if its format has none or it does not parse.
type KeyReader func(typ, content string) Keys

// Hotfix is what a change would undo.
type Hotfix struct {
	// Current is the normal version or the deletion that the change would replace.
	Current *Version
	// By is the version that has last changed one of Keys. It is a deletion if Current is one.
	By *Version
	// Keys has the sorted names of the keys. It is empty if the contents have no keys, or one of them is deleted.
	Keys []string
	// RolledBack is the base if By has rolled it back, and otherwise nil.
	RolledBack *Version
}

// FindHotfix returns what a publish or deletion with a [Provenance] would undo in target, or nil. target and the source
// of a copy may be nil.
//
// The change undoes a key that has changed since the base, unless the new content has the key's current value. If the base
// was rolled back, the change is the correction once it alters one of the undone keys. A content without keys counts as one
// key, and has no such exception. So does a content whose base has been erased.
func FindHotfix(target, source *Config, change *Change, read KeyReader) *Hotfix {
	p, current := change.Provenance, target.newestNormal()
	switch {
	case current == nil, current.Content == change.Content: // also a deletion of what is deleted
		return nil
	case current.Op == Deleted && p.From != nil:
		return nil
	}
	c := &comparison{target: target, current: current, change: change, read: read}
	if p.From != nil {
		c.findBasesOfCopy(source)
	} else if isPruned := c.findBase(); isPruned {
		return &Hotfix{Current: current, By: c.author(nil)}
	}
	return c.hotfix()
}

// comparison is one run of [FindHotfix].
type comparison struct {
	target  *Config
	current *Version
	change  *Change
	read    KeyReader

	base     *Version // of the whole content, or nil
	keyBases []keyBase
	now      Keys // of current
}

// keyBase is the base of the keys that one copy has carried.
type keyBase struct {
	version *Version
	keys    []uint64
}

// basesFor returns the versions of the bases that c has for an origin. c may be nil.
func (c *Config) basesFor(origin Origin) (whole *Version, ofKeys []keyBase) {
	for _, b := range c.bases().List {
		if b.Origin != origin {
			continue
		}
		if v := c.Version(b.Version); len(b.Keys) == 0 {
			whole = v
		} else if v != nil {
			ofKeys = append(ofKeys, keyBase{v, b.Keys})
		}
	}
	return whole, ofKeys
}

// findBase finds the base of an apply or import: the stored one, or the noted version if that is newer, as after an export
// into the folder of the applies. It reports whether the only base is a noted version which has been pruned.
func (c *comparison) findBase() (isPruned bool) {
	t, noted := c.target, c.change.Provenance.Noted
	c.base, _ = t.basesFor(c.change.Provenance.origin())
	if noted == nil || (Key{Namespace: noted.Namespace}).Canonical().Namespace != t.Key.Namespace || noted.Version <= t.bases().Ended {
		return false
	}
	v := t.Version(noted.Version)
	if v == nil {
		return c.base == nil && t.Created == noted.Created && noted.Version < c.current.Number
	}
	first := t.Versions[slices.IndexFunc(t.Versions, func(o *Version) bool { return o.ConfigID == v.ConfigID })]
	if isSameConfig := v.ConfigID == t.ID && t.Created == noted.Created || first.At == noted.Created; isSameConfig && v.Gray == nil {
		c.base = newer(c.base, v)
	}
	return false
}

// findBasesOfCopy finds the newest version of the target that the source is known to have seen.
func (c *comparison) findBasesOfCopy(source *Config) {
	t, p := c.target, c.change.Provenance
	here, keysHere := t.basesFor(copyOrigin(*p.From))
	there, keysThere := source.basesFor(copyOrigin(t.Key))
	stored := newer(here, there)
	for _, v := range []*Version{here, there} {
		if v != nil && stored.IsErased() && !v.IsErased() { // both had the same content
			stored = v
		}
	}
	c.base = newer(stored, c.sharedVersion(source, stored))
	// A release has skipped a stage if both sides have copied from a third, and the source has done so last.
	for _, b := range t.bases().List {
		isOvertaken := func(o Base) bool {
			return o.Origin == b.Origin && len(o.Keys) == 0 && o.Received >= b.Received && o.Version <= p.FromVersion
		}
		if b.Received > 0 && len(b.Keys) == 0 && slices.ContainsFunc(source.bases().List, isOvertaken) {
			c.base = newer(c.base, t.Version(b.Version))
		}
	}
	if len(keysHere) == 0 {
		keysHere = keysThere
	}
	c.keyBases = slices.DeleteFunc(keysHere, func(b keyBase) bool { return newer(c.base, b.version) == c.base })
}

// newer returns the later of two versions. Either may be nil.
func newer(a, b *Version) *Version {
	if a == nil || b != nil && b.ID > a.ID {
		return b
	}
	return a
}

// sharedVersion returns the newest version of the target whose content the source has had, or nil. After a stored base, it
// counts only if both had the content at one time, or if a copy has brought it. A hotfix may well equal a content
// that the source has given up.
func (c *comparison) sharedVersion(source *Config, stored *Version) *Version {
	type period struct{ from, until int64 } // IDs
	periods := map[MD5][]period{}
	walk := func(config *Config, visit func(*Version, period) (stop bool)) *Version {
		until := int64(math.MaxInt64)
		return config.newest(func(v *Version) bool {
			if v.Gray != nil || v.Number <= config.bases().Ended {
				return false
			}
			if config.isStranded(v) {
				until = v.ID
			}
			during := period{v.ID, until}
			until = v.ID
			return v.HasContent() && visit(v, during)
		})
	}
	walk(source, func(v *Version, during period) bool {
		if v.Number <= c.change.Provenance.FromVersion {
			periods[v.MD5] = append(periods[v.MD5], during)
		}
		return false
	})
	return walk(c.target, func(v *Version, here period) bool {
		isCopy := slices.ContainsFunc(c.target.bases().List, func(b Base) bool { return b.Version == v.Number && b.Received > 0 })
		return slices.ContainsFunc(periods[v.MD5], func(there period) bool {
			return stored == nil || there.from < here.until && here.from < there.until || isCopy && there.from > stored.ID
		})
	})
}

func (c *comparison) hotfix() *Hotfix {
	if c.base != nil && c.base.IsErased() {
		if len(c.change.Provenance.Keys) == 0 { // the origin may still have the leaked password
			return &Hotfix{Current: c.current, By: c.author(nil)}
		}
		c.base = nil // a copy of keys only adds them
	}
	if len(c.keyBases) == 0 && (c.base == nil || c.base.Content == c.current.Content) {
		return nil
	}
	if c.current.Op == Deleted {
		return &Hotfix{Current: c.current, By: c.current}
	}
	found := &Hotfix{Current: c.current, RolledBack: c.rolledBack()}
	c.now = c.keysOf(c.current)
	next := c.newKeys()
	changed, ok := c.changedKeys()
	if !ok || next == nil {
		if c.base == nil || c.base.Content == c.current.Content {
			return nil
		}
		found.By = c.author(nil)
		return found
	}
	if found.RolledBack != nil && c.dropCorrected(changed, c.keysOf(found.RolledBack), next) {
		found.RolledBack = nil
	}
	var lost []string
	for id, was := range changed {
		if next[id].Sum != c.now[id].Sum {
			lost = append(lost, id)
			found.Keys = append(found.Keys, max(c.now[id].Name, was.Name)) // one of them may be empty
		}
	}
	if len(lost) == 0 {
		return nil
	}
	slices.Sort(found.Keys)
	found.By = c.author(lost)
	return found
}

// keysOf returns nil if v has no keys that can be read. A deletion has an empty map.
func (c *comparison) keysOf(v *Version) Keys {
	switch {
	case v.Op == Deleted:
		return Keys{}
	case v.IsErased() || v.DataKey != "":
		return nil
	}
	return c.read(v.Attributes().Type, v.Content)
}

func (c *comparison) newKeys() Keys {
	switch {
	case c.change.Action == Delete:
		return Keys{}
	case c.change.DataKey != "":
		return nil
	}
	return c.read(c.change.Patch.onto(c.current).Type, c.change.Content)
}

// changedKeys returns the keys that have changed since their bases, as they were then. ok is false if a content has no keys.
func (c *comparison) changedKeys() (changed Keys, ok bool) {
	if c.now == nil {
		return nil, false
	}
	changed = Keys{}
	compare := func(then Keys, isCovered func(id string) bool) {
		maps.DeleteFunc(changed, func(id string, _ KeyValue) bool { return isCovered(id) })
		for _, keys := range []Keys{then, c.now} {
			for id := range keys {
				if then != nil && then[id].Sum != c.now[id].Sum && isCovered(id) {
					changed[id] = then[id]
				}
			}
		}
	}
	if c.base != nil && c.base.Content != c.current.Content {
		then := c.keysOf(c.base)
		if then == nil {
			return nil, false
		}
		compare(then, func(string) bool { return true })
	}
	for _, b := range c.keyBases {
		then := c.keysOf(b.version)
		if b.version.IsErased() {
			then = Keys{} // so each key that it has carried counts as changed
		}
		compare(then, func(id string) bool { return slices.Contains(b.keys, keySum(id)) })
	}
	return changed, true
}

// dropCorrected reports whether next alters one of the keys that the rollback of bad has undone, and then removes all of
// them from changed. Others remain if bad has carried only some keys.
func (c *comparison) dropCorrected(changed, bad, next Keys) bool {
	isUndone := func(id string, _ KeyValue) bool { return bad[id].Sum != c.now[id].Sum }
	for id, was := range changed {
		if bad != nil && isUndone(id, was) && next[id].Sum != bad[id].Sum {
			maps.DeleteFunc(changed, isUndone)
			return true
		}
	}
	return false
}

// rolledBack returns the base if only rollbacks have changed the content since, and otherwise nil.
func (c *comparison) rolledBack() *Version {
	base := c.base
	for _, b := range c.keyBases {
		base = newer(base, b.version)
	}
	for v := c.current; v.Content != base.Content; {
		before := c.target.Before(v)
		if before == nil || before.Content != v.Content && !c.target.isRollback(v, before) {
			return nil
		}
		if before.Content == base.Content {
			return before
		}
		v = before
	}
	return nil
}

// author returns the version that has last changed one of the keys, or without keys the content.
func (c *comparison) author(ids []string) *Version {
	v := c.current
	for range maxSearchedVersions {
		before := c.target.Before(v)
		if before == nil {
			break
		}
		if before.Content != v.Content {
			if len(ids) == 0 {
				break
			}
			then := c.keysOf(before)
			if then == nil || slices.ContainsFunc(ids, func(id string) bool { return then[id].Sum != c.now[id].Sum }) {
				break
			}
		}
		v = before
	}
	return v
}
