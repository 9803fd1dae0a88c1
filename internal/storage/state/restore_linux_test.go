package state

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/test/tooltest"
)

// TestRestoreOnFullDisk leaves more and more room, so that each file of a restore in turn does not fit.
func TestRestoreOnFullDisk(t *testing.T) {
	const size = 64 << 10
	for _, hasSnapshot := range []bool{false, true} {
		mount := tooltest.Disk(t, "4m", 0)
		synctest.Test(t, func(t *testing.T) {
			before, after := strings.Repeat("1", size)+"\n", strings.Repeat("2", size)+"\n"
			backup := backupOf(t, newTable("", after, ""))
			table := newTable("", before, "")
			s := newServerIn(t, mount, table, nil)
			s.run(t)
			if hasSnapshot { // the server then checks the room for the next one
				if err := s.Compact(); err != nil {
					t.Fatal(err)
				}
			}
			space, err := datadir.SpaceOf(mount)
			if err != nil {
				t.Fatal(err)
			}
			for room := uint64(0); room < space.Free; room += size / 2 {
				if err := os.WriteFile(s.cfg.Dir.Path("filler"), make([]byte, space.Free-room), 0o600); err != nil {
					t.Fatal(err)
				}
				_, err := s.Restore(bytes.NewReader(backup))
				if err == nil && room > 0 {
					return
				}
				refusal, ok := errors.AsType[*command.Error](err)
				if !ok || !strings.Contains(refusal.Msg, "the server's disk cannot be written") || textsOf(table)[1] != before {
					t.Fatalf("Restore with %d free bytes = %v, want a refusal that names the disk, and the former state", room, err)
				}
			}
			t.Error("no restore has succeeded")
		})
	}
}
