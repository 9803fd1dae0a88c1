package sdk

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
	"github.com/rollcall-registry/rollcall/test/waittest"
)

// clientGoroutines returns the stacks of the goroutines that belong to clients.
func clientGoroutines() []string {
	buffer := make([]byte, 4<<20)
	buffer = buffer[:runtime.Stack(buffer, true)]
	var stacks []string
	for stack := range strings.SplitSeq(string(buffer), "\n\n") {
		if strings.Contains(stack, "rollcall/client") || strings.Contains(stack, "google.golang.org/grpc") {
			if !strings.Contains(stack, "rollcall/test/sdk.Test") {
				stacks = append(stacks, stack)
			}
		}
	}
	return stacks
}

// awaitGoroutines waits until at most n goroutines of clients are left, and returns their stacks.
func awaitGoroutines(t *testing.T, n int) []string {
	t.Helper()
	var stacks []string
	waittest.Becomes(func() bool { // the caller reports those that are left
		stacks = clientGoroutines()
		return len(stacks) <= n
	})
	return stacks
}

// An idle client has at most ten goroutines, independently of the number of watches, and none after
// Close. The test uses only 200 watches, because a client with more would never be idle over HTTP
// on a busy machine: it polls each of them.
func TestGoroutinesOfAClient(t *testing.T) {
	const watches, most = 200, 10
	server := servertest.New(t)
	for _, p := range []rollcall.Protocol{rollcall.GRPC, rollcall.HTTP} {
		before := len(awaitGoroutines(t, 0))
		c, err := rollcall.New(onePort(p, server.Addr())...)
		if err != nil {
			t.Fatal(err)
		}
		for n := range watches {
			if _, err := c.Watch(within(t), rollcall.Service{Name: fmt.Sprint("service-", n)}, rollcall.WithAsync()); err != nil {
				t.Fatal(err)
			}
		}
		for st := range c.StatusChanges(within(t)) {
			if st.Subscribed == watches {
				break
			}
		}
		stacks := awaitGoroutines(t, before+most)
		if n := len(stacks) - before; n > most {
			t.Errorf("%v: %d goroutines for %d watches, want %d:\n%s", p, n, watches, most, strings.Join(stacks, "\n\n"))
		} else {
			t.Logf("%v: %d goroutines for %d watches", p, n, watches)
		}
		end(t, c)
		if stacks := awaitGoroutines(t, before); len(stacks) > before {
			t.Errorf("%v: goroutines after Close:\n%s", p, strings.Join(stacks, "\n\n"))
		}
	}
}

// BenchmarkPushLatency measures the time from an update by one client until another client has the
// new value in the channel of its watch, over gRPC. It pauses between updates, so that the server
// pushes each of them at once.
func BenchmarkPushLatency(b *testing.B) {
	server := servertest.New(b)
	options := onePort(rollcall.GRPC, server.Addr())
	provider := dial(b, options...)
	consumer := dial(b, options...)
	w, err := consumer.Watch(within(b), orders)
	if err != nil {
		b.Fatal(err)
	}
	r := register(b, provider, 8080)
	see(b, w, "the instance", count(1))
	updates := w.Updates()
	<-updates
	var took []time.Duration
	for weight := 2.0; b.Loop(); weight++ {
		began := time.Now()
		if err := r.Update(b.Context(), func(i *rollcall.Instance) { i.Weight = weight }); err != nil {
			b.Fatal(err)
		}
		for u := range updates {
			if u.Snapshot.Len() == 1 && u.Snapshot.At(0).Weight == weight {
				break
			}
		}
		took = append(took, time.Since(began))
		b.StopTimer()
		pause(50 * time.Millisecond)
		b.StartTimer()
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "median-µs")
	b.ReportMetric(float64(took[len(took)*9/10].Microseconds()), "p90-µs")
}
