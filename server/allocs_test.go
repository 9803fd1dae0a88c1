//go:build !race

package server

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	budgetFile = "testdata/allocations.txt"
	budgetHead = "# Allocations and bytes of one call through the whole server; see TestAllocations.\n"
	budgetHelp = "go test ./server -run '^TestAllocations$' -update"
)

// allocated is what one call allocates on average.
type allocated struct{ objects, bytes float64 }

func (a allocated) String() string {
	return fmt.Sprintf("%.1f allocations and %.0f bytes", a.objects, a.bytes)
}

// exceeds reports whether a is more than a tenth above b. The constants are for calls that allocate
// next to nothing; one more allocation always exceeds them.
func (a allocated) exceeds(b allocated) bool {
	return a.objects > 1.1*b.objects+0.2 || a.bytes > 1.1*b.bytes+16
}

// TestAllocations compares what the main calls allocate with their budgets: in the whole process, with
// real sockets and a login, and including the work that follows, such as the history and the search
// for problems. It also fails if a budget has become too generous to notice a loss.
//
// The server runs in virtual time, so its periodic work is the same on a fast and on a starved
// machine. That time stands still while a socket is open, so a call must not wait for a timer.
// The race detector would make pools drop entries at random.
func TestAllocations(t *testing.T) {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" || testing.CoverMode() != "" {
		t.Skip("the budgets are for linux/amd64, without coverage")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // each processor has pools of its own
	budgets := readBudgets(t)
	updating := flag.Lookup("update").Value.String() == "true"
	file := budgetHead
	for _, call := range budgetedCalls() {
		t.Run(call.name, func(t *testing.T) {
			budget, known := budgets[call.name]
			got := countAllocations(t, call)
			// Some servers have unlucky hash seeds, with which texts replace each other in a cache.
			for retries := 3; retries > 0 && (updating || got.exceeds(budget)); retries-- {
				again := countAllocations(t, call)
				got = allocated{min(got.objects, again.objects), min(got.bytes, again.bytes)}
			}
			t.Log(got)
			switch {
			case updating:
				budget = got
			case !known:
				t.Errorf("the call has no budget; add it with: %s", budgetHelp)
			case got.exceeds(budget):
				t.Errorf("a call takes %v, and its budget is %v.\n"+
					"To see where, run this subtest with -memprofile mem.out -memprofilerate 1, and then: go tool pprof -sample_index alloc_objects -top mem.out\n"+
					"If the call must cost more, say why in the commit, and raise the budget with: %s", got, budget, budgetHelp)
			case budget.exceeds(got):
				t.Errorf("a call takes only %v, and its budget is %v. Keep the gain with: %s", got, budget, budgetHelp)
			}
			budgets[call.name] = budget
		})
		file += fmt.Sprintf("%-24s %6.1f %7.0f\n", call.name, budgets[call.name].objects, budgets[call.name].bytes)
	}
	if updating {
		if err := os.WriteFile(budgetFile, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func readBudgets(t *testing.T) map[string]allocated {
	t.Helper()
	text, err := os.ReadFile(budgetFile)
	if err != nil {
		t.Fatal(err)
	}
	budgets := map[string]allocated{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), budgetHead)) {
		var name string
		var budget allocated
		if _, err := fmt.Sscan(line, &name, &budget.objects, &budget.bytes); err != nil {
			t.Fatalf("%s: %q: %v", budgetFile, line, err)
		}
		budgets[name] = budget
	}
	return budgets
}

// countAllocations makes a call many times on a new server.
func countAllocations(t *testing.T, call budgetedCall) (mean allocated) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := startCounted(t)
		s.fill()
		warm := call.count / 10
		requests := make([][]byte, warm+call.count)
		for n := range requests {
			requests[n] = call.request(s.token, n)
		}
		runtime.GC()
		defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would empty the pools
		call.send(s, requests[:warm], call.answer)
		time.Sleep(afterCalls)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		call.send(s, requests[warm:], call.answer)
		time.Sleep(afterCalls)
		runtime.ReadMemStats(&after)
		mean.objects = float64(after.Mallocs-before.Mallocs) / float64(call.count)
		mean.bytes = float64(after.TotalAlloc-before.TotalAlloc) / float64(call.count)
	})
	return mean
}

// afterCalls is the virtual time in which the server does the work that follows calls. It is no
// multiple of the server's intervals, so that no periodic work is due just when it ends.
const afterCalls = 1234 * time.Millisecond

// countedServer is a server in virtual time, with login on.
type countedServer struct {
	t     *testing.T
	parts *components
	token string // of a user who may read and write one namespace
}

// Emit implements [registry.Sink].
func (*countedServer) Emit(*registry.Event) {}

const countedPassword = "a password for counting"

func startCounted(t *testing.T) *countedServer {
	t.Helper()
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	cfg.Advertise = "127.0.0.1:8848"
	cfg.Auth.Enabled = true
	cfg.Auth.AdminPassword = countedPassword
	// The deadlines of sockets are in real time.
	cfg.HTTP.HeaderTimeout = countedTimeout
	cfg.HTTP.BodyTimeout = countedTimeout
	cfg.HTTP.WriteTimeout = countedTimeout
	cfg.HTTP.IdleTimeout = countedTimeout
	server, err := New(cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s := &countedServer{t: t}
	server.platform = &simulation{
		sink:   s,
		adapt:  func(parts *components) { s.parts = parts },
		listen: func(ctx context.Context) error { <-ctx.Done(); return nil },
	}
	var runErr error
	done := make(chan struct{})
	go func() {
		defer close(done)
		runErr = server.Run(t.Context())
	}()
	t.Cleanup(func() {
		<-done
		if runErr != nil {
			t.Error(runErr)
		}
	})
	select {
	case <-server.Ready():
	case <-done:
		t.FailNow()
	}
	return s
}

// countedTimeout is reached only by a test that hangs.
const countedTimeout = 2 * time.Minute

// withPort calls use with the address of a port that passes one connection to serve.
func (s *countedServer) withPort(serve func(context.Context, net.Conn, []byte), use func(address string)) {
	var accepting sync.WaitGroup
	defer accepting.Wait()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	defer ln.Close()
	accepting.Go(func() {
		if conn, err := ln.Accept(); err == nil {
			serve(s.t.Context(), conn, nil)
		}
	})
	use(ln.Addr().String())
}
