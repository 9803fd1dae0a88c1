package arch

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var changelogHeading = regexp.MustCompile(`(?m)^### (.*)`)

// TestChangelogIsForUpgrades checks that each release has its parts in the order in which somebody who upgrades needs them,
// and at most five lines before them.
func TestChangelogIsForUpgrades(t *testing.T) {
	order := []string{"What you must do", "Security", "Highlights", "Changes that scripts can notice"}
	changelog := strings.Join(document(t, "CHANGELOG.md"), "\n")
	for _, release := range strings.Split(changelog, "\n## ")[1:] {
		name, text, _ := strings.Cut(release, "\n")
		beginning, _, _ := strings.Cut(text, "\n### ")
		lines := len(strings.Split(strings.TrimSpace(beginning), "\n"))
		if lines > 5 {
			t.Errorf("CHANGELOG.md: %s begins with %d lines; keep five, and move the others under one of the headings %q", name, lines, order)
		}
		remaining := order
		for _, match := range changelogHeading.FindAllStringSubmatch(text, -1) {
			at := slices.Index(remaining, match[1])
			if at < 0 {
				t.Errorf("CHANGELOG.md: %s has the heading %q; use only %q, in this order", name, match[1], order)
			}
			remaining = remaining[at+1:]
		}
	}
}
