package httpd

import (
	"slices"
	"sync"
	"unsafe"
)

// answerMemory limits the memory of large answers that are being written. A body that
// several answers share, such as a cached list, counts once. Parts of up to keepBytes
// do not count.
type answerMemory struct {
	max int64 // bytes

	mu    sync.Mutex
	used  int64
	parts map[*byte]heldPart // large parts, keyed by their first byte
}

// heldPart is a large part of the body of one or more answers.
type heldPart struct {
	size    int64
	answers int // that contain the part
}

func (m *answerMemory) init(most int64) {
	m.max, m.parts = most, map[*byte]heldPart{}
}

// hold counts parts and returns true, or returns false if they would exceed the limit.
func (m *answerMemory) hold(parts ...[]byte) bool {
	if !anyLarge(parts) {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(parts)
	if m.used > m.max {
		m.remove(parts)
		return false
	}
	return true
}

// release undoes hold.
func (m *answerMemory) release(parts ...[]byte) {
	if anyLarge(parts) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.remove(parts)
	}
}

// replace counts now instead of before, even beyond the limit.
func (m *answerMemory) replace(before [3][]byte, now []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add([][]byte{now})
	m.remove(before[:])
}

// reserve counts size bytes of temporary memory until free is called. It returns false
// if they would exceed the limit.
func (m *answerMemory) reserve(size int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.used+size > m.max {
		return false
	}
	m.used += size
	return true
}

func (m *answerMemory) free(size int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used -= size
}

// add and remove are called with m.mu held.
func (m *answerMemory) add(parts [][]byte) {
	for _, p := range parts {
		if !largePart(p) {
			continue
		}
		first := unsafe.SliceData(p)
		h, held := m.parts[first]
		if !held {
			h.size = int64(cap(p))
			m.used += h.size
		}
		h.answers++
		m.parts[first] = h
	}
}

func (m *answerMemory) remove(parts [][]byte) {
	for _, p := range parts {
		if !largePart(p) {
			continue
		}
		first := unsafe.SliceData(p)
		h := m.parts[first]
		if h.answers--; h.answers > 0 {
			m.parts[first] = h
			continue
		}
		delete(m.parts, first)
		m.used -= h.size
	}
}

func largePart(p []byte) bool { return cap(p) > keepBytes }

func anyLarge(parts [][]byte) bool { return slices.ContainsFunc(parts, largePart) }

// holdAnswer counts the memory of the answer until releaseAnswer, and compresses the
// answer. If the limit of that memory is reached, it answers 503 instead.
func (c *conn) holdAnswer() {
	a := &c.x.answer
	parts := a.parts()
	if c.server.answers.hold(parts[:]...) {
		c.x.compress()
		return
	}
	a.reset()
	c.x.SetHeader("Retry-After", "1")
	c.x.Text(503, "the server is sending too many large answers; try again")
}

// releaseAnswer drops the body of the answer after it was written.
func (c *conn) releaseAnswer() {
	a := &c.x.answer
	parts := a.parts()
	c.server.answers.release(parts[:]...)
	a.body, a.more = nil, [2][]byte{}
}
