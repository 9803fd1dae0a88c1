package consensus

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
	"github.com/rollcall-registry/rollcall/internal/storage/logfile"
)

// retryPersist is the pause between attempts at a write that must not fail.
const retryPersist = 250 * time.Millisecond

// logStore is the library's view of a [logfile.Store]. It tracks the health of the disk, retries when
// the disk is full, and keeps the library from deleting entries that are still needed.
//
// The library writes from one goroutine and reads from several.
type logStore struct {
	file    *logfile.Store
	path    string
	disk    *diskHealth
	onWrite func(int, time.Duration)
	fault   func() error // see [Config].DiskFault
	serving atomic.Bool  // the library has started, so persist must retry

	recent atomic.Pointer[logfile.Recent] // entries that inspect has read; nil once the start is complete

	applied *atomic.Uint64 // see [logfile.Options]
	// compactionLimit returns the index up to which old entries can be deleted. If it is nil, the library decides alone.
	compactionLimit func() (uint64, error)
	// strays, if not nil, has the failed snapshots that would hide new entries.
	strays *strays

	// committed is the index up to which the log was known to be committed at the start.
	committed uint64
	// isNew is true if there was no snapshot at the start.
	isNew bool
	// contradicted, if not nil, is called instead of deleting committed entries that the leader lacks.
	contradicted func()
	// awaitRetry, if not nil, pauses before a write is repeated; see [logStore.truncate]. It returns false once the
	// member is stopping. It is nil on a standalone server.
	awaitRetry func() bool
	// truncatedAt is the first index of a truncation, until the next StoreLogs has returned. Otherwise it is 0.
	truncatedAt atomic.Uint64

	bytes     atomic.Int64  // size of the commands since the newest snapshot
	writes    atomic.Uint64 // successful StoreLogs
	writeTime atomic.Int64  // their total duration in nanoseconds
}

// openLogStore opens the log file, which [inspect] must have checked, or creates it.
// applied is nil for a standalone server, see [logStore].
func openLogStore(cfg Config, disk *diskHealth, applied *atomic.Uint64) (*logStore, error) {
	file, err := logfile.Open(cfg.Dir, logfile.Options{Applied: applied, Simulated: cfg.Simulated})
	if err != nil {
		return nil, err
	}
	return &logStore{file: file, path: file.Path(), disk: disk, onWrite: cfg.OnWrite, applied: applied, fault: cfg.DiskFault}, nil
}

func (s *logStore) close() error { return s.file.Close() }

// FirstIndex implements [raft.LogStore].
func (s *logStore) FirstIndex() (uint64, error) { return s.file.FirstIndex() }

// LastIndex implements [raft.LogStore].
func (s *logStore) LastIndex() (uint64, error) { return s.file.LastIndex() }

// GetLog implements [raft.LogStore].
func (s *logStore) GetLog(index uint64, entry *raft.Log) error {
	if recent := s.recent.Load(); recent != nil && recent.Get(index, entry) {
		return nil
	}
	err := s.file.Get(index, entry)
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		s.disk.damage.noteEntry(s.path, index, err)
	}
	return err // unwrapped: the library compares raft.ErrLogNotFound with ==
}

// StoreLog implements [raft.LogStore].
func (s *logStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements [raft.LogStore]. It returns when the entries are on the disk.
// It stores either all of them or none. It repeats a failed write only if the entries replace truncated ones.
func (s *logStore) StoreLogs(entries []*raft.Log) error {
	// With one processor, the library would start a write for the first of many
	// concurrent callers, and the others could not run while it waits for the disk.
	// Each would then need a write of its own. Gosched lets the other callers add
	// their entries to the next write first. In a cluster, the [proposer] collects them,
	// but a single processor should first answer the callers of committed entries.
	if s.applied == nil || runtime.GOMAXPROCS(0) == 1 {
		runtime.Gosched()
	}
	replaces := s.truncatedAt.Load() == entries[0].Index
	defer s.truncatedAt.Store(0)
	err := s.storeOnce(entries)
	for err != nil && replaces && s.mayRetry() {
		err = s.storeOnce(entries)
	}
	return err
}

// mayRetry pauses, and reports whether a write may then be repeated.
func (s *logStore) mayRetry() bool { return s.awaitRetry != nil && s.awaitRetry() }

// storeOnce writes the entries, and records the duration and the result.
func (s *logStore) storeOnce(entries []*raft.Log) error {
	start := time.Now()
	s.disk.begin(writesEntries)
	if err := s.write(entries); err != nil {
		err = datadir.Explain("write", s.path, err)
		s.disk.set(writesEntries, err)
		return err
	}
	took := time.Since(start)
	s.writes.Add(1)
	s.writeTime.Add(int64(took))
	if s.onWrite != nil {
		s.onWrite(len(entries), took)
	}
	s.disk.set(writesEntries, nil)
	return nil
}

func (s *logStore) write(entries []*raft.Log) error {
	if err := s.injected(); err != nil {
		return err
	}
	if s.strays != nil {
		if err := s.strays.withdraw(entries[0].Index); err != nil {
			return err
		}
	}
	size := 0
	for _, entry := range entries {
		size += len(entry.Data)
	}
	if s.applied != nil {
		size += len(entries) * logfile.EntryOverhead
	}
	err := s.file.Append(entries)
	if err == nil {
		s.bytes.Add(int64(size))
	}
	return err
}

// injected returns the result of [Config].DiskFault.
func (s *logStore) injected() error {
	if s.fault == nil {
		return nil
	}
	return s.fault()
}

// DeleteRange implements [raft.LogStore]. The library calls it for two purposes: to compact the start of the log,
// up to the newest snapshot, and to truncate a suffix that conflicts with the leader's log. DeleteRange compacts no
// further than compactionLimit, and a member refuses to truncate committed entries.
func (s *logStore) DeleteRange(first, last uint64) error {
	s.recent.Store(nil) // other entries may follow at the same indexes
	start, errStart := s.FirstIndex()
	end, err := s.LastIndex()
	switch err = cmp.Or(errStart, err); {
	case err != nil:
		return datadir.Explain("read", s.path, err)
	case last < s.truncatedAt.Load():
		return nil // the library's last index is stale, so this compaction might leave no entry; the next one catches up
	case s.contradicted != nil && first > start && last >= end && first <= max(s.committed, s.applied.Load()):
		s.contradicted()
		return fmt.Errorf("entry %d is committed and must not be replaced", first)
	case s.compactionLimit != nil && last < end:
		covered, err := s.compactionLimit()
		last = min(last, covered)
		if err != nil || last < first {
			return datadir.Explain("compact", s.path, err)
		}
	}
	remove := func() error { return s.file.Remove(first, last) }
	switch {
	case last >= end:
		return s.truncate(first, remove)
	case first <= start:
		return s.file.Trim(last)
	}
	return remove()
}

// truncate calls remove, which deletes the entries from first to the end of the log.
//
// The library corrects its own last index only when it has stored the entries that replace them. If it got an error
// in between, it would look for the deleted entries in every later request of the leader, and never store another.
// So once the entries are gone, both writes are repeated until they succeed or the member stops. A deletion that
// fails has still taken effect if only its last sync has failed.
func (s *logStore) truncate(first uint64, remove func() error) error {
	s.truncatedAt.Store(first)
	for err := remove(); err != nil; err = remove() {
		if last, readErr := s.LastIndex(); readErr != nil || last >= first {
			s.truncatedAt.Store(0)
			return err
		}
		s.disk.set(writesEntries, err)
		if !s.mayRetry() {
			return err
		}
	}
	return nil
}

// replaceBy makes a member's log consistent with the snapshot at. If the log has an entry of another term at the
// snapshot's index, or ends before that index, the entries up to it are deleted.
//
// The log must not keep entries that the snapshot contradicts, but the library leaves them in place. For example, a
// deposed leader has the uncommitted entries 8 to 10 of term 2, and installs a snapshot that ends at entry 10 of
// term 3. If it became the leader again, it would send its stale entries to members that are behind, with a commit
// index that covers them.
//
// An empty entry takes the place of the last deleted one, so that the next entry has a predecessor for Raft's
// consistency check. The empty log of a new member also gets that entry when the leader sends a snapshot.
func (s *logStore) replaceBy(at snapshotInfo) error {
	first, err := s.FirstIndex()
	if err != nil || s.applied == nil || first == 0 && !s.isNew || first > at.index {
		return datadir.Explain("read", s.path, err)
	}
	var entry raft.Log
	switch err := s.GetLog(at.index, &entry); {
	case err == nil && entry.Term == at.term:
		return nil
	case err != nil && !errors.Is(err, raft.ErrLogNotFound):
		return datadir.Explain("read", s.path, err)
	}
	s.recent.Store(nil)
	err = s.file.Replace(first, at.index, at.term)
	if first == 0 {
		return nil // an empty log agrees anyway, and the library must learn that the state has changed
	}
	return err
}

// Set implements [raft.StableStore].
func (s *logStore) Set(key, value []byte) error {
	return s.persist(func() error { return s.file.SetValue(key, value) })
}

// Get implements [raft.StableStore].
func (s *logStore) Get(key []byte) ([]byte, error) { return s.file.Value(key) }

// SetUint64 implements [raft.StableStore].
func (s *logStore) SetUint64(key []byte, value uint64) error {
	// The starting library writes back the term that it has read, and panics if that fails.
	if !s.serving.Load() {
		stored, _ := s.GetUint64(key) // 0 if there is none, as for the library
		if stored == value {
			return nil
		}
	}
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements [raft.StableStore].
func (s *logStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.file.Value(key)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(value), nil
}

// persist stores a term or a vote. Once the library has started, persist retries until
// the disk accepts the value, because the library panics if a term cannot be stored,
// and a server with a full disk must still answer reads. Waiting is safe: a vote
// counts only after it is stored. When the log closes, persist returns nil without
// having stored the value. The library may still answer with it, so [node.close] closes the
// connections of other members first.
func (s *logStore) persist(write func() error) error {
	for {
		s.disk.begin(writesValue)
		err := s.injected()
		if err == nil {
			err = write()
		}
		if err = datadir.Explain("write", s.path, err); err == nil {
			// The error of the last write remains: larger entries may still not fit on
			// the disk.
			s.disk.end(writesValue)
			return nil
		}
		s.disk.set(writesValue, err)
		if !s.serving.Load() {
			return err
		}
		if !s.disk.wait(retryPersist) {
			return nil // see the function's comment
		}
	}
}
