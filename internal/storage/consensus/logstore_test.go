package consensus

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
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
	s := &logStore{path: filepath.Join(t.TempDir(), logfile.Name), disk: newDiskHealth()}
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

// TestSnapshotReplacesOtherEntries covers a member that kept entries of a former leader when
// it got a snapshot. They must not reach other members.
func TestSnapshotReplacesOtherEntries(t *testing.T) {
	for _, tt := range []struct {
		name string
		at   snapshotInfo
		want string // the log afterwards, with entries of term 3 added
	}{
		{"the log has the last entry of the snapshot", snapshotInfo{index: 8, term: 1}, "1/1 2/1 3/1 4/1 5/1 6/1 7/1 8/1 9/1 10/1 11/3 12/3"},
		{"the log has another entry there", snapshotInfo{index: 8, term: 2}, "8/2 9/1 10/1 11/3 12/3"},
		{"the log ends before", snapshotInfo{index: 20, term: 2}, "20/2 21/3 22/3"},
		{"the log begins later", snapshotInfo{index: 0, term: 0}, "1/1 2/1 3/1 4/1 5/1 6/1 7/1 8/1 9/1 10/1 11/3 12/3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := testConfig(t)
			cfg.Cluster = &ClusterConfig{}
			cfg.Simulated = true
			if err := datadir.MakeDir(cfg.Dir); err != nil {
				t.Fatal(err)
			}
			s, err := openLogStore(cfg, newDiskHealth(), new(atomic.Uint64))
			if err != nil {
				t.Fatal(err)
			}
			defer s.close()
			next := max(tt.at.index, 10) + 1
			err = errors.Join(s.StoreLogs(entries(1, 10, 1)), s.replaceBy(tt.at), s.StoreLogs(entries(next, next+1, 3)))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for i := range next + 2 {
				var entry raft.Log
				if err := s.GetLog(i, &entry); err == nil {
					got = append(got, fmt.Sprintf("%d/%d", entry.Index, entry.Term))
				}
			}
			if text := strings.Join(got, " "); text != tt.want {
				t.Errorf("got %s, want %s", text, tt.want)
			}
		})
	}
}

// The library compares the error for an absent entry with ==.
func TestAbsentEntry(t *testing.T) {
	if err := openTestLog(t).GetLog(9, new(raft.Log)); err != raft.ErrLogNotFound { //nolint:errorlint // as the library does
		t.Errorf("GetLog of an absent entry = %v", err)
	}
}

// The log has the entries 1 to 10. Those up to 6 are committed, and the older snapshot ends at 3.
func TestDeleteRangeKeepsEntriesThatAreNeeded(t *testing.T) {
	for _, tt := range []struct {
		name                string
		first, last         uint64
		applied, atStart    uint64
		wantFirst, wantLast uint64
		contradicted        bool
	}{
		{"uncommitted entries", 7, 10, 6, 0, 1, 6, false},
		{"an applied entry", 6, 10, 6, 0, 1, 10, true},
		{"an entry that was applied before the start", 6, 10, 0, 6, 1, 10, true},
		{"entries after the older snapshot", 1, 6, 6, 0, 4, 10, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var applied atomic.Uint64
			applied.Store(tt.applied)
			s, err := openLogStore(Config{Dir: t.TempDir(), Simulated: true}, newDiskHealth(), &applied)
			if err != nil {
				t.Fatal(err)
			}
			defer s.close()
			contradicted := false
			s.contradicted = func() { contradicted = true }
			s.committed = tt.atStart
			s.compactionLimit = func() (uint64, error) { return 3, nil }
			if err := s.StoreLogs(entries(1, 10, 1)); err != nil {
				t.Fatal(err)
			}
			if err := s.DeleteRange(tt.first, tt.last); (err != nil) != tt.contradicted || contradicted != tt.contradicted {
				t.Errorf("DeleteRange = %v, and the member stops: %v; want %v", err, contradicted, tt.contradicted)
			}
			first, _ := s.FirstIndex()
			last, _ := s.LastIndex()
			if first != tt.wantFirst || last != tt.wantLast {
				t.Errorf("the log has the entries %d to %d, want %d to %d", first, last, tt.wantFirst, tt.wantLast)
			}
		})
	}
}
