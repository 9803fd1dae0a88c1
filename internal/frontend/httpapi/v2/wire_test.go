package v2

import (
	"flag"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern/moderntest"
)

var update = flag.Bool("update", false, "write the answers of this build into testdata/wire")

func newAPI(p modern.Deps) moderntest.API { return New(p) }

func TestWire(t *testing.T) { moderntest.Wire(t, *update, newAPI) }
