//go:build integration

package deploy_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestUnit has systemd check the unit file, where systemd is installed.
func TestUnit(t *testing.T) {
	t.Parallel()
	analyze := tooltest.Path(t, "systemd-analyze")
	unit, err := os.ReadFile(filepath.Join("package", "rollcall.service"))
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable() // systemd wants a program that exists
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(unit), "ExecStart=/usr/bin/rollcall ") {
		t.Fatal("the unit does not start /usr/bin/rollcall")
	}
	path := filepath.Join(t.TempDir(), "rollcall.service")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(unit), "/usr/bin/rollcall", self)), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), analyze, "verify", "--man=no", path).CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}
