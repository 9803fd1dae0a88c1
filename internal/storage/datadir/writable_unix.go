//go:build unix

package datadir

import "golang.org/x/sys/unix"

// access returns nil if this process may create files in dir.
func access(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }
