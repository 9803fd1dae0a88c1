//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

var (
	releaseCommand = regexp.MustCompile(`(?m)^make release VERSION=(\S+) PLATFORMS=(\S+)$`)
	releasedFile   = regexp.MustCompile(`rollcall[-_]\d[\w.-]*\.(deb|rpm|gz|tar|tgz|json)\b|RELEASE-NOTES\.md|SHA256SUMS`)
	imageTag       = regexp.MustCompile(`(?m)^docker run .* (\S+)$`)
	archiveBlock   = regexp.MustCompile("(?s)```sh\n(tar .*?)```")
)

// TestInstallationPage packs the release that docs/install.md builds, with a script in place of the
// program. The files, the image's tag and the paths in the archive must be those that the manual names.
func TestInstallationPage(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it packs a release")
	}
	read := func(path string) string {
		t.Helper()
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	page := read("../docs/install.md")
	find := func(pattern *regexp.Regexp) []string {
		t.Helper()
		match := pattern.FindStringSubmatch(page)
		if match == nil {
			t.Fatalf("the page has nothing like %s", pattern)
		}
		return match
	}
	command := find(releaseCommand)
	r := &release{version: command[1], source: "..", work: t.TempDir(), out: t.TempDir(), time: time.Unix(0, 0)}
	program := filepath.Join(t.TempDir(), "rollcall")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"started with $*\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.pack(map[string]string{command[2]: program}, modules{}); err != nil {
		t.Fatal(err)
	}

	for _, name := range releasedFile.FindAllString(page+read("../docs/cluster.md")+read("../docs/kubernetes.md"), -1) {
		if _, err := os.Stat(filepath.Join(r.out, name)); err != nil {
			t.Errorf("the manual names %s, which the release lacks", name)
		}
	}

	tag := find(imageTag)[1]
	if !strings.Contains(read(filepath.Join(r.out, "rollcall_"+r.number()+"_image.tar")), `"RepoTags":["`+tag+`"]`) {
		t.Errorf("the image does not have the tag %s", tag)
	}

	unpack := exec.CommandContext(t.Context(), "sh", "-ec", find(archiveBlock)[1])
	unpack.Dir = r.out
	out, err := unpack.CombinedOutput()
	if err != nil || string(out) != "started with serve\n" {
		t.Errorf("the commands for the archive end with %v, and print %q", err, out)
	}
}
