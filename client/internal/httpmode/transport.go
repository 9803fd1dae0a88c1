package httpmode

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/client/internal/schedule"
	"github.com/rollcall-registry/rollcall/client/internal/servers"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// workers is how many heartbeats, polls and probes run at once. 1,000 watches that are polled
// every 10 s need 5 with a server that answers in 50 ms.
const workers = 16

// Config configures a transport.
type Config struct {
	CallerConfig
	Backoff servers.Backoff
	Logger  *slog.Logger
	// UDP is the address on which pushes are received; "off" means none.
	UDP string
	// LocalIP is the address that the client reports as its own. If it is empty, the local
	// address of the route to the server is used.
	LocalIP string
}

// Transport is a wire.Transport over HTTP.
type Transport struct {
	cfg     Config
	caller  *caller
	queue   *schedule.Queue
	session wire.Session
	probe   *schedule.Job

	mu       sync.Mutex
	events   wire.Events // nil before Run and after it
	up       bool        // a server answers; otherwise heartbeats and polls are suspended
	failures int         // consecutive failed probes
	answered time.Time   // time of the last answer
	dialect  dialect
	udp      *receiver // nil if pushes are off

	localIP atomic.Pointer[cachedIP]

	published     map[wire.Service]map[wire.Key]*beat
	persistent    map[wire.Service]map[wire.Key]wire.Instance // accepted by a server
	subscriptions map[wire.Service]*subscription
}

// New returns a transport. Run starts it.
func New(cfg Config) *Transport {
	t := &Transport{
		cfg: cfg, caller: newCaller(cfg.CallerConfig), queue: schedule.New(workers), dialect: v1{},
		session: wire.Session{
			ID: "http-" + strconv.FormatUint(rand.Uint64(), 36), Protocol: wire.HTTP, Persistent: true, Polls: true,
		},
		published:     make(map[wire.Service]map[wire.Key]*beat),
		persistent:    make(map[wire.Service]map[wire.Key]wire.Instance),
		subscriptions: make(map[wire.Service]*subscription),
	}
	t.probe = t.queue.Job(schedule.High, t.runProbe)
	return t
}

// Run looks for a server, sends heartbeats for published instances and polls subscribed
// services until ctx ends.
func (t *Transport) Run(ctx context.Context, events wire.Events) error {
	defer t.caller.close()
	t.mu.Lock()
	t.events = events
	t.mu.Unlock()
	var receiving sync.WaitGroup
	if udp := t.listen(events); udp != nil {
		t.mu.Lock()
		t.udp = udp
		t.mu.Unlock()
		receiving.Go(udp.run)
		defer receiving.Wait()
		defer udp.close()
	}
	t.probe.Wake()
	t.queue.Run(ctx)
	t.mu.Lock()
	t.events = nil
	t.up = false
	t.mu.Unlock()
	return context.Cause(ctx)
}

// Release closes idle connections of a transport that is used without Run.
func (t *Transport) Release() { t.caller.close() }

// listen opens the socket for pushes. If that fails, the client logs it and only polls.
func (t *Transport) listen(events wire.Events) *receiver {
	if t.cfg.UDP == "off" {
		return nil
	}
	udp, err := newReceiver(t.cfg.UDP, t, events)
	if err != nil {
		t.cfg.Logger.Warn("cannot receive UDP pushes; using polls only", "err", err)
		return nil
	}
	return udp
}

// probeIdle is the time without an answer after which the client checks that the server
// still works.
const probeIdle = 30 * time.Second

// runProbe looks for a server if none answers, and checks the current one after probeIdle.
func (t *Transport) runProbe(ctx context.Context) time.Duration {
	t.mu.Lock()
	quiet := time.Since(t.answered)
	if t.up && quiet < probeIdle {
		t.mu.Unlock()
		return probeIdle - quiet
	}
	t.mu.Unlock()
	d, server, err := t.detect(ctx)
	if ctx.Err() != nil {
		return schedule.Idle
	}
	if err != nil && wire.KindOf(err) != wire.NotConnected && t.isUp() {
		return t.cfg.Backoff.Max // the server answers with errors, so it is still there
	}
	if err != nil {
		t.lost(err)
		return t.afterFailure()
	}
	t.mu.Lock()
	t.dialect = d
	t.mu.Unlock()
	t.found(server)
	return probeIdle
}

func (t *Transport) isUp() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.up
}

// afterFailure returns when to look for a server again.
func (t *Transport) afterFailure() time.Duration {
	t.mu.Lock()
	t.failures++
	n := t.failures
	t.mu.Unlock()
	return max(t.cfg.Backoff.Delay(n), t.cfg.Backoff.Min/2)
}

// found records that a server, host:port, has answered.
func (t *Transport) found(server string) {
	t.mu.Lock()
	t.answered = time.Now()
	t.failures = 0
	events := t.events
	was := t.up
	known := was && t.session.Server == server
	t.up = events != nil
	t.session.Server = server
	session := t.session
	t.mu.Unlock()
	if events != nil && !known {
		events.Connected(session)
	}
	if !was {
		t.wake()
	}
}

// wake runs all heartbeats and polls at once, after the client has connected again.
func (t *Transport) wake() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, beats := range t.published {
		for _, b := range beats {
			b.job.Wake()
		}
	}
	for _, s := range t.subscriptions {
		s.job.Wake()
	}
}

// lost records that no server answers, and reports whether one answered before.
func (t *Transport) lost(err error) (was bool) {
	t.mu.Lock()
	events := t.events
	was = t.up
	t.up = false
	t.mu.Unlock()
	if events != nil {
		events.Disconnected(err)
	}
	return was
}

// call sends a request and records whether a server answers. If the server does not know
// the path, it may have been replaced by one of another generation, which runProbe detects.
// A 404 from a proxy, or from a server that is not ready, says nothing about services: its
// error gets the kind NotReady.
func (t *Transport) call(ctx context.Context, r *request) (answer, error) {
	a, err := t.caller.do(ctx, r)
	switch {
	case err == nil:
		t.found(a.server.HTTP())
	case ctx.Err() != nil:
	case wire.KindOf(err) == wire.NotConnected:
		if t.lost(err) { // otherwise the probe is already running
			t.probe.Wake()
		}
	case wire.KindOf(err) == wire.Unsupported:
		t.suspect()
	case wire.KindOf(err) == wire.NotFound && !absent(err):
		t.suspect()
		if e, ok := errors.AsType[*wire.Error](err); ok {
			page := *e
			page.Kind = wire.NotReady
			err = &page
		}
	}
	return a, err
}

// suspect starts to detect the generation of the server again.
func (t *Transport) suspect() {
	t.mu.Lock()
	t.answered = time.Time{}
	t.mu.Unlock()
	t.probe.Wake()
}

// connected returns the dialect of the server, or an error if there is no server.
func (t *Transport) connected() (dialect, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.up {
		return nil, &wire.Error{Kind: wire.NotConnected, Err: errors.New("no server answers")}
	}
	return t.dialect, nil
}
