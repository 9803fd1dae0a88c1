package flaky

import (
	"flag"
	"os"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/test/losstest"
)

var (
	once  = flag.String("once", "", "a new folder; without it, the test fails each time")
	cause = flag.String("cause", "", "of the removal in the history of a failed run")
)

func TestFlaky(t *testing.T) {
	if os.IsExist(os.Mkdir(*once, 0o700)) {
		return
	}
	t.Error("a call has timed out")
	losstest.Check(t, []opsv1.Event{{Kind: "removed", Instance: &opsv1.ChangedInstance{}, Cause: opsv1.Cause{Kind: *cause}}})
}
