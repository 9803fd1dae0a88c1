package logfile

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

func openTestLog(t *testing.T) *Store {
	t.Helper()
	s, err := Open(t.TempDir(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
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
	if err := s.Append(entries(1, 3, 1)); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := s.Get(2, &got); err != nil || string(got.Data) != "2 of term 1" || got.Extensions != nil {
		t.Fatalf("Get = %+v, %v", got, err)
	}
	if err := s.Get(9, &got); err != raft.ErrLogNotFound { //nolint:errorlint // the library compares it so
		t.Errorf("Get of an absent entry = %v", err)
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
	if err := s.Append(entries(1, 1000, 1)); err != nil {
		t.Fatal(err)
	}
	s.stale = 11 // the write of entries 11 to 1000 failed
	if err := s.Append(entries(11, 12, 2)); err != nil {
		t.Fatal(err)
	}
	if last, err := s.LastIndex(); last != 12 || err != nil {
		t.Fatalf("LastIndex = %d, %v, want 12", last, err)
	}
	for i := uint64(1); i <= 12; i++ {
		var got raft.Log
		if err := s.Get(i, &got); err != nil {
			t.Fatalf("entry %d: %v", i, err)
		}
	}
}

func TestDamagedEntryIsNotReturned(t *testing.T) {
	s := openTestLog(t)
	sound := entries(1, 1, 1)[0]
	sound.Extensions = seal(sound, []byte("12345678kind"))
	for name, change := range map[string]func(*raft.Log){
		"data":       func(e *raft.Log) { e.Data = []byte("other") },
		"type":       func(e *raft.Log) { e.Type = raft.LogNoop },
		"extensions": func(e *raft.Log) { e.Extensions = append(slices.Clone(e.Extensions), '!') },
	} {
		entry := *sound
		change(&entry)
		if err := s.file.write([]raft.Log{entry}); err != nil {
			t.Fatal(err)
		}
		if err := s.Get(1, &entry); err == nil {
			t.Errorf("an entry with other %s is returned", name)
		}
	}
}

func TestFailedWriteIsRemembered(t *testing.T) {
	s := openTestLog(t)
	if err := s.file.close(); err != nil {
		t.Fatal(err)
	}
	if err := s.Append(entries(11, 12, 1)); err == nil || s.stale != 11 {
		t.Errorf("Append = %v, and the next write deletes the entries from %d on; want an error and 11", err, s.stale)
	}
}
