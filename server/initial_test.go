package server

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFollowerIgnoresImportConfigs(t *testing.T) {
	inCompany(t, func(t *testing.T, co *company) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "a"), []byte("outdated"), 0o600); err != nil {
			t.Fatal(err)
		}
		east := co.startPrimary("east", 1)
		east.write(publishing("a", "1"))
		west := co.add("west", 1)
		west.configure = func(cfg *Config) {
			east.followed(cfg)
			cfg.ImportConfigs = []string{dir}
		}
		west.start()
		west.awaitContents("a=1")
	})
}
