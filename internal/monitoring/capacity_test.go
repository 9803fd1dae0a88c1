package monitoring

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/budget"
)

func TestOverloadBlamesMemoryOnlyIfItLacked(t *testing.T) {
	for _, lackedTurn := range []bool{false, true} {
		p := overload(&budget.Usage{Kind: budget.Computation, LackedTurn: lackedTurn})
		if text := fmt.Sprint(p.Summary, p.Cause, p.Advice); strings.Contains(text, "memory") == lackedTurn || strings.Contains(text, "内存") == lackedTurn {
			t.Errorf("a request that lacked a turn (%t): got %s", lackedTurn, text)
		}
	}
}
