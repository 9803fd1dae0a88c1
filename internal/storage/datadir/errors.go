package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// DiskError is a failed disk operation. Its text names the path and says what to do.
type DiskError struct {
	Op   string // what was being done: "open", "write", "lock"
	Path string // the file or directory
	Err  error  // the cause; never nil
}

// Error returns the operation, the path, the cause and, if it is known, the remedy.
func (e *DiskError) Error() string {
	cause := e.Err
	// Do not repeat the path.
	if pathErr, ok := cause.(*fs.PathError); ok && pathErr.Path == e.Path { //nolint:errorlint // only the outermost layer repeats our path
		cause = pathErr.Err
	}
	text := fmt.Sprintf("%s %s: %v", e.Op, e.Path, cause)
	if advice := remedy(e.Err); advice != "" {
		text += ": " + advice
	}
	return text
}

// Unwrap returns the cause.
func (e *DiskError) Unwrap() error { return e.Err }

// DamageError is a file whose content is wrong.
type DamageError struct {
	Path string
	Err  error // what is wrong with it; never nil
	// Advice says what to do. If it is empty, the advice is that for a standalone server.
	Advice string
}

// Error returns the path, the cause and the advice.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged: %v: %s", e.Path, e.Err, cmp.Or(e.Advice, "restore the data directory from a backup"))
}

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Err }

// Explain wraps err in a [DiskError] for an operation on path. It returns nil for nil, and
// err itself if it is already a DiskError.
func Explain(op, path string, err error) error {
	if err == nil {
		return nil
	}
	var disk *DiskError
	if errors.As(err, &disk) {
		return err
	}
	return &DiskError{Op: op, Path: path, Err: err}
}

// IsFull reports whether err means that the disk or the user's quota has no space or no inodes left.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// remedy returns advice for an operator, or "".
func remedy(err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return "free some space on this disk, or move the data directory to a larger one. If space is free, the disk has no inodes left (df -i)"
	case errors.Is(err, syscall.EDQUOT):
		return "raise the disk quota of this user, or free some space"
	case errors.Is(err, syscall.EFBIG):
		return "raise the file size limit of this process (ulimit -f)"
	case errors.Is(err, syscall.EROFS):
		return "the file system is read-only; mount it writable, or choose another data directory. " +
			"If it has stopped after an error (see dmesg), unmount it and run fsck first"
	case errors.Is(err, fs.ErrPermission):
		return accessAdvice(os.Geteuid())
	case errors.Is(err, syscall.EIO):
		return "the disk reports an I/O error, so check the disk. If data is lost, restore a backup. A cluster member can instead join again with an empty directory"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "raise the limit of open files (ulimit -n)"
	}
	return ""
}

// accessAdvice says how the user with this ID gets access; Windows has the ID -1. The user of a container has only a number.
// Another directory is no remedy, because this one may have the only copy of the data.
func accessAdvice(user int) string {
	const advice = "give this user read and write access"
	if user <= 0 {
		return advice
	}
	return fmt.Sprintf("%s: as root, create the data directory if it is missing, and run `chown -R %d` on it", advice, user)
}
