package datadir

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/gofrs/flock"
)

// lockName is the lock file of the directory. Its content is not used. The kernel releases
// the lock when the process ends.
const lockName = "lock"

// Dir is an open, locked data directory. It is safe for concurrent use.
type Dir struct {
	path string
	id   string
	log  *slog.Logger
	lock *flock.Flock
	// source is the read-only directory of which path is a copy; nil if the directory is
	// writable.
	source *source

	lastSpace atomic.Pointer[Space] // nil if it is unknown
}

// Open opens the data directory at path for this process only. It creates a missing
// directory (mode 0700), locks it, checks its format, migrates an older format after making
// a copy, and removes temporary files of a crashed server.
//
// Errors are one sentence for an operator. Use [errors.Is] to test for [ErrLocked] and
// [ErrNewer]. A directory that has data but is read-only gives a [*ReadOnlyError]. The caller must call [Dir.Close].
func Open(path string, logger *slog.Logger) (*Dir, error) {
	if cause := whyReadOnly(path); cause != nil {
		return nil, &ReadOnlyError{Err: cause}
	}
	d, err := open(path, logger, allMigrations())
	if err != nil {
		return nil, err
	}
	_, _ = d.readSpace() // WatchSpace logs a failure
	return d, nil
}

// open is [Open] with the migrations that lead to the current format.
func open(name string, logger *slog.Logger, steps migrations) (_ *Dir, err error) {
	path, err := filepath.Abs(name)
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", name, err)
	}
	if err := os.MkdirAll(path, dirMode); err != nil {
		return nil, Explain("create data directory", path, err)
	}
	d := &Dir{path: path, log: logger.With("component", "store")}
	if err := d.acquire(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.Close())
		}
	}()
	removed, err := removeTemps(path)
	if err != nil {
		return nil, err
	}
	if removed > 0 {
		d.log.Info("removed left-over temporary files", "count", removed, "path", path)
	}
	if err := d.loadFormat(steps); err != nil {
		return nil, err
	}
	return d, nil
}

// acquire locks the directory without waiting.
func (d *Dir) acquire() error {
	d.lock = flock.New(filepath.Join(d.path, lockName), flock.SetPermissions(fileMode))
	locked, err := d.lock.TryLock()
	if err != nil {
		return Explain("lock data directory", d.path, err)
	}
	if !locked {
		return lockedError(d.path)
	}
	return nil
}

func lockedError(path string) error {
	return fmt.Errorf("%w: %s: stop the other server, or choose another data directory", ErrLocked, path)
}

// loadFormat reads the format file and migrates an older directory. In a new directory it
// creates the file.
func (d *Dir) loadFormat(steps migrations) error {
	current := steps.current()
	have, err := readFormat(d.path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		if err := refuseUnrelated(d.path); err != nil {
			return err
		}
		have = format{Format: current, ID: newID()}
		if err := have.write(d.path); err != nil {
			return err
		}
	case err != nil:
		return err
	case have.needed() > current:
		return newerError(d.path, have.needed(), current)
	case have.Format < current || have.MigratingTo != 0:
		if err := d.migrate(have, steps); err != nil {
			return err
		}
	}
	d.id = have.ID
	return nil
}

// newID returns the identity of a new directory: 128 random bits in hex.
func newID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails, see crypto/rand
	return hex.EncodeToString(b[:])
}

// refuseUnrelated returns an error if the directory has files but no format file: it belongs
// to another program, or the format file was lost.
func refuseUnrelated(path string) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return Explain("read data directory", path, err)
	}
	for _, entry := range entries {
		name := entry.Name()
		// A new volume may contain lost+found and hidden files.
		if name == lockName || name == lostAndFound || strings.HasPrefix(name, ".") {
			continue
		}
		return fmt.Errorf("%s holds %q but no %s, so it is not a Rollcall data directory. Choose an empty directory, or restore the missing file",
			path, name, formatName)
	}
	return nil
}

// ID identifies this directory, and thus the server. It is 32 random hexadecimal digits,
// chosen when the directory was created.
func (d *Dir) ID() string { return d.id }

// Path returns the absolute path of elem below the directory, or of the directory itself
// without arguments.
func (d *Dir) Path(elem ...string) string {
	return filepath.Join(append([]string{d.path}, elem...)...)
}

// Sub returns the path of a subdirectory. It creates the subdirectory if necessary.
func (d *Dir) Sub(name string) (string, error) {
	return d.Path(name), MakeDir(d.Path(name))
}

// MakeDir creates the directory path (mode 0700) if it is missing, and syncs its parent,
// which must exist.
func MakeDir(path string) error {
	err := os.Mkdir(path, dirMode)
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	if err != nil {
		return Explain("create directory", path, err)
	}
	return SyncDir(filepath.Dir(path))
}

// Close unlocks the directory for other servers. All files in it must be closed before. A
// second call does nothing.
func (d *Dir) Close() error {
	err := Explain("unlock data directory", d.path, d.lock.Close())
	if d.source != nil {
		err = errors.Join(err, os.RemoveAll(d.path), d.source.lock.Close())
	}
	return err
}
