package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// damageable returns the configuration of a closed log and the number of its commands.
// The log has two snapshots, and entries before, between and after them.
func damageable(t *testing.T) (Config, uint64) {
	t.Helper()
	cfg := testConfig(t)
	r := start(t, cfg)
	for part := range 3 {
		for i := range 20 {
			r.propose(t, fmt.Sprintf("command %d of part %d", i, part))
		}
		if part < 2 {
			if err := r.Compact(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}
	return cfg, 60
}

// copyOf copies the directory of cfg and returns the configuration for the copy.
func copyOf(t *testing.T, cfg Config) Config {
	t.Helper()
	home := t.TempDir()
	if err := os.CopyFS(home, os.DirFS(filepath.Dir(cfg.Dir))); err != nil {
		t.Fatal(err)
	}
	cfg.Dir = filepath.Join(home, filepath.Base(cfg.Dir))
	return cfg
}

// snapshotsOf returns the paths of the snapshots, newest first.
func snapshotsOf(t *testing.T, cfg Config) []string {
	t.Helper()
	names, err := listSnapshots(filepath.Join(cfg.Dir, snapshotsName))
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, name := range names {
		paths = append(paths, filepath.Join(cfg.Dir, snapshotsName, name.id))
	}
	return paths
}

func edit(t *testing.T, path string, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, change(b), 0o600); err != nil {
		t.Fatal(err)
	}
}

func makeDir(t *testing.T, path string) {
	t.Helper()
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
}

// flip returns an edit that changes the byte at position at.
func flip(at int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[at] ^= 0x5A
		return b
	}
}

// replace returns an edit that replaces the first occurrence of a text.
func replace(text, by string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.Replace(b, []byte(text), []byte(by), 1) }
}

// oldMark moves the mark of a completed start to the path that earlier versions used.
func oldMark(t *testing.T, cfg Config) {
	t.Helper()
	if err := os.Rename(markOf(cfg.Dir), filepath.Join(cfg.Dir, oldMarkName)); err != nil {
		t.Fatal(err)
	}
}

func TestDamage(t *testing.T) {
	t.Parallel()
	sound, all := damageable(t)
	log := func(cfg Config) string { return filepath.Join(cfg.Dir, logfile.Name) }
	tests := []struct {
		name   string
		damage func(t *testing.T, cfg Config)
		says   string // expected error; if empty, the log must start with all commands
	}{
		{"none", func(*testing.T, Config) {}, ""},
		{"the last 7 bytes of the log are missing", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func(b []byte) []byte { return b[:len(b)-7] })
		}, ""},
		{"half of the log is missing", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func(b []byte) []byte { return b[:8192+100] })
		}, "log.db is damaged"},
		{"the log has only its headers", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func(b []byte) []byte { return b[:8192] })
		}, "log.db is damaged"},
		{"the log is empty", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func([]byte) []byte { return nil })
		}, "log.db is missing or empty"},
		{"the log is missing", func(_ *testing.T, cfg Config) { os.Remove(log(cfg)) }, "log.db is missing or empty"},
		{"the log is empty and there is no snapshot", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func([]byte) []byte { return nil })
			os.RemoveAll(filepath.Join(cfg.Dir, snapshotsName))
		}, "log.db is missing or empty"},
		{"the log and the snapshots are missing", func(_ *testing.T, cfg Config) {
			os.Remove(log(cfg))
			os.RemoveAll(filepath.Join(cfg.Dir, snapshotsName))
		}, "log.db is missing or empty"},
		{"all files are missing", func(t *testing.T, cfg Config) {
			os.RemoveAll(cfg.Dir)
			makeDir(t, cfg.Dir)
		}, "log.db is missing or empty"},
		{"the directory is missing", func(_ *testing.T, cfg Config) { os.RemoveAll(cfg.Dir) }, "raft is missing"},
		{"the mark of a completed start is missing", func(_ *testing.T, cfg Config) { os.Remove(markOf(cfg.Dir)) }, ""},
		{"the mark is that of an older version", oldMark, ""},
		{"the mark is that of an older version and the log is missing", func(t *testing.T, cfg Config) {
			oldMark(t, cfg)
			os.Remove(log(cfg))
			os.RemoveAll(filepath.Join(cfg.Dir, snapshotsName))
		}, "log.db is missing or empty"},
		{"the log is another kind of file", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func(b []byte) []byte { return bytes.Repeat([]byte("text "), len(b)/5) })
		}, "log.db is damaged"},
		{"the first header is damaged", func(t *testing.T, cfg Config) { edit(t, log(cfg), flip(16+20)) }, "log.db is damaged"},
		{"the second header is damaged", func(t *testing.T, cfg Config) { edit(t, log(cfg), flip(os.Getpagesize()+16+20)) }, "log.db is damaged"},
		{"a command in the log is damaged", func(t *testing.T, cfg Config) {
			edit(t, log(cfg), func(b []byte) []byte {
				return bytes.ReplaceAll(b, []byte("command 7 of part 2"), []byte("command 8 of part 2"))
			})
		}, "checksum of entry"},
		{"an entry is missing", func(t *testing.T, cfg Config) {
			removeEntry(t, log(cfg), func(last uint64) uint64 { return last - 5 })
		}, "is missing"},
		{"the newest snapshot's state is damaged", func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(snapshotsOf(t, cfg)[0], "state.bin"), flip(50))
		}, ""},
		{"the newest snapshot's metadata are truncated", func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(snapshotsOf(t, cfg)[0], "meta.json"), func(b []byte) []byte { return b[:10] })
		}, ""},
		{"the newest snapshot has the metadata of another", func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(snapshotsOf(t, cfg)[0], "meta.json"), func(b []byte) []byte {
				return bytes.Replace(b, []byte(`"Index":`), []byte(`"Index":1`), 1)
			})
		}, ""},
		{"the newest snapshot lacks the index of its configuration", func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(snapshotsOf(t, cfg)[0], "meta.json"), replace(`"ConfigurationIndex"`, `"ConfigurationIndey"`))
		}, ""},
		{"the newest snapshot lacks its members", func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(snapshotsOf(t, cfg)[0], "meta.json"), replace(`"Servers"`, `"Servert"`))
		}, ""},
		{"the newest snapshot is missing", func(t *testing.T, cfg Config) { os.RemoveAll(snapshotsOf(t, cfg)[0]) }, ""},
		{"no snapshot can be read", func(t *testing.T, cfg Config) {
			for _, path := range snapshotsOf(t, cfg) {
				edit(t, filepath.Join(path, "state.bin"), flip(50))
			}
		}, "no snapshot can be read"},
		{"an unknown file among the snapshots", func(t *testing.T, cfg Config) {
			makeDir(t, filepath.Join(cfg.Dir, snapshotsName, "old"))
		}, `"old", which is not a snapshot`},
		{"unfinished snapshots", func(t *testing.T, cfg Config) {
			makeDir(t, filepath.Join(cfg.Dir, snapshotsName, "2-9-9.tmp"))
		}, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			cfg := copyOf(t, sound)
			test.damage(t, cfg)
			checked := Check(cfg.Dir)
			r, err := tryStart(t, cfg, newCounts())
			if (checked == nil) != (err == nil) {
				t.Errorf("Check = %v and Run = %v", checked, err)
			}
			if test.says != "" {
				if err == nil {
					t.Fatalf("the log starts with %d of %d commands, want an error", r.state.total(), all)
				}
				if !strings.Contains(err.Error(), test.says) || !strings.Contains(err.Error(), cfg.Dir) {
					t.Errorf("error = %q, want %q and the path", err, test.says)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := r.state.total(); got != all {
				t.Errorf("%d commands, want %d", got, all)
			}
			if err := r.Compact(); err != nil {
				t.Errorf("Compact: %v", err)
			}
			if err := r.stop(); err != nil {
				t.Error(err)
			}
			if left := snapshotsOf(t, cfg); len(left) != keptSnapshots {
				t.Errorf("remaining snapshots: %v, want %d valid ones", left, keptSnapshots)
			}
		})
	}
}

// A restore leaves a gap in the log, which only its snapshot covers.
func TestDamagedSnapshotOfRestoreIsNamed(t *testing.T) {
	for _, hasOlder := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			cfg := simulatedConfig(t)
			r := start(t, cfg)
			backup := r.backUpAndChange(t)
			if hasOlder {
				if err := r.Compact(); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := r.Restore(backup); err != nil {
				t.Fatal(err)
			}
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			newest := snapshotsOf(t, cfg)[0]
			edit(t, filepath.Join(newest, "state.bin"), flip(0))
			wantError(t, "Check", Check(cfg.Dir), newest+" is damaged", "restore the data directory from a backup")
		})
	}
}

func TestDamagedIdentityGetsTheAdviceForMembers(t *testing.T) {
	bubble(t, func(t *testing.T, c *trio) {
		cfg := c.crashedSole()
		edit(t, identityPath(cfg.Dir), flip(0))
		_, _, err := readIdentity(cfg.Dir)
		for what, err := range map[string]error{"readIdentity": err, "Check": Check(cfg.Dir), "Run": c.start(cfg).ended()} {
			wantError(t, what, err, "raft.member is damaged", "Move "+filepath.Dir(cfg.Dir)+" away, and start the server with --join")
		}
	})
}

// removeEntry deletes one entry from the log at path. A crash cannot cause this.
func removeEntry(t *testing.T, path string, which func(last uint64) uint64) {
	t.Helper()
	editLog(t, filepath.Dir(path), func(s *logfile.Store) error {
		last, err := s.LastIndex()
		if err != nil {
			return err
		}
		return s.Remove(which(last), which(last))
	})
}

// editLog opens the log file in dir for one change.
func editLog(t *testing.T, dir string, change func(*logfile.Store) error) {
	t.Helper()
	s, err := logfile.Open(dir, logfile.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(change(s), s.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestChangedBytesAreDetected changes single bytes all over the log file. The log must
// then either hold all commands or refuse to start.
func TestChangedBytesAreDetected(t *testing.T) {
	t.Parallel()
	sound, all := damageable(t)
	raw, err := os.ReadFile(filepath.Join(sound.Dir, logfile.Name))
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	started := 0
	for at := 0; at < len(raw); at += 251 {
		if page := raw[at&^4095:][:4096]; !slices.ContainsFunc(page, func(b byte) bool { return b != 0 }) {
			continue // unused part of the file
		}
		cfg := copyOf(t, sound)
		edit(t, filepath.Join(cfg.Dir, logfile.Name), flip(at))
		r, err := tryStart(t, cfg, newCounts())
		if err != nil {
			refused++
			continue
		}
		started++
		if got := r.state.total(); got != all {
			t.Errorf("byte %d changed: %d commands, want %d", at, got, all)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	}
	t.Logf("refused %d, started whole %d", refused, started)
	if refused == 0 || started == 0 {
		t.Errorf("%d starts failed and %d succeeded; the test needs both outcomes", refused, started)
	}
}

// TestInterruptedFirstStart creates the files that a crash can leave at each point of
// the first start. The next start must succeed.
func TestInterruptedFirstStart(t *testing.T) {
	for name, leave := range map[string]func(t *testing.T, cfg Config){
		"an empty file": func(t *testing.T, cfg Config) {
			edit(t, filepath.Join(cfg.Dir, logfile.Name), func([]byte) []byte { return nil })
		},
		"an empty log": func(t *testing.T, cfg Config) { editLog(t, cfg.Dir, func(*logfile.Store) error { return nil }) },
		"a term": func(t *testing.T, cfg Config) {
			editLog(t, cfg.Dir, func(s *logfile.Store) error {
				return s.SetValue([]byte(logfile.TermKey), binary.BigEndian.AppendUint64(nil, 1))
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t)
			makeDir(t, cfg.Dir)
			if err := os.WriteFile(filepath.Join(cfg.Dir, logfile.Name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			leave(t, cfg)
			if err := Check(cfg.Dir); err != nil {
				t.Errorf("Check: %v", err)
			}
			start(t, cfg).propose(t, "a")
		})
	}
}

// TestLibraryNames checks that the libraries use the file, bucket and key names that
// inspect looks for.
func TestLibraryNames(t *testing.T) {
	sound, _ := damageable(t)
	found, err := inspect(sound.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if found.newest.index == 0 || found.log.First != 1 || found.log.Last <= found.newest.index ||
		found.log.Term < 1 || found.log.Recent.Bytes == 0 {
		t.Errorf("findings = %+v", found)
	}
	var entry raft.Log
	if !found.log.Recent.Get(found.log.Last, &entry) || found.log.Recent.Get(found.log.Last+1, &entry) ||
		found.log.Recent.Get(found.newest.index, &entry) {
		t.Error("the recent entries are not those after the snapshot")
	}
}
