package grpcapi

import (
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// A provider may read its own entry from a list, and register that object again.
func TestChecksumOfAListIsNotStored(t *testing.T) {
	const computed, sum = "10.0.0.1#80#DEFAULT#g@@orders", "#0123abcd"
	for _, tt := range []struct{ service, sent, want string }{
		{"orders", computed, computed},
		{"orders", computed + sum, computed},
		{"orders", computed + strings.Repeat(sum, 120), computed},
		{"orders", "10.0.0.2#81#null#orders" + sum, "10.0.0.2#81#null#orders"},
		{"orders" + sum, computed + sum + sum, computed + sum},
		{"orders", computed + "#canary-1", computed + "#canary-1"},
		{"orders", "10.0.0.1#80#DEFAULT" + sum, "10.0.0.1#80#DEFAULT" + sum},
		{"orders", "a#b#c#d" + sum, "a#b#c#d" + sum},
		{"orders", sum, sum},
	} {
		got, err := instanceOf(&grpcv2.Instance{IP: "10.0.0.1", Port: 80, ID: tt.sent}, registry.ServiceKey{Group: "g", Name: tt.service})
		if err != nil || got.OwnID() != tt.want {
			t.Errorf("%.80s is stored as %q (error: %v), want %q", tt.sent, got.OwnID(), err, tt.want)
		}
	}
}
