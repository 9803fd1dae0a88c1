package consensus

import (
	"testing"
	"testing/synctest"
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
