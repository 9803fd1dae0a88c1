package timerslack

import (
	"runtime"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelDefault = 50 * time.Microsecond
	raised        = time.Millisecond
	// minSignals is the lowest RLIMIT_SIGPENDING that is safe. The runtime signals each thread, and would wait for
	// ever if the kernel refused a signal.
	minSignals = 256
)

// Raise sets the timer slack of all threads to 1 ms, unless the operator has set one. New threads inherit it.
// It has no effect in a program that is built with cgo, where the runtime does not know all threads.
// Nor has it with a single processor, which the monitor thread must take away from a thread that waits for the disk.
func Raise() {
	var signals unix.Rlimit
	if runtime.GOMAXPROCS(0) == 1 || unix.Getrlimit(unix.RLIMIT_SIGPENDING, &signals) != nil || signals.Cur < minSignals {
		return
	}
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err == nil && time.Duration(slack) == kernelDefault {
		_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(raised), 0)
	}
}
