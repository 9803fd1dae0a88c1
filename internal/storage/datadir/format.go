package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

var (
	// ErrLocked is returned when another process uses the data directory.
	ErrLocked = errors.New("the data directory is in use by another server")
	// ErrNewer is returned when a newer version wrote the data directory.
	ErrNewer = errors.New("the data directory was written by a newer version of Rollcall")
)

const (
	formatName = "format.json"
	// copyPrefix is the prefix of the copy made before a migration. The copy is inside the
	// data directory, because that is often a mounted volume whose parent is a small or
	// read-only file system.
	copyPrefix = backupPrefix + "format-"
	// backupPrefix is the prefix of backups in the directory. Migrations do not change
	// them.
	backupPrefix = "before-"
	// lastBackupName is the file by which package backups notices that data is older than its backups. The
	// copy lacks it, because an operator who goes back wants the older data.
	lastBackupName = "last-backup"
	// lostAndFound is a directory that mkfs creates on a new volume. Only root can read it.
	lostAndFound = "lost+found"
)

// format is the content of format.json.
type format struct {
	Format int    `json:"format"` // 1 or more
	ID     string `json:"id"`     // see [Dir.ID]
	// MigratingTo is the target format while a migration runs. Versions that do not support
	// it must not open the directory.
	MigratingTo int `json:"migrating_to,omitempty"`
}

// needed returns the format that a version must support to open the directory.
func (f format) needed() int { return max(f.Format, f.MigratingTo) }

// readFormat reads the format file in dir. If there is none, the error is [os.ErrNotExist].
func readFormat(dir string) (format, error) {
	path := filepath.Join(dir, formatName)
	raw, err := os.ReadFile(path)
	if err != nil {
		return format{}, Explain("read", path, err)
	}
	// A file of a newer format may have unknown fields, so only the number is certain.
	var f format
	if err := json.NewDecoder(bytes.NewReader(raw)).Decode(&f); err != nil {
		return format{}, &DamageError{Path: path, Err: err}
	}
	if f.Format < 1 || f.ID == "" {
		return format{}, &DamageError{Path: path, Err: fmt.Errorf("format %d, id %q", f.Format, f.ID)}
	}
	return f, nil
}

// write replaces the format file in dir.
func (f format) write(dir string) error {
	return WriteFile(filepath.Join(dir, formatName), func(w io.Writer) error {
		return json.NewEncoder(w).Encode(f)
	})
}

func newerError(path string, have, current int) error {
	return fmt.Errorf("%w: %s has format %d and this version understands up to %d: start the newer version, or see \"Go back\" in docs/upgrade.md",
		ErrNewer, path, have, current)
}

// migrations lists the steps from format 1 to the current one. Step i migrates a directory
// in place from format i+1 to i+2. An interrupted step is repeated from the beginning, so
// it must accept its own partial result.
type migrations []func(dir string) error

// allMigrations returns the steps to the format of this version.
func allMigrations() migrations {
	return migrations{
		// Format 2 may have configurations in its log and snapshots. No file changes; the number
		// keeps older versions from opening the directory.
		func(string) error { return nil },
		// Formats 3 to 9 have further log commands and snapshot sections. No file changes either.
		func(string) error { return nil },
		func(string) error { return nil },
		func(string) error { return nil },
		func(string) error { return nil },
		func(string) error { return nil },
		func(string) error { return nil },
		func(string) error { return nil },
	}
}

// CurrentFormat returns the format that this version writes.
func CurrentFormat() int { return allMigrations().current() }

// copyName returns the name of the copy that is made before these migrations.
func (m migrations) copyName() string { return fmt.Sprint(copyPrefix, m.current()) }

// current returns the format after all migrations.
func (m migrations) current() int { return len(m) + 1 }

// migrate copies the directory and then migrates it step by step to the current format. The
// format file is updated after each step, so that a migration continues after a crash. The
// copy is kept.
func (d *Dir) migrate(have format, steps migrations) error {
	saved := d.Path(steps.copyName())
	if have.MigratingTo == 0 {
		if err := d.saveCopy(saved); err != nil {
			return fmt.Errorf("copy the data directory before migrating it: %w", err)
		}
	}
	if err := d.runSteps(have, steps); err != nil {
		return fmt.Errorf("the migration is incomplete, and continues at the next start: %w (the original data is in %s)", err, saved)
	}
	d.log.Info("migrated the data directory", "path", d.path, "format", steps.current(), "copy", saved)
	return nil
}

func (d *Dir) runSteps(have format, steps migrations) error {
	for have.Format < steps.current() {
		have.MigratingTo = steps.current()
		if err := have.write(d.path); err != nil {
			return err
		}
		if err := steps[have.Format-1](d.path); err != nil {
			return fmt.Errorf("migrate %s from format %d to %d: %w", d.path, have.Format, have.Format+1, err)
		}
		have.Format++
	}
	have.MigratingTo = 0
	return have.write(d.path)
}

// saveCopy copies the directory to saved and replaces an earlier copy. The copy gets its
// final name when it is complete.
func (d *Dir) saveCopy(saved string) error {
	partial := saved + ".partial"
	for _, old := range []string{partial, saved} {
		if err := os.RemoveAll(old); err != nil {
			return Explain("remove", old, err)
		}
	}
	isLeftOut := func(rel string) bool { return notCopied(rel) || rel == lastBackupName }
	if err := copyTree(d.path, partial, isLeftOut); err != nil {
		return errors.Join(Explain("copy", d.path, err), os.RemoveAll(partial))
	}
	if err := os.Rename(partial, saved); err != nil {
		return Explain("rename", partial, err)
	}
	return SyncDir(d.path)
}

// notCopied reports whether a path is left out of copies.
func notCopied(rel string) bool {
	return rel == lockName || rel == lostAndFound || strings.HasPrefix(rel, backupPrefix)
}
