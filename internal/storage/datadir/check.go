package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"
)

// Report is the result of [Check].
type Report struct {
	Exists bool // false: a server would create the directory
	InUse  bool // a running server holds the lock; its files must not be read
	Format int  // 0 if the directory has no format file
	// ID is [Dir.ID]; empty if the directory has no format file.
	ID string
	// Migrates reports that a server would copy the directory and migrate it to the current
	// format.
	Migrates bool
	// Copy is the path of that copy, and CopySize the free space in bytes that it needs.
	Copy     string
	CopySize uint64
	// ReadOnly is the reason why the directory cannot be written, or nil. A standalone server would
	// then use a copy; see [OpenCopy].
	ReadOnly error
}

// Check reports whether [Open] could use the directory at path, without changing anything.
// It is not an error if a running server uses the directory.
func Check(path string) (Report, error) { return check(path, allMigrations()) }

func check(path string, steps migrations) (Report, error) {
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return Report{}, checkCreatable(path)
	}
	if err != nil {
		return Report{}, Explain("open data directory", path, err)
	}
	if !info.IsDir() {
		return Report{}, fmt.Errorf("the data directory %s is a file: choose another path", path)
	}
	report := Report{Exists: true}
	if report.InUse, err = inUse(path); err != nil {
		return report, err
	}
	report.ReadOnly = whyReadOnly(path)
	if err := Writable(path); err != nil && report.ReadOnly == nil {
		return report, err
	}
	have, err := readFormat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return report, refuseUnrelated(path)
	case err != nil:
		return report, err
	case have.needed() > steps.current():
		return report, newerError(path, have.needed(), steps.current())
	}
	report.Format = have.Format
	report.ID = have.ID
	report.Migrates = have.Format < steps.current() || have.MigratingTo != 0
	if report.Migrates {
		report.Copy = filepath.Join(path, steps.copyName())
	}
	if report.Migrates && have.MigratingTo == 0 { // an interrupted migration has its copy
		report.CopySize, err = copySize(path)
	}
	return report, err
}

// copySize returns the size of the files that are copied before a migration.
func copySize(path string) (size uint64, err error) {
	err = fs.WalkDir(os.DirFS(path), ".", func(rel string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		switch {
		case errors.Is(err, fs.ErrNotExist): // a running server has removed the file
		case err != nil:
			return err
		case notCopied(rel) && info.IsDir():
			return fs.SkipDir
		case !notCopied(rel) && info.Mode().IsRegular():
			size += uint64(info.Size())
		}
		return nil
	})
	return size, Explain("read data directory", path, err)
}

// checkCreatable returns an error if the missing directory at path cannot be created,
// because this process cannot write to its nearest existing ancestor.
func checkCreatable(path string) error {
	parent, err := filepath.Abs(path)
	if err != nil {
		return fmt.Errorf("data directory %s: %w", path, err)
	}
	for {
		parent = filepath.Dir(parent)
		_, err := os.Stat(parent)
		if errors.Is(err, os.ErrNotExist) {
			continue // ends at the root, which exists
		}
		if err == nil {
			err = access(parent)
		}
		return Explain("create data directory", path, err)
	}
}

// inUse reports whether a server holds the lock. To find out, it briefly takes a shared
// lock if the lock file exists.
func inUse(path string) (bool, error) {
	name := filepath.Join(path, lockName)
	if _, err := os.Stat(name); errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	lock := flock.New(name, flock.SetFlag(os.O_RDONLY))
	free, err := lock.TryRLock()
	return !free && err == nil, Explain("lock data directory", path, errors.Join(err, lock.Close()))
}

// Writable returns nil if this process may create files in dir, as far as the permissions
// show.
func Writable(dir string) error { return Explain("write to", dir, access(dir)) }
