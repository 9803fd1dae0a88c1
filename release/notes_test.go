package main

import (
	"strings"
	"testing"
)

func TestChangesOf(t *testing.T) {
	const changelog = "# Changelog\n\n## Unreleased\n\n- new\n\n## v0.2.0 (2026-12-24)\n\n- two\n\n## v0.1.0\n"
	for version, want := range map[string]string{"v0.2.0": "- two", "v0.3.0": "- new"} {
		if got, err := changesOf(changelog, version); got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", version, got, err, want)
		}
	}
	if got, err := changesOf(strings.Replace(changelog, "- new", "", 1), "v0.3.0"); got != noChanges || err != nil {
		t.Errorf("right after a release: got %q, %v, want %q", got, err, noChanges)
	}
	if got, err := changesOf(changelog, "v0.1.0"); err == nil || !strings.Contains(err.Error(), "v0.1.0") {
		t.Errorf("nothing to say: got %q, %v, want an error that names the version", got, err)
	}
}

func TestVersions(t *testing.T) {
	for _, version := range []string{"", "0.2.0", "v0.2", "v0.2.0+linux", "latest"} {
		r := &release{version: version}
		if err := r.prepare(t.Context(), nil); err == nil || !strings.Contains(err.Error(), `"`+version+`"`) {
			t.Errorf("%q: got %v, want an error that names it", version, err)
		}
	}
}
