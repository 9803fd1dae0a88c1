package inspect

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

func TestWhyOverdue(t *testing.T) {
	for _, tt := range []struct {
		expiresIn int64
		kind      string
		explains  bool
	}{{0, opsv1.WarnMember, true}, {1, opsv1.WarnMember, false}, {0, opsv1.WarnCertificate, false}} {
		var c opsv1.Candidate
		c.IP = "10.0.0.7"
		c.SinceBeat = new(int64(242_000))
		c.ExpiresIn = &tt.expiresIn
		got := whyOverdue([]opsv1.Candidate{c}, func() []opsv1.Warning { return []opsv1.Warning{{Kind: tt.kind, Text: "member b is down"}} })
		if explains := strings.Contains(got, "4m2s ago") && strings.Contains(got, "member b is down"); explains != tt.explains {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
