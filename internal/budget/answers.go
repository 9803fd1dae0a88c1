package budget

import (
	"slices"
	"unsafe"
)

// smallPart is the size up to which a part of an answer does not count, in bytes.
const smallPart = 64 << 10

// sharedPart is a large part of one or more answers.
type sharedPart struct {
	size    int64
	answers int // that contain the part
}

// TakeAnswer counts the parts of an answer as [Answers] until [Budget.ReleaseAnswer]. A part that
// several answers share, such as a cached list, counts once. TakeAnswer does not wait, and takes
// no lock for a small answer. The error has the code Unavailable.
func (b *Budget) TakeAnswer(parts ...[]byte) error {
	if !slices.ContainsFunc(parts, isLarge) {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	added := b.addParts(parts)
	if p := &b.pools[Answers]; added > 0 && (p.used > p.limit || b.total > b.room) {
		b.removeParts(parts)
		return b.refuse(Answers, added)
	}
	return nil
}

// ReleaseAnswer undoes [Budget.TakeAnswer].
func (b *Budget) ReleaseAnswer(parts ...[]byte) {
	if !slices.ContainsFunc(parts, isLarge) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeParts(parts)
	b.admit()
}

// ReplaceAnswer counts a smaller form of an answer instead of its parts. It cannot fail.
func (b *Budget) ReplaceAnswer(parts [][]byte, smaller []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addParts([][]byte{smaller})
	b.removeParts(parts)
}

func isLarge(part []byte) bool { return cap(part) > smallPart }

// addParts returns the bytes that were not counted before. The caller holds b.mu.
func (b *Budget) addParts(parts [][]byte) (added int64) {
	for _, part := range parts {
		if !isLarge(part) {
			continue
		}
		first := unsafe.SliceData(part)
		shared, counted := b.shared[first]
		if !counted {
			shared.size = int64(cap(part))
			added += shared.size
		}
		shared.answers++
		b.shared[first] = shared
	}
	b.add(Answers, added)
	return added
}

// removeParts undoes addParts. The caller holds b.mu.
func (b *Budget) removeParts(parts [][]byte) {
	for _, part := range parts {
		if !isLarge(part) {
			continue
		}
		first := unsafe.SliceData(part)
		shared := b.shared[first]
		shared.answers--
		if shared.answers > 0 {
			b.shared[first] = shared
			continue
		}
		delete(b.shared, first)
		b.add(Answers, -shared.size)
	}
}
