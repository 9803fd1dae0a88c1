package arch

import (
	"fmt"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// shippedTrees have the program with its console, the Go API, the chart, and what builds the packages and images.
	// All of go.mod counts, because it also sets the versions for users of the SDK.
	shippedTrees = []string{
		"api", "client", "cmd", "internal", "server", "servertest", "appendix.go", "docs/docs.go", "go.mod",
		"deploy", "release", "Dockerfile", ".goreleaser.yaml",
	}
	// notShipped matches the tests, documents and developers' tools in those trees.
	notShipped = regexp.MustCompile(`_test\.\w+$|\.md$|/(testdata|_tools)/|^internal/arch/|^internal/.*\.sh$|(^|/)internal/(.*/)?\w+test/`)

	sourceVersion = regexp.MustCompile(`(?m)^const source = "(v\d+\.\d+\.\d+.*)"$`)
)

func isShipped(name string) bool {
	return slices.ContainsFunc(shippedTrees, func(tree string) bool { return inTree(name, tree) }) && !notShipped.MatchString(name)
}

// TestReleaseIsUnchanged checks that a tree which calls itself a recorded release ships what that release has shipped.
func TestReleaseIsUnchanged(t *testing.T) {
	found := sourceVersion.FindStringSubmatch(strings.Join(document(t, "client/internal/version/version.go"), "\n"))
	if found == nil {
		t.Fatal("client/internal/version/version.go lacks the constant \"source\"")
	}
	version := found[1]
	commit := recordedCommit(document(t, "CHANGELOG.md"), version)
	if commit == "" {
		return // the version has -devel, or its release is being made
	}
	changed, err := changedSince(t, filepath.Join("..", ".."), commit)
	if err != nil {
		t.Skipf("cannot compare this tree with %s, because git or the commit %s is missing; in a shallow clone, run git fetch --unshallow: %v", version, commit, err)
	}
	watchShippedFiles(t)
	if len(changed) == 0 {
		return
	}
	var major, minor, patch int
	_, _ = fmt.Sscanf(version, "v%d.%d.%d", &major, &minor, &patch) // sourceVersion has checked the form
	t.Errorf("this tree calls itself %s, but these files differ from that release:\n\t%s\n"+
		"Run `scripts/version.sh begin v%d.%d.%d` for a fix, or begin v%[3]d.%[6]d.0 for a feature. Set uncommitted changes aside first, with `git stash -u`.",
		version, strings.Join(changed, "\n\t"), major, minor, patch+1, minor+1)
}

// recordedCommit returns the commit of a version in the changelog's table, or "".
func recordedCommit(changelog []string, version string) string {
	for _, line := range changelog {
		if strings.HasPrefix(line, "| ["+version+"]") {
			return strings.Trim(cells(line)[2], "`")
		}
	}
	return ""
}

// changedSince returns the shipped files of a clone that differ from a commit, whether or not the change is committed.
func changedSince(t *testing.T, dir, commit string) (changed []string, err error) {
	for _, args := range [][]string{
		{"diff", "-z", "--name-only", "--no-renames", commit + "^{commit}", "--"},
		{"ls-files", "-z", "--others", "--exclude-standard"},
	} {
		// Without --git-dir, git would take the repository around an unpacked archive.
		git := exec.CommandContext(t.Context(), "git", append([]string{"--git-dir=.git"}, args...)...)
		git.Dir = dir
		out, err := git.Output()
		if err != nil {
			return nil, err
		}
		changed = append(changed, strings.Split(string(out), "\x00")...)
	}
	return slices.DeleteFunc(changed, func(name string) bool { return !isShipped(name) }), nil
}

// watchShippedFiles lets the test cache notice new and changed files. It does not see what git reads.
func watchShippedFiles(t *testing.T) {
	for _, tree := range shippedTrees {
		err := fs.WalkDir(repo, tree, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && entry.IsDir() && !isShipped(name+"/") {
				return fs.SkipDir
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestShippedFiles(t *testing.T) {
	for name, want := range map[string]bool{
		"go.mod":                                        true,
		"internal/frontend/console/web/main.js":         true,
		"deploy/helm/rollcall/values.yaml":              true,
		"deploy/package/postinstall.sh":                 true,
		"client/configs/configstest/doc.go":             true,
		"client/internal/transporttest/doc.go":          false,
		"internal/transport/grpctest/server.go":         false,
		"internal/frontend/console/_tools/package.json": false,
		"deploy/prometheus/alerts_test.yaml":            false,
		"server/testdata/allocations.txt":               false,
		"server/server_test.go":                         false,
		"test/listtest/judge.go":                        false,
		"tools/go.mod":                                  false,
		"docs/upgrade.md":                               false,
		"CHANGELOG.md":                                  false,
	} {
		if got := isShipped(name); got != want {
			t.Errorf("isShipped(%q) = %t, want %t", name, got, want)
		}
	}
	packages := list(t)
	for _, root := range []string{"cmd/rollcall", "servertest"} {
		for used := range dependencies(packages, packages[module+"/"+root]) {
			p := packages[used]
			if p.ours() && !isShipped(path.Join(p.name(), p.GoFiles[0])) {
				t.Errorf("%s imports %s, which does not count as shipped; correct shippedTrees or notShipped", root, used)
			}
		}
	}
}

func TestRecordedCommit(t *testing.T) {
	changelog := []string{"| [v1.2.10](#v1210) | 2027-01-04 | `0000000a` | 8 | a |", "| [v1.2.0](#v120) | 2027-01-03 | `0000000b` | 8 | b |", "## v1.2.1"}
	for version, want := range map[string]string{"v1.2.0": "0000000b", "v1.2.0-devel": "", "v1.2.1": ""} {
		if got := recordedCommit(changelog, version); got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
}

func TestChangedSince(t *testing.T) {
	if testing.Short() {
		t.Skip("make check runs it: it needs git and a shell")
	}
	dir := t.TempDir()
	shell := exec.CommandContext(t.Context(), "sh", "-euc", `export GIT_CONFIG_GLOBAL=/dev/null
		commit() { git add .; git -c user.name=test -c user.email=test@example.com commit -qm change; }
		git init -q; mkdir server docs
		for name in server/committed.go server/edited.go server/moved.go server/same.go; do echo $name >$name; done; commit
		git mv server/moved.go server/moved_test.go; echo >>server/committed.go; touch docs/page.md; commit
		echo >>server/edited.go; touch server/new.go server/new_test.go`)
	shell.Dir = dir
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	want := []string{"server/committed.go", "server/edited.go", "server/moved.go", "server/new.go"}
	if got, err := changedSince(t, dir, "HEAD^"); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := changedSince(t, dir, "0123abcd"); err == nil {
		t.Error("a missing commit gives no error")
	}
	if _, err := changedSince(t, filepath.Join(dir, "docs"), "HEAD^"); err == nil {
		t.Error("a folder within another repository gives no error")
	}
}
