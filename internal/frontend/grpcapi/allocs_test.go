//go:build !race

package grpcapi

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// The number of runs that are not counted, and of those that are.
const (
	warmRuns    = 100
	countedRuns = 2000
)

// Frequent operations do not allocate more than their limit. The test is not built with the
// race detector, which makes pools drop entries at random.
func TestAllocations(t *testing.T) {
	for _, p := range hotPaths() {
		t.Run(p.name, func(t *testing.T) {
			got := allocations(t, p)
			// In one of about 100 stores, two texts of the requests have the same place in the
			// registry's interner and replace each other. Another store has another hash seed.
			for retries := 3; got > p.most+0.05 && retries > 0; retries-- {
				got = allocations(t, p)
			}
			if got > p.most+0.05 {
				t.Errorf("%.2f allocations, want at most %v", got, p.most)
			}
		})
	}
}

// allocations returns the mean number of allocations of an operation on a new store.
func allocations(t *testing.T, p hotPath) float64 {
	operation := p.prepare(newCounted(t), warmRuns+countedRuns)
	for run := range warmRuns {
		operation(run)
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
	before := mallocs()
	for run := range countedRuns {
		operation(warmRuns + run)
	}
	return float64(mallocs()-before) / countedRuns
}

func mallocs() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}
