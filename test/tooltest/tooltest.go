// Package tooltest finds the outside programs that tests need. scripts/install-tools.sh installs those that CI uses.
package tooltest

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Path returns the path of a program. It calls [Missing] if the program is not installed.
func Path(t testing.TB, program string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		Missing(t, program)
	}
	return path
}

// Missing ends a test that lacks a tool. The test fails if the environment variable CI is true, so that
// a successful run of CI has left nothing out. Otherwise the test is skipped.
func Missing(t testing.TB, tool string) {
	t.Helper()
	inCI, _ := strconv.ParseBool(os.Getenv("CI")) // false if unset
	if inCI {
		t.Fatalf("missing tool: %s", tool)
	} else {
		t.Skipf("missing tool: %s", tool)
	}
}
