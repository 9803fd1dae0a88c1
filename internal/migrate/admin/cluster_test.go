package admin

import "testing"

// TestProbesWithoutAStatusExpect200 compares a probe of `services probe` with its copy, to which Nacos's API has added the default.
func TestProbesWithoutAStatusExpect200(t *testing.T) {
	t.Parallel()
	source := clusterAnswer{HealthChecker: Probe{Type: "HTTP", Path: "/healthz"}}
	for status, want := range map[int]bool{0: true, 200: true, 204: false} {
		target := clusterAnswer{HealthChecker: Probe{Type: "HTTP", Path: "/healthz", Status: status}}
		if got := source.cluster().Equal(target.cluster()); got != want {
			t.Errorf("beside the status %d, Equal = %t, want %t", status, got, want)
		}
	}
}
