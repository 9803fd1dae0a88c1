package syntax

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Only Spring takes the key sql.show and a key show below sql for the same. So a copy keeps the levels of its source.

// levels says how a YAML file nests one key. The zero value is for a key without such a source.
type levels struct {
	source *File
	// inner says which parts of the name continue a dotted key instead of beginning a level. It counts from the last
	// part, because the target may have some of the parents. For sql.show below props, it is [true false false].
	inner []bool
}

// levelsOf returns the levels of a key, which is written at a node.
func (f *File) levelsOf(name string, key *yaml.Node) levels {
	l := levels{source: f}
	for key != nil {
		text := followAlias(key).Value
		for i := range slices.Backward(namePart.FindAllString(text, -1)) {
			l.inner = append(l.inner, i > 0)
		}
		name = strings.TrimSuffix(strings.TrimSuffix(name, text), ".")
		key = f.keyAbove(name, key)
	}
	return l
}

// keyAbove returns the key of the mapping that has a name and contains a key, or nil for a document.
func (f *File) keyAbove(name string, key *yaml.Node) (above *yaml.Node) {
	if name == "" {
		return nil
	}
	for i := range f.branches {
		b := &f.branches[i]
		if b.name != name {
			continue
		}
		if slices.Contains(followAlias(b.node).Content, key) {
			return b.key
		}
		above = b.key // it may have the key through <<
	}
	return above
}

// continuesAt reports whether the first of the last n parts of the name continues a dotted key.
func (l levels) continuesAt(n int) bool { return 0 < n && n <= len(l.inner) && l.inner[n-1] }

// avoids reports whether the key must not go below a mapping of the target. That is so if the source has this mapping
// too, and still writes the key beside it. Otherwise the key follows the target, which nests it differently anyway.
func (l levels) avoids(name string, parent *branch) bool {
	return l.continuesAt(len(namePart.FindAllString(name, -1))-len(namePart.FindAllString(parent.name, -1))) &&
		slices.ContainsFunc(l.source.branches, func(b branch) bool { return b.id == parent.id })
}

// join returns the keys to write for the last parts of the name.
func (l levels) join(parts []string) (keys []string) {
	for i, part := range parts {
		if i > 0 && l.continuesAt(len(parts)-i) {
			keys[len(keys)-1] = joinName(keys[len(keys)-1], part)
		} else {
			keys = append(keys, part)
		}
	}
	return keys
}
