package history

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	minChunkBytes = 4 << 10
	// maxChunkBytes limits the size of a write to a file, and the number of records that
	// are dropped at once when a limit is reached.
	maxChunkBytes = 64 << 10
	// lineRoom is the free space that a chunk needs to take another record. A usual record
	// needs a third of it; a larger one makes the chunk grow.
	lineRoom = 1 << 10
	// spareChunks is the number of chunks kept for reuse, so that a steady stream of
	// records creates no garbage.
	spareChunks = 4
)

// chunk holds consecutive encoded records. Appended bytes never change, so a slice of them,
// taken under the lock, can be read without it while the chunk is held.
type chunk struct {
	buf            []byte
	first, last    uint64 // sequence numbers; first is 0 while empty
	earlier, count uint64 // the records that were appended before the chunk, and to it
	times          span
	written        int // bytes that are in a segment
	users          int // number of readers, including the writer; buf is not reused while above 0
}

// memory holds the recent history and the unwritten records in one list of chunks. It does
// no locking.
type memory struct {
	chunkBytes int
	keep       int // limit of the recent history, in bytes
	limit      int // limit including the backlog, in bytes

	chunks   []*chunk // oldest first
	bytes    int      // capacity of all chunks
	spare    []*chunk // empty ones
	appended uint64   // all records so far; the numbers of a trail have gaps, so they do not tell
}

// tail returns the chunk for the next record.
func (m *memory) tail() *chunk {
	if n := len(m.chunks); n > 0 {
		c := m.chunks[n-1]
		if len(c.buf)+lineRoom <= m.chunkBytes || c.first == 0 {
			return c
		}
	}
	c := m.newChunk()
	m.chunks = append(m.chunks, c)
	m.bytes += cap(c.buf)
	return c
}

func (m *memory) newChunk() *chunk {
	if n := len(m.spare); n > 0 {
		c := m.spare[n-1]
		m.spare = m.spare[:n-1]
		return c
	}
	return &chunk{buf: make([]byte, 0, m.chunkBytes)}
}

// append encodes one record and returns its size.
func (m *memory) append(seq uint64, e *registry.Event, extra *noteFields) int {
	c := m.tail()
	size := len(c.buf)
	room := cap(c.buf)
	c.buf = appendNote(c.buf, seq, e, 0, extra)
	m.bytes += cap(c.buf) - room
	if c.first == 0 {
		c.first = seq
		c.earlier = m.appended
	}
	m.appended++
	c.count++
	c.last = seq
	c.times.add(e.At.Wall)
	return len(c.buf) - size
}

// trim drops the oldest chunks: written ones beyond the limit of the recent history, and
// any beyond the limit of the backlog. onDisk is the last sequence number in a segment. The
// newest chunk is always kept.
func (m *memory) trim(onDisk uint64) {
	n := 0
	for n < len(m.chunks)-1 {
		c := m.chunks[n]
		if m.bytes <= m.keep || m.bytes <= m.limit && c.last > onDisk {
			break
		}
		m.bytes -= cap(c.buf)
		m.recycle(c)
		n++
	}
	m.chunks = slices.Delete(m.chunks, 0, n)
}

// recycle keeps c for reuse, unless it is being read or has grown.
func (m *memory) recycle(c *chunk) {
	if c.users == 0 && cap(c.buf) == m.chunkBytes && len(m.spare) < spareChunks {
		*c = chunk{buf: c.buf[:0]}
		m.spare = append(m.spare, c)
	}
}

// first returns the sequence number of the oldest record in memory. ok is false if there is
// none.
func (m *memory) first() (seq uint64, ok bool) {
	if len(m.chunks) == 0 || m.chunks[0].first == 0 {
		return 0, false
	}
	return m.chunks[0].first, true
}

// span is a range of wall times in milliseconds. Its records need not be in the order of
// time, because the wall clock may be set back.
type span struct {
	min, max int64
	known    bool
}

func (s *span) add(at int64) {
	if !s.known {
		*s = span{min: at, max: at, known: true}
		return
	}
	s.min = min(s.min, at)
	s.max = max(s.max, at)
}

// overlaps reports whether s may contain a time between from and until, both included. An
// unknown span may contain any time.
func (s *span) overlaps(from, until int64) bool {
	return !s.known || s.min <= until && s.max >= from
}
