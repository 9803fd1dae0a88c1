package admin

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

func TestSealedValuesAreNotCopiedToNacos(t *testing.T) {
	ring, err := (*sealed.Ring)(nil).With(sealed.NewKey(1))
	if err != nil {
		t.Fatal(err)
	}
	for name, v := range map[string]Version{
		"sealed": {Content: "p: " + ring.Seal(sealed.Name{}, "hunter2")},
		"opened": {Content: "p: hunter2", sealed: []sealedPart{{Span: sealed.Span{Start: 3, End: 10}}}},
	} {
		change := &Change{Want: Config{Versions: map[string]Version{"": v}}}
		if err := New("nacos", nil).nacosWrite(t.Context(), 0, change); !Refused(err) {
			t.Errorf("%s: got %v, want a refusal before any request", name, err)
		}
	}
}
