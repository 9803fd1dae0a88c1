//go:build unix

package sdk

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// overEach runs f for each protocol with two clients. The server runs in another process, so that
// the resource usage of this process is that of the clients.
func overEach(t testing.TB, f func(p rollcall.Protocol, c, other *rollcall.Client)) {
	t.Helper()
	for _, p := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		s := newProcess(t)
		options := []rollcall.Option{rollcall.WithServers(s.addr), rollcall.WithGRPCPortOffset(0), rollcall.WithProtocol(p)}
		f(p, dial(t, options...), dial(t, options...))
	}
}

// memory returns the memory in use by the heap and stacks, in bytes.
func memory() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapInuse + m.StackInuse)
}

// processorTime returns the processor time that the process has used.
func processorTime(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkIdleClient measures the processor time of two idle clients, one of them with a
// registration and ten watches, in percent of a core. Run it with -benchtime 1x.
func BenchmarkIdleClient(b *testing.B) {
	overEach(b, func(p rollcall.Protocol, c, _ *rollcall.Client) {
		register(b, c, 8080)
		for n := range 10 {
			if _, err := c.Watch(within(b), rollcall.Service{Name: fmt.Sprint("service-", n)}); err != nil {
				b.Fatal(err)
			}
		}
		const period = 5 * time.Second
		before := processorTime(b)
		pause(period)
		b.ReportMetric(100*float64(processorTime(b)-before)/float64(period), "%-of-a-core-"+p.String())
	})
}

// A watch of a service with three instances uses at most 20 KiB, over each protocol.
func TestMemoryOfWatches(t *testing.T) {
	overEach(t, func(p rollcall.Protocol, c, provider *rollcall.Client) {
		const watches, most = 400, 20 << 10
		service := func(n int) rollcall.Service { return rollcall.Service{Name: fmt.Sprint("service-", n)} }
		for n := range watches {
			for port := range uint16(3) {
				in := rollcall.NewInstance("10.0.0.7", 8080+port, rollcall.Tagged("version", "1.2.3"))
				if _, err := provider.Register(within(t), service(n), in, rollcall.WithAsync()); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := provider.Ready(within(t)); err != nil {
			t.Fatal(err)
		}
		before := memory()
		var all []*rollcall.Watch
		for n := range watches {
			w, err := c.Watch(within(t), service(n), rollcall.WithAsync())
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, w)
		}
		for _, w := range all {
			see(t, w, "three instances", count(3))
		}
		// Servers and clients of earlier tests may still use memory of the process for a while.
		ctx := within(t)
		look := time.NewTicker(200 * time.Millisecond)
		defer look.Stop()
		each := (memory() - before) / watches
		for each > most && ctx.Err() == nil {
			<-look.C
			each = (memory() - before) / watches
		}
		t.Logf("%v: %.1f KB for a watch", p, float64(each)/(1<<10))
		if each > most {
			t.Errorf("%v: %d bytes for a watch, want at most %d", p, each, most)
		}
	})
}
