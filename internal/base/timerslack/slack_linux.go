package timerslack

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelDefault = 50 * time.Microsecond
	raised        = time.Millisecond
)

// Raise sets the timer slack of all threads to 1 ms, unless the operator has set one. New threads inherit it.
// It has no effect in a program that is built with cgo, where the runtime does not know all threads.
func Raise() {
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err == nil && time.Duration(slack) == kernelDefault {
		_, _, _ = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(raised), 0)
	}
}
