package consensus

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// logName is the name of the log file, a bbolt database.
const logName = "log.db"

// entryOverhead is about what an entry takes in the log file besides its data, in bytes. It makes
// the empty batches of [Log.Sync] count towards the next snapshot.
const entryOverhead = 128

// retryPersist is the pause between attempts to store a term or a vote.
const retryPersist = 250 * time.Millisecond

// logStore stores the library's log and its few other values (term, vote) in a
// [logFile]. It adds three things: a checksum for every entry (bbolt has
// checksums only in its header pages), errors that name the path and the remedy, and
// retries when the disk is full.
//
// On a member of a cluster, new entries first go to a journal, see [tail].
//
// The library writes from one goroutine and reads from several.
type logStore struct {
	file    *logFile
	tail    *tail // nil on a standalone server
	path    string
	disk    *diskHealth
	onWrite func(int, time.Duration)
	fault   func() error // see [Config].DiskFault
	serving atomic.Bool  // the library has started, so persist must retry

	recent atomic.Pointer[recentEntries] // entries that inspect has read; nil once the start is complete

	stale uint64 // first index of a failed write that may still be in the file, or 0; used only by store

	// applied is the index of the last entry that the state machine has applied, which
	// is therefore committed. It is stored with each entry. It is nil on a standalone
	// server, where all entries are committed.
	applied *atomic.Uint64

	// covered returns the index up to which old entries can be deleted. If it is nil, the library decides alone.
	covered func() (uint64, error)

	// committed is the index up to which the log was known to be committed at the start.
	committed uint64
	// contradicted, if not nil, is called instead of deleting committed entries that the leader lacks.
	contradicted func()

	bytes     atomic.Int64  // size of the commands since the newest snapshot
	writes    atomic.Uint64 // successful StoreLogs
	writeTime atomic.Int64  // their total duration in nanoseconds
}

// openLogStore opens the log file, which [inspect] must have checked, or creates it.
// applied is nil for a standalone server, see [logStore].
func openLogStore(cfg Config, disk *diskHealth, applied *atomic.Uint64) (*logStore, error) {
	path := filepath.Join(cfg.Dir, logName)
	file, err := openLogFile(path, !cfg.Simulated)
	if err != nil {
		return nil, datadir.Explain("open", path, err)
	}
	if err := datadir.SyncDir(cfg.Dir); err != nil {
		return nil, errors.Join(err, file.close())
	}
	s := &logStore{file: file, path: path, disk: disk, onWrite: cfg.OnWrite, applied: applied, fault: cfg.DiskFault}
	if err := s.openTail(cfg); err != nil {
		return nil, errors.Join(err, file.close())
	}
	return s, nil
}

// openTail moves the entries of the journal to the log file, if there are any, and opens
// the journal of a member of a cluster.
func (s *logStore) openTail(cfg Config) error {
	path := filepath.Join(cfg.Dir, journalName)
	frames, round, err := readJournal(path)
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
	if cfg.Simulated {
		half = simulatedHalf
	}
	journal, err := openJournal(path, round, half, !cfg.Simulated)
	if err != nil {
		return err
	}
	s.tail = &tail{journal: journal, move: func(entries []*raft.Log) error { return s.store(entries, s.applied.Load()) }}
	return nil
}

func (s *logStore) close() error {
	var err error
	if s.tail != nil {
		err = s.tail.close()
	}
	return errors.Join(err, datadir.Explain("close", s.path, s.file.close()))
}

// recentEntries holds the entries after the newest snapshot, in order and without
// gaps. At a start, inspect reads each entry once and the library twice. Decoding them
// takes most of the time, so the entries that inspect has decoded are reused.
type recentEntries struct {
	entries []raft.Log
	bytes   int
}

// maxRecent is the maximum size of the commands in recentEntries, in bytes. Entries
// beyond it are read from the file again.
const maxRecent = 64 << 20

func (r *recentEntries) add(entry *raft.Log) {
	r.bytes += len(entry.Data)
	if r.bytes <= maxRecent {
		r.entries = append(r.entries, *entry)
	}
}

func (r *recentEntries) get(index uint64, entry *raft.Log) bool {
	if len(r.entries) == 0 || index < r.entries[0].Index || index-r.entries[0].Index >= uint64(len(r.entries)) {
		return false
	}
	*entry = r.entries[index-r.entries[0].Index]
	return true
}

// FirstIndex implements [raft.LogStore].
func (s *logStore) FirstIndex() (uint64, error) {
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

// LastIndex implements [raft.LogStore].
func (s *logStore) LastIndex() (uint64, error) {
	if s.tail != nil {
		if _, last := s.tail.bounds(); last != 0 {
			return last, nil
		}
	}
	return s.file.lastIndex()
}

// GetLog implements [raft.LogStore].
func (s *logStore) GetLog(index uint64, entry *raft.Log) error {
	if s.tail != nil && s.tail.get(index, entry) {
		return nil
	}
	if recent := s.recent.Load(); recent != nil && recent.get(index, entry) {
		return nil
	}
	err := s.file.read(index, entry)
	if err == nil {
		err = unseal(index, entry)
	}
	if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		s.disk.damage.noteEntry(s.path, index, err)
	}
	return err // unwrapped: the library compares raft.ErrLogNotFound with ==
}

// StoreLog implements [raft.LogStore].
func (s *logStore) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements [raft.LogStore]. It returns when the entries are on the disk.
// It stores either all of them or none.
func (s *logStore) StoreLogs(entries []*raft.Log) error {
	// With one processor, the library would start a write for the first of many
	// concurrent callers, and the others could not run while it waits for the disk.
	// Each would then need a write of its own. Gosched lets the other callers add
	// their entries to the next write first.
	runtime.Gosched()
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
	size := 0
	for _, entry := range entries {
		size += len(entry.Data)
	}
	save := s.store
	committed := uint64(0)
	if s.applied != nil {
		size += len(entries) * entryOverhead
		committed = s.applied.Load()
	}
	if s.tail != nil {
		save = s.tail.store
	}
	err := save(entries, committed)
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

// store stores entries in the log file. committed is the index up to which the log is known
// to be committed; it is not used on a standalone server.
func (s *logStore) store(entries []*raft.Log, committed uint64) error {
	// If only the last sync of a write failed, its entries may be in the file although
	// the write returned an error. They must be deleted, or they could follow the new
	// entries after a restart.
	if s.stale != 0 {
		if err := s.file.remove(s.stale, math.MaxUint64); err != nil {
			return err
		}
		s.stale = 0
	}
	sealed := make([]raft.Log, len(entries))
	for i, entry := range entries {
		sealed[i] = *entry
		sealed[i].Extensions = seal(entry, s.extensions(entry, committed))
	}
	err := s.file.write(sealed)
	if err != nil {
		s.stale = entries[0].Index
	}
	return err
}

// DeleteRange implements [raft.LogStore]. The library deletes old entries, up to the newest
// snapshot, and the end of the log, if another leader had other entries.
func (s *logStore) DeleteRange(first, last uint64) error {
	s.recent.Store(nil) // other entries may follow at the same indexes
	start, errStart := s.FirstIndex()
	end, err := s.LastIndex()
	switch err = cmp.Or(errStart, err); {
	case err != nil:
		return datadir.Explain("read", s.path, err)
	case s.contradicted != nil && first > start && last >= end && first <= max(s.committed, s.applied.Load()):
		s.contradicted()
		return fmt.Errorf("entry %d is committed and must not be replaced", first)
	case s.covered != nil && last < end:
		covered, err := s.covered()
		last = min(last, covered)
		if err != nil || last < first {
			return datadir.Explain("compact", s.path, err)
		}
	}
	if first <= start && last < end {
		return s.deleteOld(last)
	}
	return s.deleteUpTo(last, func() error { return s.file.remove(first, last) })
}

// deleteOld deletes the entries up to last, which a snapshot must contain.
func (s *logStore) deleteOld(last uint64) error {
	return s.deleteUpTo(last, func() error { return s.file.trim(last) })
}

// deleteUpTo calls remove, which deletes entries up to last from the log file, once they are there.
func (s *logStore) deleteUpTo(last uint64, remove func() error) error {
	if s.tail != nil {
		return datadir.Explain("compact", s.path, s.tail.deleteFromFile(last, remove))
	}
	return datadir.Explain("compact", s.path, remove())
}

// replaceBy makes the log of a member agree with a snapshot that contains all entries up to
// at. If another leader had other entries there, or the log ends before, they are deleted.
// The library leaves them in the log: as the leader, this member would then send them to
// members that are behind, together with an index up to which they count as committed.
//
// An empty entry takes the place of the last deleted one, so that entries after it still
// have a predecessor to be compared with.
func (s *logStore) replaceBy(at snapshotInfo) error {
	first, err := s.FirstIndex()
	if err != nil || s.applied == nil || first == 0 || first > at.index {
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
	replace := func() error {
		return errors.Join(s.file.remove(first, at.index),
			s.store([]*raft.Log{{Index: at.index, Term: at.term, Type: raft.LogNoop}}, at.index))
	}
	if s.tail != nil {
		return datadir.Explain("write", s.path, s.tail.emptied(replace))
	}
	return datadir.Explain("write", s.path, replace())
}

// Set implements [raft.StableStore].
func (s *logStore) Set(key, value []byte) error {
	return s.persist(func() error { return s.file.setValue(key, value) })
}

// Get implements [raft.StableStore].
func (s *logStore) Get(key []byte) ([]byte, error) { return s.file.value(key) }

// SetUint64 implements [raft.StableStore].
func (s *logStore) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements [raft.StableStore].
func (s *logStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.file.value(key)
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

// size returns the size of the file in bytes.
func (s *logStore) size() int64 {
	info, err := os.Stat(s.path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// extensions returns the data stored with an entry in addition to its checksum. For a
// member of a cluster these are the index of the last entry known to be committed and
// the entry's own extensions.
func (s *logStore) extensions(entry *raft.Log, committed uint64) []byte {
	if s.applied == nil {
		return nil
	}
	return append(binary.LittleEndian.AppendUint64(nil, committed), entry.Extensions...)
}

// checksumSize is the size of the checksum of an entry, in bytes.
const checksumSize = 4

// seal returns the extensions of an entry in their stored form: a checksum over the
// entry and rest, followed by rest.
func seal(entry *raft.Log, rest []byte) []byte {
	var head [17]byte
	binary.LittleEndian.PutUint64(head[:], entry.Index)
	binary.LittleEndian.PutUint64(head[8:], entry.Term)
	head[16] = byte(entry.Type)
	table := crc32.MakeTable(crc32.Castagnoli)
	crc := crc32.Update(crc32.Checksum(head[:], table), table, entry.Data)
	crc = crc32.Update(crc, table, rest)
	return append(binary.LittleEndian.AppendUint32(nil, crc), rest...)
}

// unseal verifies the checksum of the entry with the given index and restores the
// extensions that it had before [seal].
func unseal(index uint64, entry *raft.Log) error {
	_, err := unsealCommitted(index, entry)
	return err
}

// unsealCommitted is like unseal and also returns the index of the last entry that was
// known to be committed when this one was stored, or 0.
func unsealCommitted(index uint64, entry *raft.Log) (committed uint64, err error) {
	stored := entry.Extensions
	if entry.Index != index || len(stored) < checksumSize || string(stored) != string(seal(entry, stored[checksumSize:])) {
		return 0, fmt.Errorf("the checksum of entry %d is wrong", index)
	}
	entry.Extensions = nil
	if rest := stored[checksumSize:]; len(rest) >= 8 {
		committed = binary.LittleEndian.Uint64(rest)
		if len(rest) > 8 {
			entry.Extensions = rest[8:]
		}
	}
	return committed, nil
}
