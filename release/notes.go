package main

import (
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
	for _, name := range []string{version, "Unreleased"} {
		if text, ok := sections[name]; ok && text != "" {
			return text, nil
		} else if ok {
			break
		}
	}
	return "", fmt.Errorf("CHANGELOG.md says nothing about %s: add a section, or lines under Unreleased", version)
}
