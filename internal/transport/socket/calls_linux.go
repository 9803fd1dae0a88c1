//go:build (amd64 || arm64) && !race

package socket

import (
	"syscall"
	"unsafe"
)

// The sockets never block, so these system calls are not announced to the Go scheduler. An announced
// call wakes the runtime's monitor thread, which then polls every 20 µs and moves the goroutines of
// a thread in a system call to another thread. See also [Monitor]. The race detector needs the calls
// in calls_unix.go.

// maxDirect is the most bytes in one call, because the garbage collector cannot interrupt it.
const maxDirect = 256 << 10

func receive(fd int, p []byte) (int, error) { return transfer(syscall.SYS_RECVFROM, fd, p) }

func send(fd int, p []byte) (int, error) { return transfer(syscall.SYS_SENDTO, fd, p) }

func transfer(call uintptr, fd int, p []byte) (int, error) {
	const flags = syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL
	n, _, errno := syscall.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(min(len(p), maxDirect)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// wakeMonitor makes an ordinary system call without an effect.
func wakeMonitor() { _, _, _ = syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0) }
