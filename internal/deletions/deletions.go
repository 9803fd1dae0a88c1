// Package deletions remembers what people have deleted, so that a repeated import does not create it again.
//
// It keeps fingerprints instead of names, so a deletion needs 8 bytes. The package is pure.
package deletions

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// Max is the number of deletions that a [List] keeps.
const Max = 100_000

// Fingerprint identifies something that was deleted.
type Fingerprint uint64

// Of returns the fingerprint of a name with several parts. It is stored, so it must not change.
func Of(parts ...string) Fingerprint {
	var text []byte
	for _, part := range parts {
		text = append(binary.AppendUvarint(text, uint64(len(part))), part...)
	}
	sum := sha256.Sum256(text)
	return Fingerprint(binary.BigEndian.Uint64(sum[:]))
}

// List has the newest deletions, the oldest first. Its elements never change, so a snapshot may share it.
type List []Fingerprint

// Has reports whether l has f.
func (l List) Has(f Fingerprint) bool { return slices.Contains(l, f) }

// With returns l with further deletions. Like append, it may use the capacity of l. A repeated deletion
// moves to the end, so that it pushes no other one out.
func (l List) With(added ...Fingerprint) List {
	if len(added) == 0 {
		return l
	}
	sorted := slices.Sorted(slices.Values(added))
	isAdded := func(f Fingerprint) bool {
		_, found := slices.BinarySearch(sorted, f)
		return found
	}
	if slices.ContainsFunc(l, isAdded) {
		l = slices.DeleteFunc(slices.Clone(l), isAdded)
	}
	l = append(l, added...)
	return l[max(len(l)-Max, 0):]
}
