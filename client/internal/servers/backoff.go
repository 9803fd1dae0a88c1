package servers

import (
	"math/rand/v2"
	"time"
)

// Backoff is the pause between attempts. The n-th pause is random between zero and Min·2ⁿ⁻¹, at
// most Max, so that many clients that lost the same server do not return at the same time.
type Backoff struct{ Min, Max time.Duration }

// Delay returns the pause after n failures in a row.
func (b Backoff) Delay(n int) time.Duration {
	if n <= 0 {
		return 0
	}
	return rand.N(b.Ceiling(n) + 1)
}

// Ceiling returns the longest pause after n failures in a row. n must be positive.
func (b Backoff) Ceiling(n int) time.Duration {
	if shift := n - 1; shift < 32 && b.Min<<shift < b.Max && b.Min<<shift > 0 {
		return b.Min << shift
	}
	return b.Max
}
