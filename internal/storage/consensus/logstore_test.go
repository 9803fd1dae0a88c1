package consensus

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

func openTestLog(t *testing.T) *logStore {
	t.Helper()
	cfg := testConfig(t)
	if err := datadir.MakeDir(cfg.Dir); err != nil {
		t.Fatal(err)
	}
	s, err := openLogStore(cfg, newDiskHealth(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.close() })
	return s
}

// entries returns the entries first to last of a term.
func entries(first, last, term uint64) (all []*raft.Log) {
	for i := first; i <= last; i++ {
		all = append(all, &raft.Log{Index: i, Term: term, Data: fmt.Appendf(nil, "%d of term %d", i, term)})
	}
	return all
}

func TestEntryChecksums(t *testing.T) {
	s := openTestLog(t)
	if err := s.StoreLogs(entries(1, 3, 1)); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := s.GetLog(2, &got); err != nil || string(got.Data) != "2 of term 1" || got.Extensions != nil {
		t.Fatalf("GetLog = %+v, %v", got, err)
	}
	if err := s.GetLog(9, &got); err != raft.ErrLogNotFound { //nolint:errorlint // the library compares it so
		t.Errorf("GetLog of an absent entry = %v", err)
	}
	bad := []raft.Log{
		{Index: 4, Term: 1, Data: []byte("x")}, // no checksum
		{Index: 4, Term: 1, Data: []byte("x"), Extensions: seal(&raft.Log{Index: 4, Term: 1, Data: []byte("y")}, nil)}, // checksum of other data
		{Index: 4, Term: 2, Data: []byte("x"), Extensions: seal(&raft.Log{Index: 4, Term: 1, Data: []byte("x")}, nil)}, // checksum of another term
		{Index: 5, Term: 1, Data: []byte("x"), Extensions: seal(&raft.Log{Index: 5, Term: 1, Data: []byte("x")}, nil)}, // entry of another index
	}
	for _, entry := range bad {
		if err := unseal(4, &entry); err == nil {
			t.Errorf("%+v was accepted as entry 4, want a checksum error", entry)
		}
	}
}

// TestFailedWriteIsDeleted covers a write that returned an error although its entries
// are in the file, as when only its last sync fails.
func TestFailedWriteIsDeleted(t *testing.T) {
	s := openTestLog(t)
	if err := s.StoreLogs(entries(1, 1000, 1)); err != nil {
		t.Fatal(err)
	}
	s.stale = 11 // the write of entries 11 to 1000 failed
	if err := s.StoreLogs(entries(11, 12, 2)); err != nil {
		t.Fatal(err)
	}
	if last, err := s.LastIndex(); last != 12 || err != nil {
		t.Fatalf("LastIndex = %d, %v, want 12", last, err)
	}
	for i := uint64(1); i <= 12; i++ {
		var got raft.Log
		if err := s.GetLog(i, &got); err != nil {
			t.Fatalf("entry %d: %v", i, err)
		}
	}
}

// TestDeleteRange deletes a range of entries that covers many pages.
func TestDeleteRange(t *testing.T) {
	s := openTestLog(t)
	if err := s.StoreLogs(entries(1, 5000, 1)); err != nil {
		t.Fatal(err)
	}
	if err := s.DeleteRange(1, 4321); err != nil {
		t.Fatal(err)
	}
	if first, err := s.FirstIndex(); first != 4322 || err != nil {
		t.Errorf("FirstIndex = %d, %v, want 4322", first, err)
	}
}

// TestPersistRetriesOnlyWhileServing checks that a failure to store a term is returned
// before the library has started, and retried afterwards.
func TestPersistRetriesOnlyWhileServing(t *testing.T) {
	full := errors.New("full")
	s := &logStore{path: filepath.Join(t.TempDir(), logName), disk: newDiskHealth()}
	if err := s.persist(func() error { return full }); !errors.Is(err, full) {
		t.Errorf("Set before serving = %v, want the error", err)
	}
	s.serving.Store(true)
	tries := 0
	err := s.persist(func() error {
		tries++
		if tries < 3 {
			return full
		}
		return nil
	})
	if err != nil || tries != 3 {
		t.Errorf("Set while serving = %v after %d attempts", err, tries)
	}
	if err := s.disk.get(); !errors.Is(err, full) {
		t.Errorf("Health = %v, want the error until an entry is stored", err)
	}
	time.AfterFunc(10*time.Millisecond, s.disk.stop)
	if err := s.persist(func() error { return full }); err != nil || !errors.Is(s.disk.get(), full) {
		t.Errorf("Set at shutdown = %v, health %v", err, s.disk.get())
	}
}

func TestHungDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDiskHealth()
		d.begin(writesEntries)
		time.Sleep(hungAfter)
		if err := d.get(); err != nil {
			t.Errorf("after %v: %v", hungAfter, err)
		}
		time.Sleep(2 * time.Second)
		if err := d.get(); err == nil || !strings.Contains(err.Error(), "7s") {
			t.Errorf("after 7 s: %v", err)
		}
		d.set(writesEntries, nil)
		if err := d.get(); err != nil {
			t.Errorf("after the write: %v", err)
		}
	})
}
