package consensus

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/rollcall-registry/rollcall/internal/storage/datadir"
)

// Check returns nil if [Log.Run] can use the log in dir. It reads the whole log,
// verifies the checksums and changes nothing. No server may have the files open. A
// missing directory is an error only if the server has been started before.
func Check(dir string) error {
	found, err := inspect(dir)
	return cmp.Or(err, found.journalErr)
}

// findings is the result of [inspect] for a usable directory.
type findings struct {
	begun   bool           // a first start was completed, so there must be a log
	marked  bool           // the mark of the first start is at its current path
	newest  snapshotName   // the newest valid snapshot; zero if there is none
	damaged []snapshotName // newer snapshots that are damaged; the log covers their entries
	log     logFindings
	// journalErr is set if a member has lost its journal. Only [Recover] accepts such a log.
	journalErr error
}

// logFindings is the result of [inspectLog].
type logFindings struct {
	exists      bool
	cut         bool   // the file ends inside a page, which is unused
	first, last uint64 // index of the first and last entry; 0 if there are none
	lastTerm    uint64 // of the last entry
	term        uint64 // the member's current term; 0 if it never had one
	committed   uint64 // index up to which all entries are known to be committed
	recent      recentEntries
}

// inspect verifies the newest snapshot and every entry of the log. It returns an error
// if acknowledged data may be missing or damaged.
func inspect(dir string) (findings, error) {
	found, err := inspectFiles(dir)
	return found, WithRoleAdvice(err, dir)
}

func inspectFiles(dir string) (f findings, err error) {
	if f.begun, f.marked, err = readMark(dir); err != nil {
		return f, err
	}
	switch there, err := exists(dir); {
	case err != nil:
		return f, err
	case !there && f.begun:
		return f, lost(dir)
	case !there:
		return f, nil
	}
	if err := datadir.Writable(dir); err != nil {
		return f, err
	}
	if f.newest, f.damaged, err = inspectSnapshots(dir); err != nil {
		return f, err
	}
	path := filepath.Join(dir, logName)
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return f, datadir.Explain("open", path, err)
	case info.Size() == 0: // a crash at the first start
		f.log.exists = true
	default:
		if f.log, err = inspectLog(path, f.newest.index); err != nil {
			return f, err
		}
		if err = f.log.addJournal(filepath.Join(dir, journalName), f.newest.index); err != nil {
			return f, err
		}
	}
	if err := f.complete(); err != nil {
		return f, damaged(dir, err)
	}
	f.log.committed = max(f.log.committed, readCommitFile(dir))
	f.journalErr = cmp.Or(checkJournal(dir), f.checkEnd(dir))
	return f, nil
}

// checkEnd returns an error if the log ends before an entry that this member has applied. Damage in
// the last write to the journal looks like an interrupted write otherwise.
func (f findings) checkEnd(dir string) error {
	last := max(f.log.last, f.newest.index)
	if f.log.committed <= last {
		return nil
	}
	cause := fmt.Errorf("it ends at entry %d, but entry %d was applied", last, f.log.committed)
	return WithRoleAdvice(damaged(filepath.Join(dir, journalName), cause), dir)
}

// checkJournal returns an error if the journal of a member is missing or truncated. A server creates
// it before it joins a cluster.
func checkJournal(dir string) error {
	self, _, err := readIdentity(dir)
	if err != nil || self.Cluster == "" {
		return err
	}
	path := filepath.Join(dir, journalName)
	fault := "missing"
	switch info, err := os.Stat(path); {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return datadir.Explain("open", path, err)
	case info.Size() == 2*journalHalf, info.Size() == 2*simulatedHalf:
		return nil
	default:
		fault = "truncated"
	}
	return fmt.Errorf("%s is %s, and the newest changes with it: put the file back; or, if a majority of the other members runs, move %s away "+
		"and let the server join again; or accept the loss with `rollcall members recover`", path, fault, filepath.Dir(dir))
}

// complete returns an error if the newest snapshot and the log do not cover all
// entries. [inspectLog] has already checked the log for gaps after the snapshot.
func (f findings) complete() error {
	switch {
	case f.newest.index == 0 && len(f.damaged) > 0:
		return fmt.Errorf("no snapshot can be read (%s)", f.damaged[0])
	case f.newest.index > 0 && f.log.term == 0, f.begun && f.empty():
		return fmt.Errorf("%s is missing or empty", logName)
	case f.log.first > f.newest.index+1:
		return fmt.Errorf("the log begins at entry %d but the newest valid snapshot ends at %d", f.log.first, f.newest.index)
	case len(f.damaged) > 0 && f.log.last < f.damaged[0].index:
		return fmt.Errorf("the snapshot %s cannot be read and the log ends at entry %d", f.damaged[0], f.log.last)
	}
	return nil
}

// empty reports whether there are neither snapshots nor log entries.
func (f findings) empty() bool { return f.newest.index == 0 && f.log.last == 0 }

// setAside logs the findings and moves damaged snapshots out of the snapshot directory.
func (f findings) setAside(cfg Config, logger *slog.Logger) error {
	if f.log.cut {
		logger.Warn("the log file was truncated in an unused part; no data is lost", "path", filepath.Join(cfg.Dir, logName))
	}
	for _, name := range f.damaged {
		aside := filepath.Join(cfg.Dir, "damaged-"+name.id)
		if err := os.Rename(filepath.Join(cfg.Dir, snapshotsName, name.id), aside); err != nil {
			return datadir.Explain("rename", aside, err)
		}
		logger.Warn("a snapshot is damaged; no data is lost, because the previous snapshot and the log contain it", "moved_to", aside)
	}
	// An interrupted first start leaves a term but no list of members, and the library
	// would never elect a leader. A member of a cluster keeps the file if it may contain
	// a vote; the first election has term 2.
	if f.log.exists && f.empty() && (cfg.Cluster == nil || f.log.term == 1) {
		path := filepath.Join(cfg.Dir, logName)
		return datadir.Explain("remove", path, os.Remove(path))
	}
	return nil
}

// termKey is the library's name for the current term; a test verifies it.
const termKey = "CurrentTerm"

// inspectLog reads every entry of the log at path. snapshot is the index of the newest
// valid snapshot. Gaps before it are allowed: restoring a backup leaves one.
func inspectLog(path string, snapshot uint64) (logFindings, error) {
	f := logFindings{exists: true}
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
	f.cut = bolt.cut()
	err = bolt.walk(map[string]func(key, value []byte) error{
		entriesBucket: f.entries(snapshot),
		valuesBucket: func(key, value []byte) error {
			if string(key) == termKey && len(value) == 8 {
				f.term = binary.BigEndian.Uint64(value)
			}
			return nil
		},
	})
	if err == nil && f.term < f.lastTerm {
		err = fmt.Errorf("it is in term %d and its last entry is of term %d", f.term, f.lastTerm)
	}
	if err != nil {
		return f, damaged(path, err)
	}
	return f, nil
}

// entries returns a function that checks and adds the log's entries, which must be
// passed in order.
func (f *logFindings) entries(snapshot uint64) func(key, value []byte) error {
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
		f.committed = max(f.committed, committed)
		return f.add(&entry, snapshot)
	}
}

// add records the next entry. It returns an error if entries before it are missing.
func (f *logFindings) add(entry *raft.Log, snapshot uint64) error {
	index := entry.Index
	if f.last != 0 && index != f.last+1 && index > snapshot+1 {
		return fmt.Errorf("entry %d is missing", max(f.last, snapshot)+1)
	}
	if f.first == 0 {
		f.first = index
	}
	f.last = index
	f.lastTerm = entry.Term
	if index > snapshot {
		f.recent.add(entry)
	}
	return nil
}

// addJournal adds the entries of the journal at path that are not in the log file yet.
func (f *logFindings) addJournal(path string, snapshot uint64) error {
	frames, _, err := readJournal(path)
	if err != nil {
		return err
	}
	for _, frame := range frames {
		f.committed = max(f.committed, frame.committed)
		for _, entry := range frame.entries {
			if entry.Index <= f.last {
				continue
			}
			if err := f.add(entry, snapshot); err != nil {
				return damaged(path, err)
			}
		}
	}
	return nil
}

// lost returns the error for a log directory that is missing although the server has
// used it.
func lost(dir string) error {
	remedy := "start with an empty one and restore a backup"
	if checkStandalone(dir) != nil {
		remedy = "and start this member of a cluster with --join and the address of another member"
	}
	return fmt.Errorf("%s is missing, and all persistent data with it: put the directory back, or move %s away, %s", dir, filepath.Dir(dir), remedy)
}

// damaged returns the error for a damaged file or directory.
func damaged(path string, cause error) error {
	return &datadir.DamageError{Path: path, Err: cause}
}
