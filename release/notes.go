package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// writeNotes writes the release notes: what CHANGELOG.md says of this version.
func (r *release) writeNotes() error {
	changelog, err := os.ReadFile(filepath.Join(r.source, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	changes, err := changesOf(string(changelog), r.version)
	if err != nil {
		return err
	}
	return r.write("RELEASE-NOTES.md", fmt.Appendf(nil, "# Rollcall %s\n\n%s\n", r.version, changes))
}

// noChanges is the text of a build right after a release. scripts/publish.sh requires a section of a final version.
const noChanges = "No changes are listed since the last release."

// changesOf returns the section of a version, whose heading may have a date after it. If there
// is none, the version is about to be released, and its changes are still under Unreleased.
func changesOf(changelog, version string) (string, error) {
	sections := make(map[string]string)
	for _, section := range strings.Split("\n"+changelog, "\n## ")[1:] {
		heading, text, _ := strings.Cut(section, "\n")
		if name := strings.Fields(heading); len(name) > 0 {
			sections[name[0]] = strings.TrimSpace(text)
		}
	}
	changes, ok := sections[version]
	if !ok {
		return cmp.Or(sections["Unreleased"], noChanges), nil
	}
	if changes == "" {
		return "", fmt.Errorf("the section %s of CHANGELOG.md is empty: list the changes there", version)
	}
	return changes, nil
}
