//go:build unix

package compat

import (
	"testing"
	"time"
)

// tick is how often conditions are checked at first. Long waits check less often.
const tick = 20 * time.Millisecond

// holds reports whether ok returns true within a time.
func holds(within time.Duration, ok func() bool) bool {
	for began := time.Now(); ; {
		waited := time.Since(began) // read first, so that the last check begins after the limit
		if ok() {
			return true
		}
		if waited > within {
			return false
		}
		time.Sleep(min(max(waited/10, tick), 5*tick))
	}
}

// eventually fails the test if ok does not return true within a time.
func eventually(t *testing.T, within time.Duration, what string, ok func() bool) {
	t.Helper()
	if !holds(within, ok) {
		t.Fatalf("waited %s for %s", within, what)
	}
}

// throughout fails the test if ok returns false within a time.
func throughout(t *testing.T, d time.Duration, what string, ok func() bool) {
	t.Helper()
	if holds(d, func() bool { return !ok() }) {
		t.Fatalf("no longer true: %s", what)
	}
}
