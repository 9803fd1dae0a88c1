package services

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestLongDetailIsWhole(t *testing.T) {
	t.Parallel()
	detail := "alice may not read " + strings.Repeat("com.example.", 8)
	e := entry{event: &opsv1.Event{Kind: "access refused", Detail: detail}}
	if _, _, about, why := e.words(); !strings.Contains(about+why, detail) {
		t.Errorf("the columns are %q and %q, want the whole detail", about, why)
	}
}
