package server_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/servertest"
)

// restore sends a backup and returns the answer.
func restore(t *testing.T, s *servertest.Server, backup string) (status int, made opsv1.BackupInfo) {
	t.Helper()
	resp, err := http.Post(s.URL()+"/rollcall/v1/restore", "", strings.NewReader(backup))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&made); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, made
}

// TestRestoreKeepsWhatItReplaces restores the file that the answer to a restore names,
// which undoes the first restore.
func TestRestoreKeepsWhatItReplaces(t *testing.T) {
	t.Parallel()
	s := servertest.New(t)
	c := newCaller(t, s)
	empty := call(t, "GET", s.URL()+"/rollcall/v1/backup")
	if err := c.register("orders", 1, false); err != nil {
		t.Fatal(err)
	}
	if status, _ := restore(t, s, empty[:len(empty)-1]); status != 400 {
		t.Errorf("truncated backup: status %d, want 400", status)
	}
	kept := func() []string {
		files, err := filepath.Glob(filepath.Join(s.DataDir(), "before-restore-*"))
		if err != nil {
			t.Fatal(err)
		}
		return files
	}
	if files := kept(); len(files) > 0 {
		t.Errorf("a rejected restore left %v", files)
	}
	status, made := restore(t, s, empty)
	if ports := c.ports(t, "orders"); status != 200 || len(ports) > 0 {
		t.Fatalf("restore: status %d, ports %v", status, ports)
	}
	replaced, err := os.ReadFile(made.Replaced)
	if err != nil {
		t.Fatalf("the replaced state: %v", err)
	}
	for range 4 {
		status, made = restore(t, s, string(replaced))
		if status != 200 {
			t.Fatalf("restore of the replaced state: status %d", status)
		}
	}
	if ports := c.ports(t, "orders"); !ports[1] {
		t.Errorf("ports %v after restoring the replaced state, want 1", ports)
	}
	if files := kept(); len(files) != 3 || files[2] != made.Replaced {
		t.Errorf("kept: %v, want the newest three, the last being %s", files, made.Replaced)
	}
}
