package render

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gofrs/flock"

	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// Many programs read every file of a folder, also hidden ones. So what a change needs is kept in a spare folder, and the few
// names that must be beside the file do not end with its extension.

// The kinds of marks in the spare folder. They let the next run finish a change that was killed.
const (
	formerFile = "old"    // the former file, during a check in place
	absentFile = "absent" // takes the place of formerFile if there was no file
	reloadFile = "reload" // says that a reload is due
)

// The kinds of hidden files beside the file.
const (
	candidateFile = "new"   // a content while it is written; no command runs meanwhile
	listsFile     = "lists" // see [memory]
	lockFile      = "lock"  // only where a folder cannot be locked
)

// maxName limits the path that the server is told, in bytes. The server cuts the name of an application at 256.
const maxName = 240

var errLocked = errors.New("another `rollcall render` is writing")

// place is where a file is.
type place struct {
	path   string // absolute, as the user has named it
	target string // where its links lead; empty while nothing is locked
	unlock func()
	// spareFolder returns the folder for marks. If there is none, they are beside the file.
	spareFolder func() string
}

// name returns the path for the server. A long one loses its beginning.
func (p *place) name() string {
	name := table.Printable(p.path)
	if len(name) > maxName {
		name = "..." + strings.ToValidUTF8(name[len(name)-maxName:], "")
	}
	return name
}

func (p *place) close() {
	if p.target != "" {
		p.unlock()
		p.target = ""
	}
}

func hiddenName(target, kind string) string {
	return filepath.Join(filepath.Dir(target), "."+filepath.Base(target)+".rollcall-"+kind)
}

func (p *place) beside(kind string) string { return hiddenName(p.target, kind) }

// id stands for the file in other folders.
func (p *place) id() string { return checksum([]byte(p.target))[:32] }

// aside returns the name of a mark.
func (p *place) aside(kind string) string {
	if dir := p.spareFolder(); dir != "" {
		return filepath.Join(dir, p.id()+"."+kind)
	}
	return p.beside(kind)
}

// isDescriptor reports whether a path names an open file of a process. Its link may lead to a log, which must not be replaced.
func isDescriptor(path string) bool {
	return strings.HasPrefix(path, "/dev/std") || strings.HasPrefix(path, "/dev/fd/") ||
		strings.HasPrefix(path, "/proc/") && filepath.Base(filepath.Dir(path)) == "fd"
}

// resolve returns the file that a path leads to, so that a link stays a link. The file need not exist.
func resolve(path string) (string, error) {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		dir, err := filepath.EvalSymlinks(filepath.Dir(path))
		if err != nil {
			return "", fmt.Errorf("cannot write to the folder of %s: %w", path, err)
		}
		target = filepath.Join(dir, filepath.Base(path))
	}
	link, _ := os.Readlink(path) // most paths are no link
	if info, err := os.Lstat(target); err == nil && !info.Mode().IsRegular() || isDescriptor(link) {
		return "", fmt.Errorf("%s is neither a regular file nor a link to one", path)
	}
	return target, nil
}

// lock keeps other runs from writing a file.
func lock(target string) (unlock func(), err error) {
	unlock, err = lockInFolder(target)
	if errors.Is(err, errors.ErrUnsupported) {
		unlock, err = lockWithFile(hiddenName(target, lockFile))
	}
	switch {
	case errors.Is(err, errLocked):
		return nil, fmt.Errorf("%w %s; stop it first, or give another file", err, target)
	case err != nil:
		return nil, fmt.Errorf("cannot write to the folder of %s: %w", target, err)
	}
	return unlock, nil
}

func lockWithFile(path string) (unlock func(), err error) {
	lock := flock.New(path, flock.SetPermissions(0o600))
	isLocked, err := lock.TryLock()
	if err != nil {
		return nil, err
	}
	if isLocked {
		// A run that has just ended may have removed the file that is now locked.
		held, heldErr := lock.Stat()
		named, namedErr := os.Stat(path)
		if heldErr == nil && namedErr == nil && os.SameFile(held, named) {
			return func() {
				_ = os.Remove(path) // it fails on Windows, where an empty file stays
				_ = lock.Close()
			}, nil
		}
	}
	_ = lock.Close()
	return nil, errLocked
}

// adoptOldMarks takes over the hidden files that v1.4 has left beside the file.
func (p *place) adoptOldMarks() error {
	old := func(kind string) string {
		return filepath.Join(filepath.Dir(p.target), ".rollcall-"+kind+"."+filepath.Base(p.target))
	}
	if exists(old(lockFile)) {
		unlock, err := lockWithFile(old(lockFile))
		if err != nil {
			return fmt.Errorf("%w %s; stop it first, or give another file", err, p.target)
		}
		unlock()
	}
	for _, kind := range []string{formerFile, absentFile, reloadFile} {
		content, err := os.ReadFile(old(kind))
		if err == nil {
			err = p.mark(kind, content)
		}
		if err == nil {
			err = os.Remove(old(kind))
		}
		if ignoreMissing(err) != nil {
			return err
		}
	}
	return ignoreMissing(os.Remove(old(candidateFile)))
}

// mark writes a mark, which only this user can read. It is never half written.
func (p *place) mark(kind string, content []byte) error {
	candidate := p.aside(candidateFile)
	if err := writeLike("", candidate, content); err != nil {
		return err
	}
	return os.Rename(candidate, p.aside(kind))
}

// put atomically replaces the file, or one beside it. The result has the permissions of the file.
func (p *place) put(path string, content []byte) error {
	candidate := p.beside(candidateFile)
	if err := writeLike(p.target, candidate, content); err != nil {
		return err
	}
	err := os.Rename(candidate, path)
	if err != nil {
		_ = os.Remove(candidate)
	}
	if errors.Is(err, syscall.EBUSY) {
		return errors.New("the file is mounted singly, so it cannot be replaced; mount its folder instead")
	}
	return err
}

// writeLike creates a file with the permissions of model. If model does not exist, the file gets mode 600.
func writeLike(model, path string, content []byte) error {
	_ = os.Remove(path) // left by a run that was killed
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if info, missing := os.Stat(model); missing == nil {
		err = keepPermissions(out, model, info)
	}
	if err == nil {
		_, err = out.Write(content)
	}
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		_ = os.Remove(path)
	}
	return err
}

// keepPermissions lets the same users access out as model.
func keepPermissions(out *os.File, model string, info fs.FileInfo) error {
	if err := keepOwner(out, info); err != nil {
		return err
	}
	if err := keepAccessList(out, model); err != nil {
		return fmt.Errorf("cannot keep the access control list: %w", err)
	}
	return out.Chmod(info.Mode().Perm())
}
