package audit

import (
	"hash/maphash"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// Equal notes within shortWindow are counted. longWindow is for those that programs repeat without end.
	shortWindow = time.Minute
	longWindow  = time.Hour
	// readWindow is for reads of one version. A repeat discloses nothing new, and one program may repeat thousands.
	readWindow = 24 * time.Hour
	// maxSeries limits the different notes of one part that are counted at a time. Further ones are written one by one.
	maxSeries = 50_000
)

// repeats counts equal notes. The first of them is written at once, so that a crash loses only a count.
// The others become one record when their time is over.
type repeats struct {
	write func(part, history.Note) (seq uint64)
	seed  maphash.Seed

	mu        sync.Mutex                 // taken before the locks of the history
	open      map[part]map[uint64]series // by the hash of the note without its time
	unwritten map[uint64]*history.Note   // the record of the repeats, by the sequence number of the first note
}

// series is a written note whose repeats are being counted.
type series struct {
	seq uint64
	end time.Time
}

func newRepeats(write func(part, history.Note) uint64) *repeats {
	return &repeats{write: write, seed: maphash.MakeSeed(), open: map[part]map[uint64]series{}, unwritten: map[uint64]*history.Note{}}
}

// add counts a note that repeats an earlier one, and writes any other. It returns false, and does neither, if the
// note is new and exceeds the quota. A nil quota has no limit.
func (r *repeats) add(p part, n history.Note, window time.Duration, q *quota) bool {
	timeless := n
	timeless.At = 0
	key := maphash.Comparable(r.seed, timeless)
	r.mu.Lock()
	defer r.mu.Unlock()
	if s, ok := r.open[p][key]; ok {
		r.count(s.seq, n)
		return true
	}
	now := time.Now()
	if !q.take(now) {
		return false
	}
	seq := r.write(p, n)
	if r.open[p] == nil {
		r.open[p] = map[uint64]series{}
	}
	if len(r.open[p]) < maxSeries {
		r.open[p][key] = series{seq: seq, end: now.Add(window)}
	}
	return true
}

func (r *repeats) count(first uint64, n history.Note) {
	later := r.unwritten[first]
	if later == nil {
		later = clone(n)
		later.Repeat = history.Repeat{Of: first, First: n.At}
		r.unwritten[first] = later
	}
	later.Repeat.Count++
	later.Repeat.First = min(later.Repeat.First, n.At) // the wall clock may be set back
	later.Repeat.Last = max(later.Repeat.Last, n.At)
}

// clone returns a note that shares no memory with a request.
func clone(n history.Note) *history.Note {
	for _, text := range []*string{
		&n.Detail, &n.Cause.Op, &n.Cause.Actor, &n.Cause.Detail, &n.Service.Namespace, &n.Config.Namespace, &n.Config.Group, &n.Config.DataID,
	} {
		*text = strings.Clone(*text)
	}
	n.DetailCode = phrase.Code(strings.Clone(string(n.DetailCode)))
	return &n
}

// endBefore writes the counts of the series that end before a time, and forgets those series. The records get the
// present wall time, because the histories of members are merged by time. Readers are shown the time of the last repeat.
func (r *repeats) endBefore(limit time.Time, wall int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, open := range r.open {
		for key, s := range open {
			if s.end.After(limit) {
				continue
			}
			if later := r.unwritten[s.seq]; later != nil {
				later.At = wall
				r.write(p, *later)
			}
			delete(r.unwritten, s.seq)
			delete(open, key)
		}
		if len(open) == 0 {
			delete(r.open, p) // a map keeps the memory of a burst
		}
	}
}

// uncounted implements [history.Filter.Uncounted].
func (r *repeats) uncounted(seq uint64) history.Repeat {
	r.mu.Lock()
	defer r.mu.Unlock()
	if later := r.unwritten[seq]; later != nil {
		return later.Repeat
	}
	return history.Repeat{}
}

// quota limits the different notes in each minute. The lock of [repeats] guards it.
type quota struct {
	limit, used int
	began       time.Time
}

func (q *quota) take(now time.Time) bool {
	if q == nil {
		return true
	}
	if now.Sub(q.began) >= time.Minute {
		q.began = now
		q.used = 0
	}
	q.used++
	return q.used <= q.limit
}
