package deletions

import (
	"slices"
	"testing"
)

func TestListKeepsTheNewest(t *testing.T) {
	var all []Fingerprint
	for f := range Fingerprint(Max) {
		all = append(all, f)
	}
	full := List{}.With(all...)
	l := full.With(0).With(0).With(Max)
	if len(l) != Max || !l.Has(0) || l.Has(1) || !l.Has(2) || !l.Has(Max) {
		t.Errorf("the list has %d deletions, and begins with %v", len(l), l[:2])
	}
	if !slices.Equal(full, all) {
		t.Error("an earlier list has changed")
	}
}

func TestFingerprintsAreStable(t *testing.T) {
	if got := Of("a", "bc"); got != 0xea1cc672b17a5c99 || got == Of("ab", "c") {
		t.Errorf("got %#x", got)
	}
}
