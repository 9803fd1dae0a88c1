package catalog

import (
	"slices"
	"strings"
	"testing"
)

func eraseVersions(t *testing.T, c *Catalog, name string, versions ...int64) {
	t.Helper()
	if applied := c.erase(&Erase{Key: named(name), Versions: versions}); applied.Err != nil {
		t.Fatal(applied.Err)
	}
}

// afterRestore returns what a restore of backup makes of c, which must not have the text "hush".
func afterRestore(t *testing.T, c *Catalog, backup string, wantKept ...Key) *Catalog {
	t.Helper()
	var section strings.Builder
	kept, err := c.RepeatErasures(&section, strings.NewReader(backup))
	if err != nil || !slices.Equal(kept, wantKept) || strings.Contains(section.String(), "hush") {
		t.Fatalf("kept %v with the error %v, want %v and no secret in\n%s", kept, err, wantKept, &section)
	}
	return restored(t, section.String())
}

func TestRestoreRepeatsErasures(t *testing.T) {
	c := New()
	write(t, c, 1, Change{Key: named("b"), Content: "old"})
	before := snapshot(t, c)
	write(t, c, 2, Change{Key: named("a"), Content: "hush"})
	served := snapshot(t, c)
	write(t, c, 3, Change{Key: named("a"), Content: "mended"})
	inHistory := snapshot(t, c)
	write(t, c, 4, Change{Key: named("a"), Content: "newest"})
	write(t, c, 5, Change{Key: named("b"), Content: "new"})
	eraseVersions(t, c, "a", 1)

	next := afterRestore(t, c, inHistory)
	if a := next.Get(named("a")); !a.Version(1).IsErased() || a.Current.Content != "mended" {
		t.Errorf("with the secret in the history, got %+v", a)
	}
	next = afterRestore(t, c, served, c.Get(named("a")).Key)
	if next.Get(named("a")).Current.Content != "newest" || next.Get(named("b")).Current.Content != "old" {
		t.Errorf("with the secret in force, got\n%s", snapshot(t, next))
	}

	// The erasure outlasts its version. The other key then uses the IDs of that version again.
	next = afterRestore(t, c, before)
	if got := afterRestore(t, next, served, c.Get(named("a")).Key).Get(named("a")); got != nil {
		t.Errorf("a configuration that did not exist is %+v", got)
	}
	write(t, next, 6, Change{Key: named("c"), Content: "1"})
	write(t, next, 7, Change{Key: named("a"), Content: "anew"})
	write(t, c, 8, Change{Key: named("d"), Content: "1"})
	branch := restored(t, served)
	write(t, branch, 9, Change{Key: named("d"), Content: "1"})
	next = afterRestore(t, next, snapshot(t, branch), c.Get(named("a")).Key)
	for _, config := range next.List("", "") {
		if next.ByID(config.Current.ID) != config || next.ByID(config.ID) != config || config.Current.ID > next.LastID() {
			t.Errorf("%s shares an ID:\n%s", config.Key, snapshot(t, next))
		}
	}
}

func TestRestoreKeepsContentsThatWereNotErased(t *testing.T) {
	c := New()
	for at, content := range []string{"same", "other", "same"} {
		write(t, c, int64(at+1), Change{Key: named("a"), Content: content})
	}
	backup := snapshot(t, c)
	eraseVersions(t, c, "a", 1)
	if a := afterRestore(t, c, backup).Get(named("a")); !a.Version(1).IsErased() || a.Current.Content != "same" {
		t.Errorf("got %+v", a)
	}
}

// The damaged line shows that a backup which has all erasures is copied without being decoded.
func TestBackupWithAllErasuresIsOnlyCopied(t *testing.T) {
	c := New()
	write(t, c, 1, Change{Key: named("a"), Content: "hush"})
	write(t, c, 2, Change{Key: named("a"), Content: "mended"})
	eraseVersions(t, c, "a", 1)
	backup := snapshot(t, c) + "damaged\n"
	var section strings.Builder
	if _, err := c.RepeatErasures(&section, strings.NewReader(backup)); err != nil || section.String() != backup {
		t.Errorf("got %v and\n%s", err, &section)
	}
}
