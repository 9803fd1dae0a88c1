package budget

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
)

const mib = 1 << 20

// client is a Sender with a name.
type client string

func (c client) BeginLargeWork() string { return string(c) }

func (client) Client() Client { return Client{Disconnect: func() {}} }

// newBudget returns a budget with 30 MiB for Reserve, and 10 MiB and two processors for Compute.
func newBudget() *Budget {
	b := New(Limits{Bodies: 4 * mib, Messages: 4 * mib, Answers: 3 * mib, Work: 40 * mib})
	b.pools[Computation].maxUsers = 2
	return b
}

func request(ctx context.Context, b *Budget, name string) *Request {
	return new(b.NewRequest(ctx, client(name)))
}

func reserved(t *testing.T, b *Budget, size int64) *Request {
	t.Helper()
	r := request(t.Context(), b, "other")
	if err := Reserve(r, size); err != nil {
		t.Fatal(err)
	}
	return r
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	refusal, ok := errors.AsType[*command.Error](err)
	if !ok || refusal.Code != command.Unavailable || !strings.Contains(refusal.Msg, text) {
		t.Errorf("got %v, want Unavailable with %q", err, text)
	}
}

func wantEmpty(t *testing.T, b *Budget) {
	t.Helper()
	for _, u := range b.Usage() {
		if u.Used != 0 || u.Waiting != 0 || b.pools[u.Kind].users != 0 {
			t.Errorf("%s is still in use: %+v", u.Kind, u)
		}
	}
	if len(b.shares) > 0 || len(b.partUsers) > 0 || b.total != 0 {
		t.Errorf("still counted: %d bytes, %v, %v", b.total, b.shares, b.partUsers)
	}
}

func TestReserveWaitsAndIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		first := reserved(t, b, 100*mib) // more than the limit, but alone
		if err := Reserve(request(t.Context(), b, "a"), smallMemory); err != nil {
			t.Errorf("a small request: %v", err)
		}
		start := time.Now()
		wantRefusal(t, Reserve(request(t.Context(), b, "a"), mib), "limits.work-memory")
		if waited := time.Since(start); waited != maxWait {
			t.Errorf("refused after %v, want %v", waited, maxWait)
		}
		leaving, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := Reserve(request(leaving, b, "a"), mib); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a client that left: got %v", err)
		}
		time.AfterFunc(time.Second, first.End)
		reserved(t, b, mib).End()
		wantEmpty(t, b)
		if got := b.Usage()[Work].Refused; got != 1 {
			t.Errorf("%d refusals, want 1", got)
		}
	})
}

func TestClientsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		first := reserved(t, b, 30*mib)
		served := make(chan string, 7)
		for _, name := range []string{"a", "a", "a", "a", "b", "b", "c"} {
			go func() {
				r := request(t.Context(), b, name)
				defer r.End()
				if Reserve(r, 30*mib) == nil {
					served <- name
				}
			}()
			synctest.Wait()
		}
		first.End()
		var order string
		for range cap(served) {
			order += <-served
		}
		if order != "abcabaa" {
			t.Errorf("got the order %s, want abcabaa", order)
		}
	})
}

func TestQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		defer reserved(t, b, 30*mib).End()
		for range maxClientWaiters + 5 {
			go func() { _ = Reserve(request(t.Context(), b, "a"), mib) }()
		}
		go func() { _ = Reserve(request(t.Context(), b, "b"), mib) }()
		synctest.Wait()
		if u := b.Usage()[Work]; u.Waiting != maxClientWaiters+1 || u.Refused != 5 {
			t.Errorf("got %+v, want 5 refusals and the others waiting", u)
		}
	})
}

// TestGrowingRequestsDoNotBlockEachOther checks two requests that each need the memory of the other.
func TestGrowingRequestsDoNotBlockEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		first := reserved(t, b, 15*mib)
		second := reserved(t, b, 15*mib)
		start := time.Now()
		grown := make(chan error)
		go func() { grown <- Reserve(first, 25*mib) }()
		synctest.Wait()
		wantRefusal(t, Reserve(second, 25*mib), "try again")
		second.End()
		if err := <-grown; err != nil || time.Since(start) != 0 {
			t.Errorf("the first request: %v after %v", err, time.Since(start))
		}
		first.End()
		wantEmpty(t, b)
	})
}

// TestRandomRequests checks that the limits are kept, and that everything is released.
func TestRandomRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		var all sync.WaitGroup
		for seed := range uint64(300) {
			all.Go(func() {
				random := rand.New(rand.NewPCG(seed, 1))
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(3000))*time.Millisecond)
				defer cancel()
				r := request(ctx, b, string(rune('a'+seed%5)))
				defer r.End()
				for range 3 {
					if Reserve(r, random.Int64N(20*mib)) != nil {
						return
					}
					_ = Compute(r, Cost{Memory: random.Int64N(8 * mib), Input: mib}, func() error {
						time.Sleep(5 * time.Millisecond)
						if slices.ContainsFunc(b.Usage(), func(u Usage) bool { return u.Used > u.Limit }) {
							t.Errorf("a limit is exceeded: %+v", b.Usage())
						}
						return Compute(r, Cost{Memory: 8 * mib}, func() error { return nil })
					})
				}
			})
		}
		all.Wait()
		wantEmpty(t, b)
	})
}

func TestComputeLimitsProcessors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		start := time.Now()
		var all sync.WaitGroup
		for range 6 {
			all.Go(func() {
				_ = Compute(request(t.Context(), b, "a"), Cost{Input: mib}, func() error {
					time.Sleep(time.Second)
					return nil
				})
			})
		}
		all.Wait()
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("six computations of a second took %v on two processors", took)
		}
	})
}

func TestMemoryLimit(t *testing.T) {
	const limit = 100 * mib
	b := newBudget()
	b.measured(limit, 60*mib)
	running := reserved(t, b, 25*mib)
	b.measured(limit, 80*mib)
	if err := b.CheckGrowth(); err != nil || b.Stored() != 60*mib {
		t.Errorf("the memory of a request counts as stored data: %d bytes, %v", b.Stored(), err)
	}
	running.End()
	b.measured(limit, 75*mib) // the collection may have seen the request's memory
	b.measured(limit, 75*mib)
	wantRefusal(t, b.CheckGrowth(), "uses 75 MiB of the 100 MiB")
	wantRefusal(t, Reserve(request(t.Context(), b, "a"), 25*mib), "needs about 25 MiB of memory, and the server has 15 MiB left")
	reserved(t, b, 10*mib).End()

	if err := b.CheckBuffers(); err != nil {
		t.Errorf("data alone stops connections: %v", err)
	}
	b.measured(limit, 85*mib)
	b.measured(limit, 85*mib)
	if b.CheckBuffers() == nil {
		t.Error("connections get buffers although the memory of a full server keeps growing")
	}

	b.measured(limit, 40*mib)
	if err := b.CheckGrowth(); err != nil {
		t.Errorf("after data was removed: %v", err)
	}
	b.measured(math.MaxInt64, 1<<40)
	if err := b.CheckGrowth(); err != nil {
		t.Errorf("without a limit: %v", err)
	}
}

func TestMachineLimitsAProcessWithoutALimit(t *testing.T) {
	b := New(Limits{Work: DefaultWork, Machine: 1000 * mib})
	b.measured(math.MaxInt64, 600*mib)
	if err := b.CheckGrowth(); err != nil {
		t.Errorf("with room left: %v", err)
	}
	wantRefusal(t, Reserve(request(t.Context(), b, "a"), 300*mib), "the server has 210 MiB left")
	b.measured(math.MaxInt64, 700*mib)
	wantRefusal(t, b.CheckGrowth(), "uses 700 MiB of the 900 MiB")
	b.measured(2000*mib, 700*mib)
	if err := b.CheckGrowth(); err != nil {
		t.Errorf("with a higher limit, as for a machine with swap: %v", err)
	}
}

// TestSlowReaderBlocksNobody checks that a streamed answer has neither a processor nor Work while it
// waits for its client.
func TestSlowReaderBlocksNobody(t *testing.T) {
	b := newBudget()
	r := reserved(t, b, 2*mib)
	err := Compute(r, Long, func() error {
		return r.Send(func() error {
			if u := b.Usage(); u[Work].Used != 0 || u[Answers].Used != 2*mib || b.pools[Computation].users != 0 {
				t.Errorf("while the client reads: %+v", u)
			}
			other := reserved(t, b, 2*mib)
			defer other.End()
			wantRefusal(t, other.Send(func() error { return nil }), "http.max-answer-memory")
			return nil
		})
	})
	if err != nil {
		t.Error(err)
	}
	r.End()
	wantEmpty(t, b)
}

func TestJSONSize(t *testing.T) {
	for _, text := range []string{"", "plain", "a\"b\\c\n\t\r", "<&>\x00\x1f", "中\u2028文\u2029😀"} {
		encoded, _ := json.Marshal(text)
		if got, want := JSONSize(text), int64(len(encoded)-2); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}

func TestBegunAnswerIsNotCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget()
		for range 2 {
			go func() {
				_ = Compute(request(t.Context(), b, "a"), Long, func() error {
					time.Sleep(3 * maxWait)
					return nil
				})
			}()
		}
		synctest.Wait()
		r := request(t.Context(), b, "b")
		if err := r.ComputeBetweenSends(func() error { return r.Send(func() error { return nil }) }); err != nil {
			t.Errorf("after a long wait for a processor: %v", err)
		}
		synctest.Wait()
		wantEmpty(t, b)
	})
}
