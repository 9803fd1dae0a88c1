package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// Name is the name of the log file, a bbolt database.
const Name = "log.db"

// EntryOverhead is about what an entry takes in the log file besides its data, in bytes. It makes
// small and empty batches count towards the next snapshot.
const EntryOverhead = 128

// ErrMayRemain is wrapped by the error of a failed write whose entries could not be deleted from the log file. The
// next start may find them, unless a write succeeds before.
var ErrMayRemain = errors.New("the entries may remain in the file")

// Options are the settings of a [Store].
type Options struct {
	// Applied is the index of the last entry that the state machine has applied, which
	// is therefore committed. It is stored with each entry. It is nil on a standalone
	// server, where all entries are committed.
	Applied *atomic.Uint64
	// Simulated turns syncs off and makes the journal small.
	Simulated bool
}

// Store keeps the entries of a log and the library's few other values (term, vote). It adds a
// checksum to every entry, because bbolt has checksums only in its header pages. On a member of a
// cluster, new entries first go to a journal, see [tail].
//
// One goroutine may append entries while others read and delete.
type Store struct {
	file    *database
	tail    *tail // nil on a standalone server
	path    string
	applied *atomic.Uint64
	fault   atomic.Pointer[error] // see [Store.FailMoves]

	stale uint64 // first index of a failed write that may still be in the file, or 0; used only by store
}

// Open opens the files in dir, which [Inspect] must have checked, or creates them.
func Open(dir string, opts Options) (*Store, error) {
	path := filepath.Join(dir, Name)
	file, err := openDatabase(path, !opts.Simulated)
	if err != nil {
		return nil, datadir.Explain("open", path, err)
	}
	if err := datadir.SyncDir(dir); err != nil {
		return nil, errors.Join(err, file.close())
	}
	s := &Store{file: file, path: path, applied: opts.Applied}
	if err := s.openTail(dir, opts); err != nil {
		return nil, errors.Join(err, file.close())
	}
	return s, nil
}

// openTail moves the entries of the journal to the log file, if there are any, and opens
// the journal of a member of a cluster.
func (s *Store) openTail(dir string, opts Options) error {
	path := filepath.Join(dir, JournalName)
	frames, state, err := readJournal(path)
	if err != nil {
		return err
	}
	last, err := s.file.lastIndex()
	if err != nil {
		return datadir.Explain("read", s.path, err)
	}
	var missing []*raft.Log
	committed := uint64(0)
	for _, f := range frames {
		committed = max(committed, f.committed)
		for _, entry := range f.entries {
			if entry.Index > last {
				missing = append(missing, entry)
			}
		}
	}
	if len(missing) > 0 {
		if err := s.store(missing, committed); err != nil {
			return datadir.Explain("write", s.path, err)
		}
	}
	if s.applied == nil {
		return nil
	}
	half := int64(journalHalf)
	if opts.Simulated {
		half = simulatedHalf
	}
	journal, err := openJournal(path, state, half, !opts.Simulated)
	if err != nil {
		return err
	}
	s.tail = &tail{journal: journal, move: s.move}
	return nil
}

func (s *Store) move(entries []*raft.Log) error {
	if fault := s.fault.Load(); fault != nil && *fault != nil {
		return *fault
	}
	return s.store(entries, s.applied.Load())
}

// FailMoves makes moves from the journal to the log file fail with err, as on a full disk, until it is
// called with nil. It is meant for tests.
func (s *Store) FailMoves(err error) { s.fault.Store(&err) }

// Close moves the entries of the journal to the log file, and closes both.
func (s *Store) Close() error {
	var err error
	if s.tail != nil {
		err = s.tail.close()
	}
	return errors.Join(err, datadir.Explain("close", s.path, s.file.close()))
}

// Path returns the path of the log file.
func (s *Store) Path() string { return s.path }

// FirstIndex returns the index of the first entry, or 0.
func (s *Store) FirstIndex() (uint64, error) {
	newest := uint64(0)
	if s.tail != nil {
		newest, _ = s.tail.bounds() // before the log file is read: entries move from the tail to it
	}
	first, err := s.file.firstIndex()
	if first == 0 && err == nil {
		first = newest
	}
	return first, err
}

// LastIndex returns the index of the last entry, or 0.
func (s *Store) LastIndex() (uint64, error) {
	if s.tail != nil {
		if _, last := s.tail.bounds(); last != 0 {
			return last, nil
		}
	}
	return s.file.lastIndex()
}

// Get copies an entry and verifies its checksum. If there is no such entry, it returns
// [raft.ErrLogNotFound] itself.
func (s *Store) Get(index uint64, entry *raft.Log) error {
	if s.tail != nil && s.tail.get(index, entry) {
		return nil
	}
	if err := s.file.read(index, entry); err != nil {
		return err
	}
	return unseal(index, entry)
}

// Append stores all entries or none, and returns when they are on the disk.
func (s *Store) Append(entries []*raft.Log) error {
	if s.tail != nil {
		return s.tail.store(entries, s.applied.Load())
	}
	return s.store(entries, 0)
}

// store stores entries in the log file. committed is the index up to which the log is known
// to be committed; it is not used on a standalone server.
func (s *Store) store(entries []*raft.Log, committed uint64) error {
	if err := s.removeStale(); err != nil {
		return err
	}
	sealed := make([]raft.Log, len(entries))
	for i, entry := range entries {
		sealed[i] = *entry
		sealed[i].Extensions = seal(entry, s.extensions(entry, committed))
	}
	err := s.file.write(sealed)
	if err == nil {
		return nil
	}
	s.stale = entries[0].Index
	if last, readErr := s.file.lastIndex(); readErr == nil && last < s.stale {
		return err // nothing has reached the file, as on a full disk
	}
	if s.removeStale() != nil {
		return fmt.Errorf("%w (%w)", err, ErrMayRemain)
	}
	return err
}

// removeStale deletes the entries of a failed write. They are in the file if only the last sync has failed, and
// would take effect after a restart.
func (s *Store) removeStale() error {
	if s.stale == 0 {
		return nil
	}
	if err := s.file.remove(s.stale, math.MaxUint64); err != nil {
		return err
	}
	s.stale = 0
	return nil
}

// Remove deletes the entries from first to last, all or none.
func (s *Store) Remove(first, last uint64) error {
	return s.deleteUpTo(last, func() error { return s.file.remove(first, last) })
}

// Trim deletes the entries up to last, a few at a time. A snapshot must contain them.
func (s *Store) Trim(last uint64) error {
	return s.deleteUpTo(last, func() error { return s.file.trim(last) })
}

// deleteUpTo calls remove, which deletes entries up to last from the log file, once they are there.
func (s *Store) deleteUpTo(last uint64, remove func() error) error {
	if s.tail != nil {
		return datadir.Explain("compact", s.path, s.tail.deleteFromFile(last, remove))
	}
	return datadir.Explain("compact", s.path, remove())
}

// Replace deletes the entries from first to last, and stores an empty, committed entry of term at the
// index last.
func (s *Store) Replace(first, last, term uint64) error {
	replace := func() error {
		return errors.Join(s.file.remove(first, last), s.store([]*raft.Log{{Index: last, Term: term, Type: raft.LogNoop}}, last))
	}
	if s.tail != nil {
		return datadir.Explain("write", s.path, s.tail.emptied(replace))
	}
	return datadir.Explain("write", s.path, replace())
}

// SetValue stores one of the library's other values.
func (s *Store) SetValue(key, value []byte) error { return s.file.setValue(key, value) }

// Value returns what [Store.SetValue] has stored, or an error with the text that the library expects.
func (s *Store) Value(key []byte) ([]byte, error) { return s.file.value(key) }

// Size returns the size of the file in bytes.
func (s *Store) Size() int64 {
	info, err := os.Stat(s.path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// extensions returns the data stored with an entry in addition to its checksum. For a
// member of a cluster these are the index of the last entry known to be committed and
// the entry's own extensions.
func (s *Store) extensions(entry *raft.Log, committed uint64) []byte {
	if s.applied == nil {
		return nil
	}
	return append(binary.LittleEndian.AppendUint64(nil, committed), entry.Extensions...)
}
