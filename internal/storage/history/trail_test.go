package history

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// withTrails opens a small history in dir with two trails.
func withTrails(t *testing.T, dir string) *testLog {
	t.Helper()
	cfg := quick(filepath.Join(dir, "history"))
	cfg.BacklogBytes = 16 << 20
	cfg.TotalBytes = cfg.SegmentBytes
	l, err := New(cfg, discard())
	must(t, err)
	for _, name := range []string{"a", "b"} {
		_, err := l.AddTrail(filepath.Join(dir, "audit", name), 32<<10, time.Hour, time.Minute)
		must(t, err)
	}
	must(t, l.Open(0))
	l.SetRecoveryFloor(math.MaxUint64)
	return &testLog{Log: l}
}

func TestTrailsOutliveTheHistory(t *testing.T) {
	dir := t.TempDir()
	h := withTrails(t, dir).run(t)
	var copied []uint64
	for i := range 150 {
		copied = append(copied, h.Note(Note{Kind: AccountChanged}, h.trails[i%3/2]))
		h.emit(3)
	}
	must(t, h.stop())
	h = withTrails(t, dir)
	recent := h.paged(t, Filter{OldestFirst: true})
	if recent[0] <= copied[0] {
		t.Fatalf("the history still begins at %d", recent[0])
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(copied, recent))))
	for _, oldestFirst := range []bool{true, false} {
		for _, limit := range []int{1, 7, 1000} {
			if got := h.paged(t, Filter{Trails: true, OldestFirst: oldestFirst, Limit: limit}); !slices.Equal(got, all) {
				t.Errorf("pages of %d: got %v, want %v", limit, got, all)
			}
			if got := h.paged(t, Filter{OnlyTrails: true, OldestFirst: oldestFirst, Limit: limit}); !slices.Equal(got, copied) {
				t.Errorf("pages of %d of the trails: got %v, want %v", limit, got, copied)
			}
		}
		slices.Reverse(all)
		slices.Reverse(copied)
	}

	must(t, os.RemoveAll(filepath.Join(dir, "history")))
	if got := withTrails(t, dir).LastSeq(); got <= slices.Max(copied) {
		t.Errorf("without its files, the history begins at %d, which the trails have passed", got)
	}
}

func TestTrailCountsItsLostRecords(t *testing.T) {
	h := withTrails(t, t.TempDir())
	trail := h.trails[0]
	trail.mem.limit = 16 << 10
	const notes = 500
	for range notes {
		h.Note(Note{Kind: LoggedIn}, trail)
		h.Note(Note{Kind: ConfigFetched}, nil)
	}
	must(t, h.run(t).stop())
	page, err := h.Query(t.Context(), Filter{OnlyTrails: true, OldestFirst: true, Limit: notes})
	must(t, err)
	lost := page.Records[0].Count
	if kept := uint64(len(page.Records) - 1); lost == 0 || lost+kept != notes || trail.Stats().Lost != lost {
		t.Errorf("%d records are kept and %d lost, want %d in all; %+v", kept, lost, notes, trail.Stats())
	}
}

// A burst leaves the writer no idle time for its compressions.
func TestTrailStaysFullAfterABurst(t *testing.T) {
	dir := t.TempDir()
	h := withTrails(t, dir)
	for range 5000 {
		h.Note(Note{Kind: LoggedIn}, h.trails[0])
	}
	w := &writer{Log: h.trails[0]}
	must(t, w.finish())
	for range len(w.segments) {
		w.compressNext()
	}
	trail := withTrails(t, dir).trails[0]
	if _, isFull := trail.Reach(); !isFull || trail.segments[0].first < 10 {
		t.Errorf("the trail begins at %d, and isFull is %v; want a full trail without its first records", trail.segments[0].first, isFull)
	}
}
