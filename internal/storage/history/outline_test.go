package history

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// uncompressed returns a history whose only segment takes all records of a test.
func uncompressed(t *testing.T) *testLog {
	cfg := quick(t.TempDir())
	cfg.BacklogBytes = maxBacklog
	cfg.SegmentBytes = 8 << 20
	cfg.TotalBytes = 64 << 20
	return newTestLog(t, cfg, 0).run(t)
}

// awaitWrite returns when all records are in the file.
func (h *testLog) awaitWrite(t *testing.T) {
	t.Helper()
	waittest.Until(t, "the records are written", func() bool {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.settled() == h.mem.appended
	})
}

func TestQueriesSkipBlocksOfTheNewestSegment(t *testing.T) {
	h := uncompressed(t)
	rare := registration(90_000)
	rare.Service.Name = "rare"
	for round := 1; round <= 3; round++ { // the segment grows between the queries
		h.Emit(rare)
		h.emit(3000)
		h.awaitWrite(t)
		f := Filter{Service: "rare", Limit: 1}
		var want []uint64
		for _, r := range h.all(t) {
			if f.matches(&r) {
				want = append(want, r.Seq)
			}
		}
		for _, f.OldestFirst = range []bool{true, false} {
			if got := h.paged(t, f); len(got) != round || !slices.Equal(got, want) {
				t.Errorf("round %d, %+v: got %v, want %v", round, f, got, want)
			}
			slices.Reverse(want)
		}
		end, err := h.scan(t.Context(), *wholeScan(&f))
		if most := int64(round+1) * outlineBytes; err != nil || end.bytes > most {
			t.Errorf("round %d: read %d bytes, %v; want at most %d", round, end.bytes, err, most)
		}
	}
}

// The outline misses no record, also while it is extended by queries that have seen more of the file.
func TestOutlineHasAllRecords(t *testing.T) {
	h := uncompressed(t)
	h.emit(2000)
	h.awaitWrite(t)
	earlier, retained := h.capture()
	defer h.release(retained...)
	h.emit(2000)
	h.awaitWrite(t)
	var wg sync.WaitGroup
	for _, backwards := range []bool{false, true} {
		wg.Go(func() {
			s, visited := wholeScan(&Filter{}), 0
			s.backwards = backwards
			s.visit = func([]byte, head) bool { visited++; return true }
			if _, err := h.scan(t.Context(), *s); err != nil || visited != 4001 {
				t.Errorf("backwards %v: visited %d records, %v; want 4001", backwards, visited, err)
			}
		})
	}
	wg.Wait()
	var end scanned
	must(t, h.scanPart(t.Context(), wholeScan(&Filter{}), &earlier[0], &end))
	if end.last != earlier[0].last || end.bytes > earlier[0].size {
		t.Errorf("the earlier scan read %d bytes up to record %d, want at most %d up to %d", end.bytes, end.last, earlier[0].size, earlier[0].last)
	}
}

func TestPublishesAreNotMistakenForServices(t *testing.T) {
	h := publishes(t, 6000)
	f := Filter{Configs: true, Kinds: []Kind{ConfigChanged, registry.InstanceRegistered}, DataIDs: []string{"none"}}
	for i := range 100 {
		f.Services = append(f.Services, fmt.Sprint("orders.yaml.", 30*i)) // each frame has such a term
	}
	slices.Sort(f.Services)
	end, err := h.scan(t.Context(), *wholeScan(&f))
	if most := int64(2 * outlineBytes); err != nil || end.bytes > most {
		t.Errorf("read %d bytes, %v; want at most %d", end.bytes, err, most)
	}
}
