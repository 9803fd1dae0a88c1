package v3

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
	"github.com/rollcall-registry/rollcall/test/golden"
)

// TestRecordings replays the recordings of Nacos 3.0.3.
func TestRecordings(t *testing.T) {
	for _, dir := range []string{"v3-3.0.3", "v3-console-3.0.3"} {
		golden.ReplayFrontEnd(t, moderntest.New(t, newAPI).Start(t).URL(), "../../../../test/golden/testdata/"+dir, nil)
	}
}
