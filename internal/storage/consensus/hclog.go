package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// repeatAfter is the minimum time between two log entries for the same warning or
// error of the library. When a disk is full, the library repeats its messages every
// second.
const repeatAfter = time.Minute

// newHCLog returns a logger for the library that writes to logger. Messages that the
// library logs at info are logged at debug here. Warnings and errors keep their level,
// except those in [routine] and those with an [expected] error.
//
// After mute has returned, nothing more is written. The library does not wait for the goroutines
// of its connections when it shuts down, and they may still log.
func newHCLog(logger *slog.Logger) (log hclog.Logger, mute func()) {
	intercept := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	sink := &hclogSink{logger: logger, last: map[string]time.Time{}}
	intercept.RegisterSink(sink)
	return intercept, func() { intercept.DeregisterSink(sink) }
}

// hclogSink receives the log messages of the library. It is safe for concurrent use.
type hclogSink struct {
	logger *slog.Logger

	mu   sync.Mutex
	last map[string]time.Time // when a warning was last logged; the library has a few dozen
}

// routine lists the beginnings of the library's warnings and errors that are logged at debug.
// Some are about normal events: a standalone server starts without a leader and elects itself,
// and a new member is sent the log from its beginning. The others are repeated while a member
// cannot be reached, which [watcher] logs once.
var routine = [...]string{
	"appendEntries rejected, sending older logs",
	"failed to get previous log",
	"no known peers, aborting election",
	"not part of stable configuration, aborting election",
	"heartbeat timeout reached, starting election",
	"Election timeout reached, restarting election",
	"peer has newer term, stopping replication",
	"failed to appendEntries to",
	"failed to heartbeat to",
	"failed to make requestVote RPC",
	"failed to decode incoming command",
	"failed to flush response",
	"failed to contact", // "quorum of nodes, stepping down", too
	"rejecting vote request since",
	"rejecting pre-vote request since",
	"previous log term mis-match",
	"clearing log suffix",
	"new leader elected, stepping down",
}

// Accept implements [hclog.SinkAdapter].
func (s *hclogSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := slogLevel(level, msg)
	if slices.ContainsFunc(args, expected) {
		to = slog.LevelDebug
	}
	ctx := context.Background()
	if !s.logger.Enabled(ctx, to) || to >= slog.LevelWarn && !s.due(msg) {
		return
	}
	record := slog.NewRecord(time.Now(), to, msg, 0)
	for i := 0; i+1 < len(args); i += 2 {
		key := strings.ReplaceAll(fmt.Sprint(args[i]), "-", "_")
		record.AddAttrs(slog.Any(key, plain(args[i+1])))
	}
	_ = s.logger.Handler().Handle(ctx, record) // there is no other place to report the error
}

// expected reports whether an argument of a message is an error that occurs in healthy
// clusters: a server that stops closes its connections, and a new member asks for entries
// that only the snapshot has, which it is sent then.
func expected(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, net.ErrClosed) || errors.Is(err, raft.ErrLogNotFound))
}

func slogLevel(level hclog.Level, msg string) slog.Level {
	for _, r := range routine {
		if strings.HasPrefix(msg, r) {
			return slog.LevelDebug
		}
	}
	switch level {
	case hclog.Error:
		return slog.LevelError
	case hclog.Warn:
		return slog.LevelWarn
	default:
		return slog.LevelDebug
	}
}

// due reports whether msg may be logged now, and if so records the time.
func (s *hclogSink) due(msg string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if last, seen := s.last[msg]; seen && now.Sub(last) < repeatAfter {
		return false
	}
	s.last[msg] = now
	return true
}

// plain formats a value that the library passed as a [hclog.Format].
func plain(v any) any {
	f, ok := v.(hclog.Format)
	if !ok || len(f) == 0 {
		return v
	}
	layout, ok := f[0].(string)
	if !ok {
		return fmt.Sprint(f...)
	}
	return fmt.Sprintf(layout, f[1:]...)
}
