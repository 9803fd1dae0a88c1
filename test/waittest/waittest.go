// Package waittest lets tests wait for a condition that no channel announces, such as the state of a real
// server or socket. Code with timers is tested with [testing/synctest] instead.
package waittest

import (
	"testing"
	"time"
)

// Patience is how long [Until] and [Becomes] wait. Only a test that hangs should reach it, even on a starved machine.
const Patience = time.Minute

// The pause between two checks is a quarter of the time waited so far, within these bounds. So a short wait
// ends promptly, and a long one costs little processor time.
const (
	shortestPause = time.Millisecond
	longestPause  = 100 * time.Millisecond
)

// Until returns once the condition holds, and ends the test if it does not within [Patience]. what describes
// the condition. Call it on the goroutine of the test.
func Until(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	Within(tb, Patience, what, condition)
}

// Within is [Until] for what may take longer than [Patience].
func Within(tb testing.TB, limit time.Duration, what string, condition func() bool) {
	tb.Helper()
	if !poll(limit, condition) {
		tb.Fatalf("not within %v: %s", limit, what)
	}
}

// Becomes reports whether the condition becomes true within [Patience]. It is for callers that report the
// last state themselves.
func Becomes(condition func() bool) bool { return poll(Patience, condition) }

func poll(limit time.Duration, condition func() bool) bool {
	began := time.Now()
	for {
		// The time is read first, so that the last check begins after the limit, however long the process was paused.
		waited := time.Since(began)
		if condition() {
			return true
		}
		if waited >= limit {
			return false
		}
		time.Sleep(min(max(waited/4, shortestPause), longestPause))
	}
}
