package socket

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// With runtime.Gosched in place of Yield, hardly any reader would run.
func TestYieldLetsReadersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const readers, pollBatch = 400, 128
	var woken atomic.Int32
	var waiting, running sync.WaitGroup
	var ends []*os.File
	for range readers {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		ends = append(ends, w)
		waiting.Add(1)
		running.Go(func() {
			defer r.Close()
			waiting.Done()
			_, _ = r.Read(make([]byte, 1))
			woken.Add(1)
		})
	}
	waiting.Wait()
	for _, w := range ends {
		_ = w.Close()
	}
	Yield()
	Yield() // a woken goroutine may not have run yet
	if got := woken.Load(); got < readers-pollBatch {
		t.Errorf("%d of %d readers have run", got, readers)
	}
	running.Wait()
}
