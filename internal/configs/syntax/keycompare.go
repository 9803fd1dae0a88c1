package syntax

import (
	"cmp"
	"slices"
	"strings"
)

// Comparison has the differences between the keys of a source and a target.
type Comparison struct {
	OnlyInSource, OnlyInTarget []string
	// OtherSpelling has the keys whose last part the target spells differently. Their values are not compared. Spring
	// ignores the spelling only for the fields of a bean: ${pool.maxSize} does not find pool.max-size, nor does a map.
	OtherSpelling []KeyPair
	// OtherParent has the keys of which only a parent is spelled differently, as in myDb.k and my-db.k. They count as
	// present, because a copy puts a key below the parent that the target has.
	OtherParent []KeyPair
	// Different has the keys that are present in both files, with different values.
	Different []KeyPair
}

// KeyPair is a key as the source and the target spell it.
type KeyPair struct {
	Source, Target string
	// SourceItems and TargetItems are the lengths of two lists in [Comparison.Different]. Otherwise both are 0.
	SourceItems, TargetItems int
}

// StrictID is like [KeyID], but keeps the spelling of the last part of a name. It is the same for myDb.k and my-db.k, but
// not for db.maxSize and db.max-size.
func StrictID(name string) string {
	name = plainName(name)
	last := strings.LastIndexAny(name, ".]") + 1
	return KeyID(name[:last]) + name[last:]
}

// CompareKeys compares the keys of two files. A file has a key if any of its documents does.
func CompareKeys(source, target *File) (c Comparison) {
	sourceKeys, targetKeys := source.Keys(), target.Keys()
	inSource, inTarget := source.entriesByKey(), target.entriesByKey()
	sourceOf, isPaired := pairKeys(sourceKeys, targetKeys)
	for _, key := range sourceKeys {
		if !isPaired[key.Name] {
			c.OnlyInSource = append(c.OnlyInSource, key.Name)
		}
	}
	for _, key := range targetKeys {
		name, ok := sourceOf[key.Name]
		pair := KeyPair{Source: name, Target: key.Name}
		switch {
		case !ok:
			c.OnlyInTarget = append(c.OnlyInTarget, key.Name)
			continue
		case StrictID(name) != StrictID(key.Name):
			c.OtherSpelling = append(c.OtherSpelling, pair)
			continue
		case plainName(name) != plainName(key.Name):
			c.OtherParent = append(c.OtherParent, pair)
		}
		a, b := inSource[plainName(name)], inTarget[plainName(key.Name)]
		if sameValues(a, b) {
			continue
		}
		if isList(a) && isList(b) {
			pair.SourceItems, pair.TargetItems = countItems(a), countItems(b)
		}
		c.Different = append(c.Different, pair)
	}
	return c
}

// pairKeys gives each key at most one partner, and prefers the closest spelling. So if a map has both sms_11 and sms_1_1
// in the source and only sms_11 in the target, sms_1_1 has no partner. The console pairs keys in the same way.
func pairKeys(source, target []Key) (sourceOf map[string]string, isPaired map[string]bool) {
	sourceOf, isPaired = map[string]string{}, map[string]bool{}
	for _, form := range []func(string) string{plainName, StrictID, KeyID} {
		free := map[string]string{}
		for _, key := range slices.Backward(source) {
			if !isPaired[key.Name] {
				free[form(key.Name)] = key.Name
			}
		}
		for _, key := range target {
			if _, ok := sourceOf[key.Name]; ok {
				continue
			}
			if name, ok := free[form(key.Name)]; ok && !isPaired[name] {
				sourceOf[key.Name] = name
				isPaired[name] = true
			}
		}
	}
	return sourceOf, isPaired
}

// entriesByKey returns the entries by the [plainName] of their key.
func (f *File) entriesByKey() map[string][]entry {
	byKey := map[string][]entry{}
	for _, e := range f.entries {
		name := keyOf(plainName(e.name))
		byKey[name] = append(byKey[name], e)
	}
	return byKey
}

// pathInList returns the part of the name that follows the key: [0].uri for routes[0].uri. It is empty outside lists.
func (e *entry) pathInList() string {
	name := plainName(e.name)
	return name[len(keyOf(name)):]
}

// isList reports whether the entries of a key are items that can be counted, unlike those of hosts[]=a,b.
func isList(entries []entry) bool {
	path := entries[0].pathInList()
	return entries[0].yaml.list != nil || path != "" && path != "[]"
}

func countItems(entries []entry) int {
	indexes := map[string]bool{}
	for i := range entries {
		if index, _, ok := strings.Cut(entries[i].pathInList(), "]"); ok {
			indexes[index] = true
		}
	}
	return len(indexes)
}

// sameValues compares the entries of two keys. The order of the fields in a list item does not matter, but their spelling does.
func sameValues(a, b []entry) bool {
	type value struct {
		path, text string
		rewritten  bool
	}
	sorted := func(entries []entry) []value {
		values := make([]value, len(entries))
		for i := range entries {
			values[i] = value{entries[i].pathInList(), entries[i].value, entries[i].rewritten}
		}
		slices.SortStableFunc(values, func(x, y value) int { return cmp.Compare(x.path, y.path) })
		return slices.Compact(values)
	}
	return slices.Equal(sorted(a), sorted(b))
}
