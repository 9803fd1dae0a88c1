package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLagsCorrectOnlyTheBatchesBeforeTheirStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock logClock
		var lags clockLags
		lags.noteBatch(1000)
		lags.resume()
		clock.advance(2000)
		lags.noteBatch(2000)
		lags.advance(&clock, 36_000, true) // this report has waited for a second
		lags.advance(&clock, 37_000, false)
		known, _ := lags.get()
		for dated, want := range map[int64]int64{1000: 1000, 2000: 37_000, 35_000: 35_000} {
			if got := known.Correct(dated); got != want {
				t.Errorf("%d is corrected to %d, want %d", dated, got, want)
			}
		}
	})
}

func TestOnlyAMemberThatMayHaveServedWaitsForLags(t *testing.T) {
	for name, tt := range map[string]struct {
		alone   time.Duration
		lagFrom int64
		want    bool
	}{
		"restarted with the others": {time.Second, 1000, false},
		"started long before them":  {time.Minute, 1000, true},
		"ran during a later outage": {time.Second, 5000, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lags clockLags
			lags.noteBatch(1000)
			time.Sleep(tt.alone)
			lags.resume()
			lags.learn(leadership{}, Lags{{From: tt.lagFrom, To: 6000, By: 500}})
			if got := lags.hasOutlasted(); got != tt.want {
				t.Errorf("%s: got %v", name, got)
			}
		})
	}
}
