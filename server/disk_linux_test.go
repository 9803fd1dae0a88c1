package server_test

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestReadOnlyDisk starts a server with a read-only data directory. It must answer look-ups
// from the data and accept ephemeral instances, and refuse persistent changes.
func TestReadOnlyDisk(t *testing.T) {
	t.Parallel()
	mount := tooltest.Disk(t, "64m", 0)
	dir := filepath.Join(mount, "data")
	before := servertest.New(t, servertest.WithDataDir(dir))
	c := newCaller(t, before)
	for port, ephemeral := range map[int]bool{1: true, 2: false} {
		if err := c.register("orders", port, ephemeral); err != nil {
			t.Fatal(err)
		}
	}
	before.Stop(t)
	tooltest.Remount(t, mount, syscall.MS_RDONLY)
	cfg := local(t)
	cfg.DataDir = dir
	if got, err := server.Check(cfg); err != nil || !strings.Contains(got, "is read-only") {
		t.Errorf("Check = %q, %v", got, err)
	}
	s := servertest.New(t, servertest.WithDataDir(dir))
	c = newCaller(t, s)
	if err := c.register("orders", 3, true); err != nil {
		t.Error(err)
	}
	if err := c.register("orders", 4, false); err == nil || !strings.Contains(err.Error(), "data directory is read-only") {
		t.Errorf("registering a persistent instance: %v, want a refusal with the reason", err)
	}
	if got := c.ports(t, "orders"); len(got) != 3 || got[4] {
		t.Errorf("ports %v, want 1, 2 and 3", got)
	}
	backup := call(t, "GET", s.URL()+"/rollcall/v1/backup")
	resp, err := http.Post(s.URL()+"/rollcall/v1/restore", "", strings.NewReader(backup))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != 500 || !strings.Contains(string(text), "read-only") {
		t.Errorf("restore: %d %s, want a refusal with the reason", resp.StatusCode, text)
	}
	if !strings.Contains(call(t, "GET", s.URL()+"/metrics"), "\nrollcall_durable_healthy 0\n") {
		t.Error("rollcall_durable_healthy is not 0")
	}
}

// TestReadOnlyDiskRefusesAccounts checks that a server with a read-only data directory starts
// with authentication, and refuses changes of accounts, which it would lose.
func TestReadOnlyDiskRefusesAccounts(t *testing.T) {
	t.Parallel()
	mount := tooltest.Disk(t, "64m", 0)
	dir := filepath.Join(mount, "data")
	servertest.New(t, servertest.WithDataDir(dir)).Stop(t)
	tooltest.Remount(t, mount, syscall.MS_RDONLY)
	s := servertest.New(t, servertest.WithDataDir(dir), withAuth)
	status, body := as(t, s, loginAs(t, s, "nacos", adminPassword), "POST", "/rollcall/v1/users", url.Values{"name": {"ann"}, "password": {"another long password"}})
	want(t, "create a user", status, body, 503)
	if !strings.Contains(body, "read-only") {
		t.Errorf("create a user: %s, want the reason", body)
	}
}

// TestCheckWarnsOfASmallDisk checks a directory on a disk with little free space, and one
// with enough.
func TestCheckWarnsOfASmallDisk(t *testing.T) {
	t.Parallel()
	for size, warns := range map[string]bool{"8m": true, "1g": false} {
		mount := tooltest.Disk(t, size, 0)
		cfg := local(t)
		cfg.DataDir = filepath.Join(mount, "data")
		servertest.New(t, servertest.WithDataDir(cfg.DataDir)).Stop(t)
		got, err := server.Check(cfg)
		if err != nil || !strings.Contains(got, cfg.DataDir+" can be used") || strings.Contains(got, "bytes are free") != warns {
			t.Errorf("Check on a disk of %s = %q, %v", size, got, err)
		}
		if err := os.RemoveAll(filepath.Join(cfg.DataDir, "raft")); err != nil {
			t.Fatal(err)
		}
		if got, err := server.Check(cfg); err == nil || !strings.Contains(err.Error(), "is missing") {
			t.Errorf("Check without the log = %q, %v", got, err)
		}
	}
}
