package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeGo stands in for the tests of the data format, which would compile the whole server. It logs its calls.
const fakeGo = `#!/bin/sh
echo "$*" >>"$CALLS"
case "$*" in
*-update) [ -z "$FORMAT" ] || echo "format $FORMAT" >test/released/testdata/format.txt ;;
*) [ -z "$FORMAT_DIFFERS" ] ;;
esac
`

// checkout is a repository with the files that scripts/version.sh edits.
type checkout struct {
	t   *testing.T
	dir string
	env []string
}

// newCheckout returns a checkout at v9.8.0-devel, with an unreleased change.
func newCheckout(t *testing.T) *checkout {
	if testing.Short() {
		t.Skip("make check runs it: it needs git and perl")
	}
	t.Parallel()
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	tools := t.TempDir()
	c := &checkout{t: t, dir: t.TempDir(), env: append(os.Environ(),
		"ROOT="+root, "TOOLS="+tools, "FAKE_GO="+fakeGo, "CALLS="+filepath.Join(tools, "calls"),
		"PATH="+tools+":"+os.Getenv("PATH"), "GIT_CONFIG_GLOBAL="+os.DevNull)}
	c.run(`printf %s "$FAKE_GO" >"$TOOLS/go"; chmod +x "$TOOLS/go"
		git -C "$ROOT" ls-files -z 'README*' CHANGELOG.md client/internal/version deploy docs examples scripts/version.sh test/released ':!*.png' |
			tar -C "$ROOT" --null -T - -c | tar -x
		git init -qb main; git config user.name test; git config user.email test@example.com
		echo 'Servers before v9.8.0 differ.' >docs/since.md
		git add .; git commit -qm first
		version begin v9.8.0; change feature`)
	return c
}

func (c *checkout) try(script string) (string, error) {
	const functions = `version() { scripts/version.sh "$@"; }
		change() { sed -i "s/^## Unreleased/&\n\n- a $1/" CHANGELOG.md; touch "$1"; git add .; git commit -qm "$1"; }
		`
	cmd := exec.CommandContext(c.t.Context(), "bash", "-euc", functions+script)
	cmd.Dir = c.dir
	cmd.Env = c.env
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// run runs a script, which must succeed and print all the texts.
func (c *checkout) run(script string, texts ...string) string {
	c.t.Helper()
	out, err := c.try(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			c.t.Errorf("%s: no %q in\n%.2000s", script, text, out)
		}
	}
	return out
}

func TestVersionScriptReleases(t *testing.T) {
	c := newCheckout(t)
	before := c.run(`git grep -h '9\.8\.0.devel'`)
	c.run(`FORMAT=99 version release v9.8.0; cat "$CALLS"`, "./test/upgrade")
	c.run(`git grep -hF 9.8.0`, `source = "v9.8.0"`, "rollcall_9.8.0-1_amd64.deb", "appVersion: v9.8.0\n", "is v9.8.0,", "为 v9.8.0")
	c.run(`cat docs/cluster.md docs/getting-started.md`, "0s ago  v9.8.0 ", "Rollcall-Go-Client:v9.8.0")
	c.run(`cat docs/zh-CN/cluster.md docs/zh-CN/getting-started.md`, "0s ago  v9.8.0 ", "Rollcall-Go-Client:v9.8.0")
	c.run(`cat CHANGELOG.md`, "## Unreleased\n\n## v9.8.0\n\n- a feature")
	hash := c.run(`git rev-parse HEAD`)

	c.run(`version record HEAD 'costs $1 & \more'; sed -n 5p CHANGELOG.md`, "| [v9.8.0](#v980) |", hash[:8]+"` | 99 | costs $1 & \\more |")
	c.run(`cat test/released/commit docs/since.md docs/install.md`, hash, "before v9.8.0", "git checkout "+hash[:8], "`VERSION=v9.8.0`")
	if changed := c.run(`git diff --name-only HEAD^ -- . ':!*.md'`); changed != "test/released/commit" {
		t.Errorf("the record changes %s, want only documents and test/released/commit", changed)
	}
	c.run(`version begin v9.8.1 && cat docs/since.md docs/install.md`, "before v9.8.0", "`VERSION=v9.8.0`")
	if after := c.run(`git grep -h '9\.8\.1.devel'`); after != strings.ReplaceAll(before, "9.8.0", "9.8.1") {
		t.Errorf("the next version is in\n%s\nbut the last one was in\n%s", after, before)
	}
	if left := c.run(`git tag; git status --porcelain`); left != "" {
		t.Errorf("the script has left %s", left)
	}
}

// Others may commit while a release is checked.
func TestVersionScriptRecordsTheTag(t *testing.T) {
	c := newCheckout(t)
	hash := c.run(`version release v9.8.0 >/dev/null; git tag -am release v9.8.0; git rev-parse HEAD`)
	c.run(`version begin v9.9.0; change later; version record v9.8.0 first`)
	c.run(`cat CHANGELOG.md test/released/commit client/internal/version/version.go`, "`"+hash[:8]+"`", hash, `"v9.9.0-devel"`)
}

func TestVersionScriptRefuses(t *testing.T) {
	c := newCheckout(t)
	const state = `git rev-parse HEAD; git status --porcelain`
	for _, test := range []struct{ setUp, script, want string }{
		{"", "version release 9.8.0", "not a version"},
		{"", "version release v9.7.1", "already at v9.8.0"},
		{"", "FORMAT_DIFFERS=1 version release v9.8.0", "without a new number"},
		{"", "FORMAT=99 version release v9.8.1", "only a minor release"},
		{"", "version record HEAD text", "is no release"},
		{"version release v9.8.0", "version release v9.8.0", "already has v9.8.0"},
		{"", "version record HEAD 'a|b'", "one line"},
		{"git tag v9.8.0; git commit -qm later --allow-empty", "version record HEAD text", "not the commit with the tag v9.8.0"},
		{"version record v9.8.0 text", "version record v9.8.0 text", "already has v9.8.0"},
		{"", "version begin v9.8.0", "already has v9.8.0"},
		{"git switch -qc other; change fix; version release v9.8.1; git switch -q main", "version record other text", "lacks the commit of v9.8.1"},
		{"version begin v9.8.1", "version release v9.8.1", "is empty"},
		{"echo tag=v9.8.1-devel >>docs/since.md; change fix", "version release v9.8.1", "keep the old version"},
		{"echo edit >>README.md", "version release v9.8.1", "uncommitted changes"},
	} {
		c.run(test.setUp)
		before := c.run(state)
		if out, err := c.try(test.script); err == nil || !strings.Contains(out, test.want) {
			t.Errorf("%s: got %v and %q, want a failure with %q", test.script, err, out, test.want)
		}
		if after := c.run(state); after != before {
			t.Errorf("%s has changed the tree:\n%s", test.script, after)
		}
	}
}
