package main

import (
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/zip"
)

// TestManualIsComplete checks that the pages for users link only to documents that come with
// them, or to source code, and that the packages install all of them.
func TestManualIsComplete(t *testing.T) {
	source := os.DirFS("..")
	names, err := documents(source)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"README.md", "docs/README.md", "docs/settings.md", "docs/zh-CN/README.md", "docs/protocol/operator.md", "deploy/prometheus/alerts.yaml"} {
		if !slices.Contains(names, name) || packagedAs(name) == "" {
			t.Errorf("%s is missing from the archives or the packages", name)
		}
	}
	link := regexp.MustCompile(`\]\(([^)#:\s]+)[)#]`)
	for _, name := range names {
		if path.Ext(name) != ".md" {
			continue
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range link.FindAllSubmatch(text, -1) {
			target := path.Join(path.Dir(name), string(match[1]))
			included := slices.ContainsFunc(names, func(n string) bool { return n == target || strings.HasPrefix(n, target+"/") })
			if (strings.HasPrefix(target, "docs/") || strings.HasPrefix(target, "deploy/")) && !included {
				t.Errorf("%s links to %s, which a release does not contain", name, target)
			}
		}
	}
}

// checkedOut is a file of the repository.
type checkedOut string

func (f checkedOut) Path() string                 { return string(f) }
func (f checkedOut) Lstat() (os.FileInfo, error)  { return os.Lstat(filepath.Join("..", string(f))) }
func (f checkedOut) Open() (io.ReadCloser, error) { return os.Open(filepath.Join("..", string(f))) }

// TestGoInstall checks what go install PACKAGE@VERSION demands of a module: no directives that
// apply only to a main module, and files that can be in a module's archive.
func TestGoInstall(t *testing.T) {
	text, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(mod.Replace)+len(mod.Exclude) > 0 {
		t.Error("go.mod has a replace or exclude directive")
	}
	tracked, err := exec.CommandContext(t.Context(), "git", "-C", "..", "ls-files", "-z").Output()
	if err != nil {
		t.Skipf("this is no git repository: %v", err)
	}
	var files []zip.File
	for name := range strings.SplitSeq(strings.TrimSuffix(string(tracked), "\x00"), "\x00") {
		if _, err := checkedOut(name).Lstat(); err == nil {
			files = append(files, checkedOut(name))
		}
	}
	if _, err := zip.CheckFiles(files); err != nil {
		t.Error(err)
	}
}
