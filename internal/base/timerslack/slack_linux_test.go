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
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	var usual unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_SIGPENDING, &usual); err != nil || usual.Cur < minSignals {
		t.Skipf("the limit of pending signals is %d (%v)", usual.Cur, err)
	}
	limitSignals := func(n uint64) {
		if err := unix.Setrlimit(unix.RLIMIT_SIGPENDING, &unix.Rlimit{Cur: n, Max: usual.Max}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		name         string
		processors   int
		signals      uint64
		before, want time.Duration
	}{
		{"the default", 2, usual.Cur, kernelDefault, raised},
		{"the operator's choice", 2, usual.Cur, 10 * time.Microsecond, 10 * time.Microsecond},
		{"one processor", 1, usual.Cur, kernelDefault, kernelDefault},
		{"no signals", 2, 0, kernelDefault, kernelDefault},
	} {
		if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(tt.before), 0); errno != 0 {
			t.Skipf("the slack cannot be set, as with cgo or the race detector: %v", errno)
		}
		runtime.GOMAXPROCS(tt.processors)
		limitSignals(tt.signals)
		Raise()
		limitSignals(usual.Cur)
		onManyThreads(func() {
			got, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
			if err != nil || time.Duration(got) != tt.want {
				t.Errorf("%s: the slack is %v (%v), want %v", tt.name, time.Duration(got), err, tt.want)
			}
		})
	}
}

// onManyThreads calls f on more threads than a test has at its start.
func onManyThreads(f func()) {
	const threads = 32
	var locked, ended sync.WaitGroup
	locked.Add(threads)
	for range threads {
		ended.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			locked.Done()
			locked.Wait()
			f()
		})
	}
	ended.Wait()
}
