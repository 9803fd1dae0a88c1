package logfile

import (
	"os"
	"sync/atomic"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// unsyncable opens a file that takes all writes, and fails each sync.
func unsyncable(t *testing.T) *os.File {
	t.Helper()
	file, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	if datadir.SyncData(file) == nil {
		t.Skip("this system syncs", os.DevNull)
	}
	return file
}

// Only a power failure would show the lack of a sync otherwise.
func TestEntriesAreAcknowledgedOnlyAfterASync(t *testing.T) {
	s, err := Open(t.TempDir(), Options{Applied: new(atomic.Uint64)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if s.file.db.NoSync || openTestLog(t).file.db.NoSync {
		t.Error("the log file is not synced")
	}
	journal := s.tail.journal
	file, at := journal.file, journal.at
	journal.file = unsyncable(t)
	err = s.Append(entries(1, 1, 1))
	journal.file = file
	if last, _ := s.LastIndex(); err == nil || last != 0 || journal.at != at {
		t.Errorf("after a failed sync: Append = %v, the last entry is %d, and the journal has grown by %d bytes", err, last, journal.at-at)
	}
}
