package monitoring

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestLatePushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := LatePushes{Log: slog.New(slog.DiscardHandler)}
		for _, step := range []struct {
			name          string
			delay         time.Duration
			seconds, want int
		}{
			{"a pause of the process", time.Minute, 1, 0},
			{"a busy server", time.Second, 60, 0},
			{"a server that is behind", 7 * time.Second, 3, 1},
			{"soon afterwards", 0, 290, 1},
			{"five minutes afterwards", 0, 10, 0},
		} {
			late.Delay = func() time.Duration { return step.delay }
			got := 0
			for range step.seconds {
				time.Sleep(time.Second)
				got = len(late.Problems())
			}
			if got != step.want {
				t.Errorf("%s: got %d problems, want %d", step.name, got, step.want)
			}
		}
	})
}
