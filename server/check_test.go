package server_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/transport/certs/certstest"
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

func TestCheckRefusesWhatAReloadRefuses(t *testing.T) {
	ours := certstest.NewAuthority(t)
	end := time.Now().Add(time.Hour)
	cfg := server.DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Cluster.Listen = "127.0.0.1:0"
	cfg.Cluster.CA = certstest.WriteFile(t, filepath.Join(t.TempDir(), "ca.pem"), ours.PEM())
	cfg.Cluster.Cert, cfg.Cluster.Key = ours.Issue(t, 1, end).Write(t, t.TempDir())
	cfg.TLS.Files.Cert, cfg.TLS.Files.Key = certstest.NewAuthority(t).Issue(t, 2, end).Write(t, t.TempDir())
	if _, err := server.Check(cfg); err != nil {
		t.Fatalf("valid certificates: %v", err)
	}

	cfg.Cluster.Cert, cfg.Cluster.Key = certstest.NewAuthority(t).Issue(t, 3, end).Write(t, t.TempDir())
	cfg.TLS.Files.Cert, cfg.TLS.Files.Key = ours.Issue(t, 4, time.Now().Add(-time.Minute)).Write(t, t.TempDir())
	_, err := server.Check(cfg)
	wantFaults(t, err, "cluster-cert: no authority in ", "tls.cert: in ")
}

func TestFaultsOfAClusterNameTheirSetting(t *testing.T) {
	cfg := server.ClusterConfig{Listen: "nowhere", Secret: "secret", Join: []string{"127.0.0.1:7848", "b"}, Expect: -1}
	wantFaults(t, cfg.Validate(), `cluster-listen: "nowhere"`, `join: "b"`, "bootstrap-expect: -1 is negative")

	cfg = server.ClusterConfig{Listen: "127.0.0.1:7848", Secret: "secret", Expect: 3}
	wantFaults(t, cfg.Validate(), "bootstrap-expect: 3 servers cannot find each other")
}
