package consensus

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"go.etcd.io/bbolt"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// firstWrite returns the content of a log file after its first write.
func firstWrite(t *testing.T) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), logfile.Name)
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func putFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// leaveLog creates the directory of a first start that was interrupted while it wrote the log file.
func leaveLog(t *testing.T, cfg Config, content []byte) {
	t.Helper()
	makeDir(t, cfg.Dir)
	makeDir(t, filepath.Join(cfg.Dir, snapshotsName))
	putFile(t, filepath.Join(cfg.Dir, logfile.Name), content)
}

// TestPowerLossInFirstWrite loses each combination of the four pages of the first write, and each end of the file.
func TestPowerLossInFirstWrite(t *testing.T) {
	whole, page := firstWrite(t), os.Getpagesize()
	states := [][]byte{whole[:512], whole[:page], whole[:2*page], whole[:3*page]}
	for lost := range 1 << 4 {
		state := bytes.Clone(whole)
		for i := range 4 {
			if lost&(1<<i) != 0 {
				clear(state[i*page:][:page])
			}
		}
		states = append(states, state)
	}
	for i, state := range states {
		synctest.Test(t, func(t *testing.T) {
			cfg := simulatedConfig(t)
			leaveLog(t, cfg, state)
			if err := Check(cfg.Dir); err != nil {
				t.Fatalf("state %d: Check = %v", i, err)
			}
			start(t, cfg).propose(t, "a")
		})
	}
}

func TestPowerLossInFirstWriteOfMember(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		cfg := c.config("a")
		leaveLog(t, cfg, make([]byte, 4*os.Getpagesize()))
		putFile(t, identityPath(cfg.Dir), []byte(`{"epoch":1}`))
		m := c.start(cfg)
		until(t, "the member is ready", m.isReady)
		m.propose(t, "a")
	})
}

// TestUsedLogIsNeverTakenForNew leaves one sign of an earlier use at a time.
func TestUsedLogIsNeverTakenForNew(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	r := start(t, cfg)
	r.propose(t, "a")
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	used, err := os.ReadFile(filepath.Join(cfg.Dir, logfile.Name))
	if err != nil {
		t.Fatal(err)
	}
	page := os.Getpagesize()
	zeros := make([]byte, 4*page)
	for _, tt := range []struct {
		name          string
		log           []byte
		file, content string // another file, below the parent of the log's directory
	}{
		{name: "the size of the log", log: make([]byte, len(used))},
		{name: "the headers of the log", log: used[:2*page]},
		{name: "the pages of the log", log: append(make([]byte, 2*page), used[2*page:4*page]...)},
		{"the mark", zeros, "raft.begun", "a"},
		{"the mark of an earlier version", zeros, "raft/" + oldMarkName, "a"},
		{"a cluster", zeros, "raft.member", `{"cluster":"a"}`},
		{"a damaged identity", zeros, "raft.member", "{"},
		{"a journal", zeros, "raft/" + logfile.JournalName, ""},
		{"a commit file", zeros, "raft/committed", ""},
		{"a damaged snapshot", zeros, "raft/snapshots/2-9-9/meta.json", ""},
		{"an unfinished snapshot", zeros, "raft/snapshots/2-9-9.tmp/meta.json", ""},
		{"a snapshot that was set aside", zeros, "raft/damaged-2-9-9/meta.json", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := DefaultConfig(filepath.Join(t.TempDir(), "raft"), "a")
			leaveLog(t, cfg, tt.log)
			if tt.file != "" {
				path := filepath.Join(filepath.Dir(cfg.Dir), tt.file)
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				putFile(t, path, []byte(tt.content))
			}
			wantError(t, "Check", Check(cfg.Dir), "log.db is damaged")
		})
	}
}
