package catalog

import (
	"strings"
	"testing"
)

// A member that stored a version before its upgrade to v0.4.0 lacks the code of the warning, and members compare their digests.
func TestWarningCodeIsStoredButNotCompared(t *testing.T) {
	const code = `{"code":"x"}`
	current := New()
	write(t, current, 1, Change{Key: named("a"), Content: "1", Warning: "why", WarningCode: code})
	earlier := New()
	write(t, earlier, 1, Change{Key: named("a"), Content: "1", Warning: "why"})

	digest := func(c *Catalog) string {
		var text strings.Builder
		if err := c.Snapshot(Digest)(&text); err != nil {
			t.Fatal(err)
		}
		return text.String()
	}
	if got, want := digest(current), digest(earlier); got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
	if got := restored(t, snapshot(t, current)).Get(named("a")).Live("").WarningCode; got != code {
		t.Errorf("after a restore, the code is %q, want %q", got, code)
	}
}
