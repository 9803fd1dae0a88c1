package peertest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// InVirtualTime runs a test of whole members like [synctest.Test], but on one processor. The test
// must not be parallel.
//
// All timers of a bubble share one context of the race detector, which can crash if two threads fire
// timers at once (go.dev/issue/78156). Members fire enough timers for that to happen.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	t.Setenv("GOMAXPROCS", "1") // panics in a parallel test, which would slow down the others
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}
