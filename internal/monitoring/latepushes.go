package monitoring

import (
	"log/slog"
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// Pushes are late if they wait for lateDelay throughout lateFor, which rules out a single pause of the process.
	lateDelay = reconnect.StallDelay
	lateFor   = 2 * time.Second
)

// LatePushes reports that a server is behind with its pushes. It is safe for concurrent use.
type LatePushes struct {
	// Delay returns how long pushes wait for the server itself now. It must not block.
	Delay func() time.Duration
	Log   *slog.Logger

	mu       sync.Mutex
	since    time.Time     // when the delay reached lateDelay; zero while it is lower
	lastLate time.Time     // when pushes were last late
	longest  time.Duration // delay of the open problem; 0 if there is none
}

// Problems implements [problem.Source].
func (l *LatePushes) Problems() []problem.Problem {
	longest := l.note(l.Delay(), time.Now())
	if longest == 0 {
		return nil
	}
	cause := problem.Textf("Pushes have waited up to %d s for a processor.", "推送等待 CPU 的时间最长达 %d 秒。", int(longest.Seconds()))
	return []problem.Problem{{
		Kind: opsv1.KindOverloaded, Subject: "cpu", Local: true, Severity: problem.Warning,
		Summary: problem.Textf("The server is short of CPU time, so callers learn of changes late.", "服务端 CPU 不足，调用方无法及时得知变更。"),
		Cause:   cause,
		Advice: problem.Textf("Give the server more cores or a higher CPU limit, or start fewer applications at once.",
			"请为服务端分配更多核或调高 CPU 限额，或减少同时启动的应用。"),
	}}
}

// note records the present delay, and returns the longest one of the open problem.
func (l *LatePushes) note(delay time.Duration, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case delay < lateDelay:
		l.since = time.Time{}
	case l.since.IsZero():
		l.since = now
	case now.Sub(l.since) >= lateFor:
		if l.longest == 0 {
			l.Log.Warn("the server is short of CPU time, and its pushes are late", "kind", opsv1.KindOverloaded, "delay", delay.Round(time.Second))
		}
		l.lastLate = now
		l.longest = max(l.longest, delay)
	}
	if now.Sub(l.lastLate) >= refusalMemory {
		l.longest = 0
	}
	return l.longest
}
