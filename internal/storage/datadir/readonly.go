package datadir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"github.com/gofrs/flock"
)

// source is a data directory that cannot be written.
type source struct {
	path  string // absolute
	id    string
	cause error // why it cannot be written
	lock  *flock.Flock
}

// ReadOnly returns the reason why the data directory cannot be written, or nil. If it
// cannot, [Dir.Path] refers to a temporary copy, which [Dir.Close] removes: the server can
// use it, but its changes are lost.
func (d *Dir) ReadOnly() error {
	if d.source == nil {
		return nil
	}
	return d.source.cause
}

// ReadOnlyError is the error of [Open] for a data directory that can be read but not written.
type ReadOnlyError struct {
	Err error // the cause; never nil
}

// Error returns the text of the cause.
func (e *ReadOnlyError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ReadOnlyError) Unwrap() error { return e.Err }

// whyReadOnly returns the cause if path is a data directory that can be read but not written. Otherwise
// it returns nil, and [open] reports any other problem.
func whyReadOnly(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil //nolint:nilerr // open reports it
	}
	if _, err := readFormat(path); err != nil {
		return nil //nolint:nilerr // open reports it
	}
	if err := Writable(path); err != nil {
		return err
	}
	// An ext4 that has stopped after an error keeps its mount flags, so only opening a file for writing shows it.
	// Creating a file would change the directory, and fail on a full disk.
	f, err := os.OpenFile(filepath.Join(path, formatName), os.O_WRONLY, 0)
	if err == nil {
		_ = f.Close() // nothing was written
	}
	if !errors.Is(err, syscall.EROFS) {
		return nil // the file is replaced and never written, so its own permissions do not matter
	}
	return Explain("write to", path, syscall.EROFS)
}

// OpenCopy is like [Open], but uses a temporary copy of a directory that cannot be written; see [Dir.ReadOnly].
// cause says why it cannot. A member of a cluster must never use a copy, because the others rely on what it has stored.
//
// segmented names the subdirectories that have many or large files, written one after another. Only
// the newest two files of each are copied; the others are linked.
func OpenCopy(name string, cause error, logger *slog.Logger, segmented ...string) (*Dir, error) {
	path, err := filepath.Abs(name)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", name, err)
	}
	have, err := readFormat(path)
	if err != nil {
		return nil, err
	}
	s := &source{path: path, id: have.ID, cause: cause}
	d, err := s.openCopy(logger, allMigrations(), segmented)
	if err != nil {
		return nil, err
	}
	_, _ = d.readSpace() // WatchSpace logs a failure
	return d, nil
}

// openCopy locks the directory and opens a copy of it in the system's temporary directory.
func (s *source) openCopy(logger *slog.Logger, steps migrations, segmented []string) (_ *Dir, err error) {
	locked, err := s.acquire()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.lock.Close())
		}
	}()
	prefix := fmt.Sprintf("rollcall-%x-", sha256.Sum256([]byte(s.id)))[:20]
	if locked { // with the lock held, remaining copies are those of killed servers
		left, _ := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*")) // the pattern is sound
		for _, path := range left {
			_ = os.RemoveAll(path) // a remaining copy only takes disk space
		}
	}
	temp, err := os.MkdirTemp("", prefix+"*")
	if err != nil {
		return nil, fmt.Errorf("%w; to serve from a copy meanwhile, set TMPDIR to a directory that can be written: %w", s.cause, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(temp))
		}
	}()
	if err := s.copyTo(temp, segmented); err != nil {
		return nil, fmt.Errorf("%w; copying it to %s failed, too: %w", s.cause, temp, err)
	}
	d, err := open(temp, logger, steps)
	if err != nil {
		return nil, err
	}
	d.source = s
	const state = "the data directory cannot be written, so the server runs from a temporary copy. " +
		"Persistent changes are refused, and ephemeral instances are not saved. "
	if IsFull(s.cause) {
		d.log.Error(state+"The disk is full: restart the server once there is room", "err", s.cause, "copy", temp)
	} else {
		d.log.Error(state+"Make the directory writable, then restart", "err", s.cause, "copy", temp)
	}
	return d, nil
}

// acquire locks the directory if the lock file exists; it cannot be created in a read-only
// directory.
func (s *source) acquire() (locked bool, err error) {
	s.lock = flock.New(filepath.Join(s.path, lockName), flock.SetFlag(os.O_RDONLY))
	locked, err = s.lock.TryLock()
	switch {
	case errors.Is(err, os.ErrNotExist), errors.Is(err, syscall.EBADF): // some network file systems only lock writable files
		return false, nil
	case err != nil:
		return false, Explain("lock data directory", s.path, err)
	case !locked:
		return false, lockedError(s.path)
	}
	return true, nil
}

// copyTo copies the directory to dst, which exists.
func (s *source) copyTo(dst string, segmented []string) error {
	linked := map[string]bool{}
	for _, dir := range segmented {
		entries, err := os.ReadDir(filepath.Join(s.path, dir)) // sorted
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		for _, entry := range entries[:max(len(entries)-2, 0)] {
			linked[filepath.Join(dir, entry.Name())] = true
		}
	}
	if err := copyTree(s.path, dst, func(rel string) bool { return notCopied(rel) || linked[rel] }); err != nil {
		return err
	}
	for rel := range linked {
		if err := os.Symlink(filepath.Join(s.path, rel), filepath.Join(dst, rel)); err != nil {
			return err
		}
	}
	return nil
}
