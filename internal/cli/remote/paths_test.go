package remote

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

func TestPathsInSettingsFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "client.yaml")
	for path, content := range map[string]string{file: "password-file: ~/pw\nca-file: ca.pem\nuser: ~bob\n", filepath.Join(dir, "ca.pem"): ""} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := &program.Process{Environ: []string{"HOME=/home/me", "ROLLCALL_CLIENT_CONFIG=" + file}}
	s, err := loadSettings(p, pflag.NewFlagSet("test", pflag.ContinueOnError))
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"password-file": filepath.Join("/home/me", "pw"), "ca-file": filepath.Join(dir, "ca.pem"), "user": "~bob"} {
		if got := s.Get(key); got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
}
