package waittest

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBecomes(t *testing.T) {
	for name, tt := range map[string]struct {
		trueAfter time.Duration
		checkTime time.Duration
		want      bool
		within    time.Duration
	}{
		"at once":                   {0, 0, true, 0},
		"soon":                      {8 * time.Millisecond, 0, true, 10 * time.Millisecond},
		"late":                      {30 * time.Second, 0, true, 30*time.Second + longestPause},
		"never":                     {time.Hour, 0, false, Patience + longestPause},
		"after a check that stalls": {time.Second, 2 * Patience, true, 4*Patience + shortestPause},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				got := Becomes(func() bool {
					holds := time.Since(began) >= tt.trueAfter
					time.Sleep(tt.checkTime)
					return holds
				})
				if took := time.Since(began); got != tt.want || took > tt.within {
					t.Errorf("got %t after %v, want %t within %v", got, took, tt.want, tt.within)
				}
			})
		})
	}
}
