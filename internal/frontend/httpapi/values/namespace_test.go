package values

import (
	"regexp"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestNewNamespaceID(t *testing.T) {
	form := regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	a, b := NewNamespaceID(), NewNamespaceID()
	if !form.MatchString(a) || !form.MatchString(b) || a == b {
		t.Errorf("got %s and %s, want two random UUIDs", a, b)
	}
	if err := registry.CheckNamespace(a); err != nil {
		t.Error(err)
	}
}

func TestLabelError(t *testing.T) {
	for _, tt := range []struct {
		fault      naming.LabelFault
		text, code string
	}{
		{naming.LabelFault{Reason: "it is long", Length: 129, Limit: 128}, "Param 'n' is illegal, it is long.", "value-too-long"},
		{naming.LabelFault{Reason: "it is odd"}, "Param 'n' is illegal, it is odd.", ""},
	} {
		err := LabelError("n", &tt.fault)
		if err.Error() != tt.text || err.Code.Name() != tt.code {
			t.Errorf("got %q with the code %q, want %q with %q", err, err.Code.Name(), tt.text, tt.code)
		}
	}
}
