package server

import (
	"context"
	"errors"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// oldDataPause is the time between two looks at the backups while a server waits with old data.
const oldDataPause = 2 * time.Second

// errOldData is the state of a server that waits instead of serving old data. Anybody may read it, so it
// has no details.
var errOldData = errors.New("the server is not ready: its data directory is older than its backups; its log names the choices")

// awaitCurrentData blocks while the backups show that the data directory is an old copy, or until ctx ends.
// Clients would otherwise be told that newer configurations do not exist. A location that is down or slow
// does not hold back a server that has data; the scheduler then checks before its first backup.
func (s *Server) awaitCurrentData(ctx context.Context, c *components) {
	first := make(chan error, 1)
	firstCtx, cancel := context.WithTimeout(ctx, firstAnswerTime)
	defer cancel()
	go func() { first <- c.backups.CheckDataDir(firstCtx) }() // ends with firstCtx, unless a disk hangs
	var why error
	select {
	case why = <-first:
	case <-firstCtx.Done():
	}
	if !errors.Is(why, backups.ErrOldData) {
		return
	}
	s.hasOldData.Store(true)
	defer s.hasOldData.Store(false)
	if c.node == nil { // a member serves probes during its whole start
		defer s.serveWhileWaiting(ctx, c, 0)()
	}
	var toldAt time.Time
	for why != nil {
		if time.Since(toldAt) >= remindEvery {
			s.logger.Error("this server waits instead of serving old data", "why", why)
			toldAt = time.Now()
		}
		if !sleep.For(ctx, oldDataPause) {
			return
		}
		why = c.backups.CheckDataDir(ctx)
	}
}
