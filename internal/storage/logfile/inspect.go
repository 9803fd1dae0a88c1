package logfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// Findings is the result of [Inspect].
type Findings struct {
	Exists      bool
	Cut         bool   // the file ends inside a page, which is unused
	First, Last uint64 // index of the first and last entry; 0 if there are none
	lastTerm    uint64 // of the last entry
	Term        uint64 // the member's current term; 0 if it never had one
	Committed   uint64 // index up to which all entries are known to be committed
	Recent      Recent
}

// Recent holds the entries after the newest snapshot, in order and without
// gaps. At a start, [Inspect] reads each entry once and the library twice. Decoding them
// takes most of the time, so the entries that Inspect has decoded are reused.
type Recent struct {
	entries []raft.Log
	// Bytes is the size of all commands after the snapshot, including the commands that are not in
	// Recent.
	Bytes int
}

// maxRecent is the maximum size of the commands in Recent, in bytes. Entries
// beyond it are read from the file again.
const maxRecent = 64 << 20

func (r *Recent) add(entry *raft.Log) {
	r.Bytes += len(entry.Data)
	if r.Bytes <= maxRecent {
		r.entries = append(r.entries, *entry)
	}
}

// Get copies an entry. It reports whether r has the entry.
func (r *Recent) Get(index uint64, entry *raft.Log) bool {
	if len(r.entries) == 0 || index < r.entries[0].Index || index-r.entries[0].Index >= uint64(len(r.entries)) {
		return false
	}
	*entry = r.entries[index-r.entries[0].Index]
	return true
}

// Inspect reads every entry in dir, verifies the checksums and changes nothing. snapshot is the index
// of the newest valid snapshot. Missing files count as an empty log.
func Inspect(dir string, snapshot uint64) (f Findings, err error) {
	path := filepath.Join(dir, Name)
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return f, datadir.Explain("open", path, err)
	case info.Size() == 0: // a crash at the first start
		f.Exists = true
	default:
		if f, err = inspectLog(path, snapshot); err != nil {
			return f, err
		}
		if err = f.addJournal(filepath.Join(dir, JournalName), snapshot); err != nil {
			return f, err
		}
	}
	f.Committed = max(f.Committed, readCommitFile(dir))
	return f, nil
}

// JournalFault returns "missing" or "truncated" if the journal in dir is, and "" if it is whole.
func JournalFault(dir string) (string, error) {
	path := filepath.Join(dir, JournalName)
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist):
		return "missing", nil
	case err != nil:
		return "", datadir.Explain("open", path, err)
	case info.Size() == 2*journalHalf, info.Size() == 2*simulatedHalf:
		return "", nil
	}
	return "truncated", nil
}

// TermKey is the library's name for the current term; a test verifies it.
const TermKey = "CurrentTerm"

// inspectLog reads every entry of the log at path. snapshot is the index of the newest
// valid snapshot. Gaps before it are allowed: restoring a backup leaves one.
func inspectLog(path string, snapshot uint64) (Findings, error) {
	f := Findings{Exists: true}
	file, err := os.Open(path)
	if err != nil {
		return f, datadir.Explain("open", path, err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return f, datadir.Explain("read", path, err)
	}
	bolt, err := openBoltFile(file, info.Size())
	if err != nil {
		return f, damaged(path, err)
	}
	f.Cut = bolt.cut()
	err = bolt.walk(map[string]func(key, value []byte) error{
		entriesBucket: f.entries(snapshot),
		valuesBucket:  f.noteTerm,
	})
	if err == nil && f.Term < f.lastTerm {
		err = fmt.Errorf("its stored Raft term (%d) is lower than the term of its last entry (%d)", f.Term, f.lastTerm)
	}
	if err != nil {
		return f, damaged(path, err)
	}
	return f, nil
}

// noteTerm records a stored value if it is the term.
func (f *Findings) noteTerm(key, value []byte) error {
	if string(key) == TermKey && len(value) == 8 {
		f.Term = binary.BigEndian.Uint64(value)
	}
	return nil
}

// entries returns a function that checks and adds the log's entries, which must be
// passed in order.
func (f *Findings) entries(snapshot uint64) func(key, value []byte) error {
	decoder := codec.NewDecoderBytes(nil, &codec.MsgpackHandle{})
	return func(key, value []byte) error {
		if len(key) != 8 {
			return fmt.Errorf("an entry has a key of %d bytes", len(key))
		}
		index := binary.BigEndian.Uint64(key)
		decoder.ResetBytes(value)
		var entry raft.Log
		if err := decoder.Decode(&entry); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		committed, err := unsealCommitted(index, &entry)
		if err != nil {
			return err
		}
		f.Committed = max(f.Committed, committed)
		return f.add(&entry, snapshot)
	}
}

// add records the next entry. It returns an error if entries before it are missing.
func (f *Findings) add(entry *raft.Log, snapshot uint64) error {
	index := entry.Index
	if f.Last != 0 && index != f.Last+1 && index > snapshot+1 {
		return fmt.Errorf("entry %d is missing", max(f.Last, snapshot)+1)
	}
	if f.First == 0 {
		f.First = index
	}
	f.Last = index
	f.lastTerm = entry.Term
	if index > snapshot {
		f.Recent.add(entry)
	}
	return nil
}

// addJournal adds the entries of the journal at path that are not in the log file yet.
func (f *Findings) addJournal(path string, snapshot uint64) error {
	frames, _, err := readJournal(path)
	if err != nil {
		return err
	}
	for _, frame := range frames {
		f.Committed = max(f.Committed, frame.committed)
		for _, entry := range frame.entries {
			if entry.Index <= f.Last {
				continue
			}
			if err := f.add(entry, snapshot); err != nil {
				return damaged(path, err)
			}
		}
	}
	return nil
}

func damaged(path string, cause error) error { return &datadir.DamageError{Path: path, Err: cause} }
