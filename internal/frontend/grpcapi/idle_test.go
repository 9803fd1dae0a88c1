package grpcapi

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/health"
)

// A deregistration at another member ends a connection's entries only if it is later than the last sign of life.
func TestPauseIsNoSignOfLife(t *testing.T) {
	const pause = time.Minute
	for name, tt := range map[string]struct {
		lastRequest, end time.Duration // since the start of the pause
		isBeforePause    bool
	}{
		"no request":                {0, pause + time.Second, true},
		"a request from the socket": {pause + time.Millisecond, pause + time.Second, true},
		"a request well after that": {pause + 10*time.Second, pause + 11*time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			clock := health.NewClock(health.DefaultConfig(), slog.New(slog.DiscardHandler))
			clock.BeforeTick = func() { time.Sleep(time.Until(start.Add(pause))) }
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			go func() { _ = clock.Run(ctx) }()
			r := newRig(t, func(d *Deps) { d.Host = clock })
			c := &client{api: r.API, openedAt: start}
			time.Sleep(tt.lastRequest)
			c.touch(clock.Now())
			time.Sleep(tt.end - tt.lastRequest)
			got := c.describeEnd(&identity{}, command.Cause{}).heardAt.Sub(start)
			want := tt.lastRequest
			if tt.isBeforePause {
				want = 0
			}
			if (got - want).Abs() > 2*health.MaxGap {
				t.Errorf("%s: the client was heard at %v, want about %v", name, got, want)
			}
		})
	}
}
