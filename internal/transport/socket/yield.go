package socket

import (
	"os"
	"runtime"
)

// Yield returns when the goroutines of all sockets that are readable now have been woken.
//
// [runtime.Gosched] does not do that. While any goroutine is ready, the runtime looks for readable sockets only
// every 10 ms, and takes at most 128. So Yield waits for a pipe, which the kernel queues behind those sockets.
// If the system has no such pipe to give, Yield is Gosched.
func Yield() {
	if err := awaitPipe(); err != nil {
		runtime.Gosched()
	}
}

func awaitPipe() error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	defer w.Close()
	raw, err := r.SyscallConn()
	if err != nil {
		return err
	}
	written := false
	return raw.Read(func(uintptr) (done bool) {
		if written {
			return true
		}
		written = true
		_, err := w.Write([]byte{0})
		return err != nil
	})
}
