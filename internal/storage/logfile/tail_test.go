package logfile

import (
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// memberLog is the log of a member of a cluster, with a small journal.
type memberLog struct {
	*Store
	t       *testing.T
	dir     string
	applied atomic.Uint64
}

func openMemberLog(t *testing.T) *memberLog {
	t.Helper()
	m := &memberLog{t: t, dir: t.TempDir()}
	m.open()
	t.Cleanup(func() { m.Close() })
	if err := m.SetValue([]byte(TermKey), indexKey(2)); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *memberLog) open() {
	m.t.Helper()
	var err error
	if m.Store, err = Open(m.dir, Options{Applied: &m.applied, Simulated: true}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *memberLog) add(entries ...*raft.Log) {
	m.t.Helper()
	if err := m.Append(entries); err != nil {
		m.t.Fatal(err)
	}
}

// crash continues with the files as they are, and checks that they have the given entries.
func (m *memberLog) crash(snapshot uint64, want ...uint64) {
	m.t.Helper()
	m.Store = crash(m.t, m.Store, &m.dir, snapshot, func() *Store {
		m.open()
		return m.Store
	})
	m.wantEntries("after a crash", want...)
}

// wantEntries checks which of the first 100 entries the log has.
func (m *memberLog) wantEntries(when string, want ...uint64) {
	m.t.Helper()
	var got []uint64
	for index := range uint64(100) {
		var entry raft.Log
		if m.Get(index, &entry) == nil && entry.Index == index {
			got = append(got, index)
		}
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: the log has the entries %v, want %v", when, got, want)
	}
}

func sized(index uint64, size int) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Data: make([]byte, size)}
}

func TestEntryThatIsLargerThanTheJournal(t *testing.T) {
	m := openMemberLog(t)
	m.add(sized(1, 10))
	m.add(sized(2, 2*simulatedHalf))
	m.add(sized(3, 10))
	if fault, err := JournalFault(m.dir); fault != "" || err != nil {
		t.Errorf("JournalFault = %q, %v", fault, err)
	}
	m.wantEntries("at first", 1, 2, 3)
	m.crash(0, 1, 2, 3)
}

func TestEntriesAfterAnInstalledSnapshot(t *testing.T) {
	m := openMemberLog(t)
	m.add(entries(1, 2, 1)...)
	m.add(entries(21, 22, 2)...)
	m.wantEntries("at first", 1, 2, 21, 22)
	if _, err := Inspect(m.dir, 19); err == nil {
		t.Error("the files are accepted with a snapshot that ends an entry too early")
	}
	m.crash(20, 1, 2, 21, 22)
}

func TestJournalKeepsEntriesThatCannotBeMoved(t *testing.T) {
	m := openMemberLog(t)
	m.FailMoves(syscall.ENOSPC)
	const size = simulatedHalf * 2 / 3
	m.add(sized(1, size))
	m.add(sized(2, size))
	if err := m.Append([]*raft.Log{sized(3, size)}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("Append = %v, want the error of the move instead of an overwritten entry", err)
	}
	m.wantEntries("on a full disk", 1, 2)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	m.open()
	m.wantEntries("after a restart", 1, 2)
}

func TestRemovedEntriesDoNotReturnFromTheJournal(t *testing.T) {
	m := openMemberLog(t)
	m.add(entries(1, 5, 1)...)
	if err := m.Remove(3, 5); err != nil {
		t.Fatal(err)
	}
	m.crash(0, 1, 2)
}

// Without its commit file, a member learns from the entries which ones it may serve.
func TestEntriesRecordWhatWasCommitted(t *testing.T) {
	m := openMemberLog(t)
	check := func(where string, want uint64) {
		t.Helper()
		if found, err := Inspect(m.dir, 0); err != nil || found.Committed != want {
			t.Errorf("%s: entry %d is committed (%v), want %d", where, found.Committed, err, want)
		}
	}
	m.add(entries(1, 3, 1)...)
	m.applied.Store(2)
	m.add(entries(4, 5, 1)...)
	check("in the journal", 2)
	m.applied.Store(0)
	m.crash(0, 1, 2, 3, 4, 5)
	check("moved at the start", 2)
	m.add(entries(6, 7, 1)...)
	m.applied.Store(6)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	check("moved at the stop", 6)
	m.open()
}

// The member could vote a second time in the terms that it has forgotten.
func TestTermBeforeTheLastEntryIsDamage(t *testing.T) {
	m := openMemberLog(t)
	m.add(entries(1, 1, 3)...)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	_, err := Inspect(m.dir, 0)
	if _, ok := errors.AsType[*datadir.DamageError](err); !ok {
		t.Errorf("Inspect = %v, want a DamageError", err)
	}
	m.open()
}
