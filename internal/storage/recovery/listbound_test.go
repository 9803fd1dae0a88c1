package recovery

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func openBound(path string) *ListBound { return openBoundWithClock(path, 0) }

// openBoundWithClock opens a bound on a machine whose clock is wrong by skew.
func openBoundWithClock(path string, skew time.Duration) *ListBound {
	b := &ListBound{
		Path: path, Store: registry.NewStore(registry.DefaultConfig(), naming.Sinks(nil)),
		Now:     func() int64 { return time.Now().UnixMilli() },
		Machine: func() int64 { return time.Now().Add(skew).UnixMilli() }, Log: slog.New(slog.DiscardHandler),
	}
	b.Open()
	return b
}

func TestListTimeSurvivesARestart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list-time")
	synctest.Test(t, func(t *testing.T) {
		b := openBoundWithClock(path, -time.Hour)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = b.Run(ctx) }()
		// A server that starts now, with a clock that was set back.
		restarted := func() int64 { return openBoundWithClock(path, -2*time.Hour).Store.List(orders, 1).Time }
		var given int64
		for _, pause := range []time.Duration{0, time.Second, 2900 * time.Millisecond, 7 * time.Second, 20 * time.Second} {
			time.Sleep(pause)
			synctest.Wait()
			given = b.Store.List(orders, b.Now()).Time
			if next := restarted(); next <= given || next > given+boundReserve.Milliseconds()+1 {
				t.Errorf("after a crash, the next list is %d ms later than the last, want up to %v", next-given, boundReserve)
			}
		}

		time.Sleep(2 * boundLinger)
		idle := restarted()
		time.Sleep(time.Minute)
		if got := restarted(); got != idle {
			t.Errorf("an idle server has moved its bound by %d ms", got-idle)
		}
		given = b.Store.List(orders, b.Now()).Time
		time.Sleep(2 * boundTick)
		if next := restarted(); next <= given {
			t.Errorf("after an idle time, the bound is %d ms behind the last list", given-next)
		}

		stop()
		synctest.Wait()
		if next := restarted(); next != given+1 {
			t.Errorf("after a stop, the next list is %d ms later than the last, want 1", next-given)
		}

		time.Sleep(time.Minute)
		if got := openBoundWithClock(path, 24*time.Hour).Store.LatestListTime() - given; got != 0 {
			t.Errorf("with a clock that is a day ahead, the bound has moved by %d ms", got)
		}
	})
}

func TestDamagedListBoundIsIgnored(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list-time")
	if err := os.WriteFile(path, []byte("\x00\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := openBound(path).Store.List(orders, 7).Time; got != 7 {
		t.Errorf("the list has the time %d, want that of the clock, 7", got)
	}
}
