// Package losstest marks the failures of tests in which a running instance was lost. scripts/rerun.sh
// forgives a failure that does not repeat, but none with this mark.
package losstest

import (
	"fmt"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Errorf fails a test because a running instance was lost.
func Errorf(t testing.TB, format string, args ...any) {
	t.Helper()
	t.Errorf("INSTANCE LOST: %s", fmt.Sprintf(format, args...))
}

// Check calls [Errorf] for each removal in a history that no client has asked for. All providers must still run.
func Check(t testing.TB, events []opsv1.Event) {
	t.Helper()
	for _, e := range events {
		if e.Kind == "removed" && e.Cause.Kind != "request" {
			Errorf(t, "%s:%d was removed: %s", e.Instance.IP, e.Instance.Port, e.Cause.Text)
		}
	}
}
