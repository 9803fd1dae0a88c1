//go:build !race

package v1

import (
	"runtime"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
)

// TestAllocations limits the allocations of the most frequent requests. It does not run
// under the race detector, which makes sync.Pool drop items at random. Fractions are for the
// copied parameters, whose memory is allocated for several requests at a time.
func TestAllocations(t *testing.T) {
	for _, tt := range []struct {
		name, method, target string
		most                 float64
	}{
		{"light beat", "PUT", benchLightBeat, 0.05},
		{"full beat", "PUT", benchFullBeat(), 0.35},
		{"list of 1", "GET", listTarget(1, ""), 0.05},
		{"list of 10", "GET", listTarget(10, ""), 0.05},
		{"list of 10 in a cluster", "GET", listTarget(10, "DEFAULT"), 1.05},
		{"list of 10 subscribed", "GET", listTarget(10, "") + "&udpPort=50000", 1.05},
		{"register again", "POST", "/nacos/v1/ns/instance?" + benchRegistration + "&ip=10.0.0.1", 1.15}, // the metadata
	} {
		s := newTestAPI(t, httpapitest.Running(time.Now()))
		for _, n := range []int{1, 10} {
			fillService(t, s, n)
		}
		request := []byte(tt.method + " " + tt.target + benchHeaders)
		checkAnswer(t, httpapitest.Replay(s.http, request, 1))
		const requests = 10_000
		before := mallocs()
		httpapitest.Replay(s.http, request, requests)
		// The tolerance is for the connection and for other goroutines of the test.
		if n := float64(mallocs()-before) / requests; n > tt.most+0.05 {
			t.Errorf("%s: %.2f allocations a request, want at most %v", tt.name, n, tt.most)
		}
	}
}

func mallocs() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}
