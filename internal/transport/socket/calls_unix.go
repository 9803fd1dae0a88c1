//go:build unix && !(linux && (amd64 || arm64) && !race)

package socket

import "syscall"

func receive(fd int, p []byte) (int, error) { return syscall.Read(fd, p) }

func send(fd int, p []byte) (int, error) { return syscall.Write(fd, p) }

// wakeMonitor does nothing, because the calls above wake the monitor thread.
func wakeMonitor() {}
