//go:build unix

package compat

import (
	"testing"
	"time"
)

// tick is how often conditions are checked.
const tick = 20 * time.Millisecond

// holds reports whether ok returns true within a time.
func holds(within time.Duration, ok func() bool) bool {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	deadline := time.Now().Add(within)
	for !ok() {
		if time.Now().After(deadline) {
			return false
		}
		<-ticker.C
	}
	return true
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
