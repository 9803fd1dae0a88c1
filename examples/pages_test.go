//go:build integration && unix

package examples

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The tests in this file follow the pages whose commands need the Go toolchain.

// blockOfPage returns the first code block of a page that begins with the given text.
func blockOfPage(t *testing.T, name, beginning string) string {
	t.Helper()
	match := regexp.MustCompile("(?s)```\\w+\n(" + regexp.QuoteMeta(beginning) + ".*?)```").FindStringSubmatch(readPages(t, name))
	if match == nil {
		t.Fatalf("docs/%s has no block that begins with %q", name, beginning)
	}
	return match[1]
}

// pasteInto runs commands in a folder until one fails, and returns their output.
func pasteInto(t *testing.T, folder string, env []string, commands string) string {
	t.Helper()
	return run(t, env, "sh", "-ec", "cd \"$1\"\n"+commands, "sh", folder)
}

// testGoInstall installs the program as docs/install.md says, into a GOPATH of its own.
func testGoInstall(t *testing.T, _ string) {
	modules, err := exec.CommandContext(t.Context(), "go", "env", "GOMODCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	gopath := t.TempDir()
	env := []string{"GOPATH=" + gopath, "GOBIN=", "GOMODCACHE=" + strings.TrimSpace(string(modules))}
	commands := blockOfPage(t, "install.md", "go install -tags grpcnotrace ./cmd/rollcall\nexport")
	got := pasteInto(t, "..", env, commands+"command -v rollcall")
	if !regexp.MustCompile(`^rollcall v\d+\.\d+\.\d+`).MatchString(got) || !strings.Contains(got, gopath) {
		t.Errorf("want a version, and the program in %s, got:\n%s", gopath, got)
	}
}

// testSDKPage builds the first program of docs/sdk.md in a new module beside the repository, and
// runs it with a login.
func testSDKPage(t *testing.T, binary string) {
	s := newServer(t, binary)
	repository, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	parent := t.TempDir()
	if err := os.Symlink(repository, filepath.Join(parent, "rollcall")); err != nil {
		t.Fatal(err)
	}
	module := filepath.Join(parent, "orders")
	if err := os.Mkdir(module, 0o700); err != nil {
		t.Fatal(err)
	}
	options := fmt.Sprintf(`WithServers(%q), rollcall.WithUserPassword("nacos", %q)`, s.address, password)
	source := strings.Replace(blockOfPage(t, "sdk.md", "package main"), `WithServers("127.0.0.1:8848")`, options, 1)
	write(t, filepath.Join(module, "main.go"), source)

	// The test builds the program itself, because `go run` would not pass the signal on.
	commands := strings.Replace(blockOfPage(t, "sdk.md", "go mod init"), "go run .", "go build -o orders .", 1)
	pasteInto(t, module, []string{"GOWORK=off"}, commands)
	program := start(t, nil, filepath.Join(module, "orders"))
	program.await(regexp.QuoteMeta(blockOfPage(t, "sdk.md", "new instance")))
	program.stop()
	if got, _ := output(t, s.admin, binary, "instances", "-n", "public", "orders"); strings.Contains(got, ":8080") {
		t.Errorf("the program has not deregistered:\n%s", got)
	}
}
