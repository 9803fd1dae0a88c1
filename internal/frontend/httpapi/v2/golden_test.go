package v2

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
	"github.com/rollcall-registry/rollcall/test/golden"
)

// TestRecordings replays the recordings of Nacos 2.5.1.
func TestRecordings(t *testing.T) {
	golden.ReplayFrontEnd(t, moderntest.New(t, newAPI).Start(t).URL(), "../../../../test/golden/testdata/v2-2.5.1", nil)
}
