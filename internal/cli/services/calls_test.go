package services

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestEachCallerHasOneRow(t *testing.T) {
	var out strings.Builder
	callRows(&out, "orders", &opsv1.Calls{Callers: []opsv1.Caller{
		{Name: "billing", Clients: 3}, {Name: "shop", TotalServices: 10, Clients: 2}, {Name: "shop", TotalServices: 4, Clients: 2},
	}}, false)
	if want := "CALLED BY\tCLIENTS\nshop\t4\nbilling\t3\n\n"; !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %q, want the beginning %q", out.String(), want)
	}
}
