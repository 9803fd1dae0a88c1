package datadir

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// SyncData makes the content of a file durable, and of its metadata only what is needed to
// read it. For blocks that are already allocated it costs much less than [os.File.Sync].
func SyncData(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if !errors.Is(err, unix.EINTR) {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
