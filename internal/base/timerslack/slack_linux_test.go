package timerslack

import (
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestRaise(t *testing.T) {
	for before, want := range map[time.Duration]time.Duration{kernelDefault: raised, 10 * time.Microsecond: 10 * time.Microsecond} {
		if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(before), 0); errno != 0 {
			t.Skipf("the slack cannot be set, as with cgo or the race detector: %v", errno)
		}
		Raise()
		const threads = 32 // more than exist
		var locked, ended sync.WaitGroup
		locked.Add(threads)
		for range threads {
			ended.Go(func() {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				locked.Done()
				locked.Wait()
				if got, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || time.Duration(got) != want {
					t.Errorf("a slack of %v becomes %v (%v), want %v", before, time.Duration(got), err, want)
				}
			})
		}
		ended.Wait()
	}
}
