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

// repeats counts equal notes. The first of them is written at once. The others become one record when their time
// is over. Until then, a [journal] has the counts of long series.
type repeats struct {
	write func(part, history.Note) (seq uint64)
	wake  func() // says that a count is unsaved; it must not block
	seed  maphash.Seed

	mu        sync.Mutex                 // taken before the locks of the history
	open      map[part]map[uint64]series // by the hash of the note without its time
	unwritten map[uint64]*tally          // by the sequence number of the first note
	unsaved   map[uint64]*tally          // those of unwritten that the journal needs
}

// tally is the future record of the repeats of a note.
type tally struct {
	history.Note
	saved time.Time // when the journal last got the count
}

// series is a written note whose repeats are being counted.
type series struct {
	seq uint64
	end time.Time
}

func newRepeats(write func(part, history.Note) uint64, wake func()) *repeats {
	return &repeats{
		write: write, wake: wake, seed: maphash.MakeSeed(),
		open: map[part]map[uint64]series{}, unwritten: map[uint64]*tally{}, unsaved: map[uint64]*tally{},
	}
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
		later := r.count(s.seq, n)
		if window > saveInterval && r.unsaved[s.seq] == nil {
			r.unsaved[s.seq] = later
			r.wake()
		}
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

func (r *repeats) count(first uint64, n history.Note) *tally {
	later := r.unwritten[first]
	if later == nil {
		later = &tally{Note: clone(n)}
		later.Repeat = history.Repeat{Of: first, First: n.At}
		r.unwritten[first] = later
	}
	later.Repeat.Count++
	later.Repeat.First = min(later.Repeat.First, n.At) // the wall clock may be set back
	later.Repeat.Last = max(later.Repeat.Last, n.At)
	return later
}

// takeUnsaved returns the changed counts that the journal has not got for saveInterval.
func (r *repeats) takeUnsaved(now time.Time) (counts []history.Repeat) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for seq, later := range r.unsaved {
		if now.Sub(later.saved) >= saveInterval {
			later.saved = now
			counts = append(counts, later.Repeat)
			delete(r.unsaved, seq)
		}
	}
	return counts
}

// saved returns the present counts of the open series that the journal has got.
func (r *repeats) saved() (counts []history.Repeat) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, later := range r.unwritten {
		if !later.saved.IsZero() {
			counts = append(counts, later.Repeat)
		}
	}
	return counts
}

// clone returns a note that shares no memory with a request.
func clone(n history.Note) history.Note {
	for _, text := range []*string{
		&n.Detail, &n.Cause.Op, &n.Cause.Actor, &n.Cause.AccessKey, &n.Cause.Detail,
		&n.Service.Namespace, &n.Config.Namespace, &n.Config.Group, &n.Config.DataID,
	} {
		*text = strings.Clone(*text)
	}
	n.DetailCode = phrase.Code(strings.Clone(string(n.DetailCode)))
	return n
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
				r.write(p, later.Note)
			}
			delete(r.unwritten, s.seq)
			delete(r.unsaved, s.seq)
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
