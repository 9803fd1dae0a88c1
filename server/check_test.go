package server_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
)

// wantFaults checks that err has one line for each beginning, and no other.
func wantFaults(t *testing.T, err error, beginnings ...string) {
	t.Helper()
	if err == nil {
		t.Fatalf("got no error, want %q", beginnings)
	}
	lines := "\n" + err.Error()
	if got := strings.Count(lines, "\n"); got != len(beginnings) {
		t.Errorf("got %d faults, want %d:%s", got, len(beginnings), lines)
	}
	for _, want := range beginnings {
		if !strings.Contains(lines, "\n"+want) {
			t.Errorf("no fault begins with %q:%s", want, lines)
		}
	}
}

func TestCheckNamesAllMissingFiles(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	cfg := server.DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.TLS.Files.Cert = missing
	cfg.TLS.Files.Key = missing
	cfg.Cluster.Listen = "127.0.0.1:0"
	cfg.Cluster.Secret = missing
	cfg.Auth.Enabled = true
	cfg.Auth.AdminPasswordFile = missing
	cfg.Sites.Name = "west"
	cfg.Sites.Follow = []string{"https://127.0.0.1:1"}
	cfg.Sites.TokenFile = missing
	_, err := server.Check(cfg)
	wantFaults(t, err, "tls.cert: ", "cluster-secret-file: ", "admin-password-file: ", "site-token-file: ")
}

func TestFaultsOfAClusterNameTheirSetting(t *testing.T) {
	cfg := server.ClusterConfig{Listen: "nowhere", Secret: "secret", Join: []string{"127.0.0.1:7848", "b"}, Expect: -1}
	wantFaults(t, cfg.Validate(), `cluster-listen: "nowhere"`, `join: "b"`, "bootstrap-expect: -1 is negative")

	cfg = server.ClusterConfig{Listen: "127.0.0.1:7848", Secret: "secret", Expect: 3}
	wantFaults(t, cfg.Validate(), "bootstrap-expect: 3 servers cannot find each other")
}
