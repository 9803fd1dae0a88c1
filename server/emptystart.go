package server

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/backoff"
	"github.com/rollcall-registry/rollcall/internal/backups"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

const (
	// firstAnswerTime is how long a start waits for the location before it joins or waits in the open.
	firstAnswerTime = 2 * time.Second
	// lastSurveyPause is the longest pause between two lists of the location.
	lastSurveyPause = 15 * time.Second
	// remindEvery is the time between two messages about the same reason to wait.
	remindEvery = time.Minute
	// verdictCheck is how often a waiting server looks for a new verdict.
	verdictCheck = 50 * time.Millisecond
)

// errMayLackData is the state of a server that waits instead of starting empty. Anybody may read it, so
// it has no details.
var errMayLackData = errors.New("the server is not ready: it has no data, but backup-to has backups or cannot be read; " +
	"its log names the choices, --restore and --start-empty")

// emptyStart keeps a server without data from serving while its backups may have some. It implements
// [consensus.FirstData].
type emptyStart struct {
	server *Server
	id     string
	// verdict is nil until the location has answered or failed.
	verdict atomic.Pointer[startVerdict]

	// The log calls Waits before it is ready, and await afterwards, so they need no lock.
	told   string
	toldAt time.Time
}

// startVerdict is the result of a look at the location. If both fields are empty, the server may start
// empty.
type startVerdict struct {
	restore   backups.Source
	objection string
}

func (s *Server) newEmptyStart(id string) *emptyStart {
	e := &emptyStart{server: s, id: id}
	if !s.cfg.Backups.Enabled() {
		e.verdict.Store(&startVerdict{}) // another founder may still object
	}
	return e
}

// watch looks at the location again and again until stop is called. It returns after the first look, or
// when that is slow. stop waits for the last look, unless a network disk hangs.
func (e *emptyStart) watch(ctx context.Context) (stop func()) {
	if !e.server.cfg.Backups.Enabled() {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	answered := make(chan struct{}, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		pauses := backoff.Policy{First: time.Second, Max: lastSurveyPause}
		for pause := time.Duration(0); sleep.For(ctx, pause); pause = pauses.Next(pause) {
			e.verdict.Store(new(e.survey(ctx)))
			select {
			case answered <- struct{}{}:
			default:
			}
		}
	}()
	select {
	case <-answered:
	case <-ctx.Done():
	case <-time.After(firstAnswerTime):
	}
	return func() {
		cancel()
		select {
		case <-ended:
		case <-time.After(firstAnswerTime):
			e.server.logger.Warn("going on without waiting for the location of backups")
		}
	}
}

func (e *emptyStart) survey(ctx context.Context) startVerdict {
	cfg := e.server.cfg
	options := cfg.RestoreOptions
	cluster, err := backups.EmptyStart{
		To: cfg.Backups.To, Site: cfg.Sites.SiteName(), Ignored: cfg.StartEmpty, Restores: options.IfEmpty,
		Clustered: cfg.Cluster.Enabled(), Getenv: e.server.getenv,
	}.Survey(ctx)
	if err != nil {
		return startVerdict{objection: err.Error()}
	}
	if cluster == "" {
		return startVerdict{}
	}
	// A missing key is a reason to wait. An exit would only make a supervisor start the server again.
	trial := firstRestore{source: backups.Source{Location: cfg.Backups.To, Cluster: cluster, IdentityFile: options.Identity, Getenv: e.server.getenv}}
	defer trial.close()
	if err := trial.open(ctx); err != nil {
		return startVerdict{objection: fmt.Sprintf("%v. To begin without that data, start the server with --start-empty %s", err, cluster)}
	}
	return startVerdict{restore: trial.source}
}

// Verdict implements [consensus.FirstData].
func (e *emptyStart) Verdict() (loads bool, objection string) {
	return e.verdict.Load().parts()
}

func (v *startVerdict) parts() (loads bool, objection string) {
	switch {
	case v == nil:
		return false, "backup-to has not answered yet"
	case v.restore.Location != "":
		return true, "backup-to has a backup to restore, which the member that loads the first data does not find; give all members the same backup-to, site and restore settings"
	}
	return false, v.objection
}

// Waits implements [consensus.FirstData].
func (e *emptyStart) Waits(member, objection string) {
	s := e.server
	switch {
	case objection == "":
		s.mayLackData.Store(false)
	case objection != e.told || time.Since(e.toldAt) >= remindEvery:
		s.mayLackData.Store(true)
		e.toldAt = time.Now()
		if member == e.id {
			s.logger.Error("this server has no data, and waits instead of starting empty", "why", objection)
		} else {
			s.logger.Error("this server has no data, and another member keeps the cluster from starting empty", "member", member, "why", objection)
		}
	}
	e.told = objection
}

// await blocks until the server may start, or ctx ends. It returns the backup to restore, or the zero
// value if there is none.
func (e *emptyStart) await(ctx context.Context) backups.Source {
	defer e.Waits(e.id, "")
	for {
		verdict := e.verdict.Load()
		loads, objection := verdict.parts()
		if loads || objection == "" {
			return verdict.restore
		}
		e.Waits(e.id, objection)
		if !sleep.For(ctx, verdictCheck) {
			return backups.Source{}
		}
	}
}

// awaitAlone is await for a standalone server, which has not created its log yet. It serves probes
// meanwhile, so that an orchestrator leaves it running and clients get status 503.
func (e *emptyStart) awaitAlone(ctx context.Context, c *components) {
	if loads, objection := e.Verdict(); loads || objection == "" {
		return
	}
	defer e.server.serveWhileWaiting(ctx, c, 0)()
	e.await(ctx)
}

// whyEmpty returns [errMayLackData] or [errOldData] while that is why the server waits, and otherwise nil.
func (s *Server) whyEmpty() error {
	if s.mayLackData.Load() {
		return errMayLackData
	}
	if s.hasOldData.Load() {
		return errOldData
	}
	return nil
}
