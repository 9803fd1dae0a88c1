package httpmode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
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

// anyDialect returns the dialect of the server. It detects it if the client is not
// connected.
func (t *Transport) anyDialect(ctx context.Context) (dialect, error) {
	if d, err := t.connected(); err == nil {
		return d, nil
	}
	d, _, err := t.detect(ctx)
	return d, err
}

// detect determines the generation of a server, and returns it with the address of the
// server.
func (t *Transport) detect(ctx context.Context) (dialect, string, error) {
	server, err := t.ask(ctx, &request{method: http.MethodGet, path: "/v1/ns/operator/metrics", bare: true})
	if err == nil || !silent(err) && wire.KindOf(err) != wire.NotFound && wire.KindOf(err) != wire.Unsupported && wire.KindOf(err) != wire.Unauthorized {
		if err != nil && wire.KindOf(err) != wire.Forbidden {
			return nil, server, unreached(err)
		}
		return v1{}, server, nil
	}
	if silent(err) {
		return nil, server, err
	}
	first := err
	if server, err := t.ask(ctx, &request{method: http.MethodGet, path: "/v1/ns/api/hello", bare: true}); err == nil {
		return legacy{}, server, nil
	}
	nobody := wire.Service{Namespace: "public", Group: ungrouped, Name: "rollcall.probe"}
	for _, d := range []dialect{v1{}, v3{}} {
		server, err := t.ask(ctx, d.list(nobody, udpTarget{}))
		if kind := wire.KindOf(err); err == nil || kind == wire.Forbidden || kind == wire.Unauthorized {
			return d, server, nil
		}
	}
	return nil, server, noInterface(first)
}

// ask sends a request and returns the address of the server that answered.
func (t *Transport) ask(ctx context.Context, r *request) (server string, err error) {
	a, err := t.caller.do(ctx, r)
	if err == nil {
		return a.server.HTTP(), nil
	}
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		server = refusal.Server
	}
	return server, err
}

// noInterface converts the error of detect for the operation that needed the dialect. A 404
// there means that the server has no known API, not that an instance does not exist.
func noInterface(err error) error {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return err
	}
	refusal := *e
	refusal.Message = strings.TrimSuffix("the server has no known API: "+e.Message, ": ")
	if e.Kind == wire.NotFound {
		refusal.Kind = wire.NotReady
	}
	return &refusal
}

// unreached converts a 400 to the first request into a connection error. The usual cause is
// plain HTTP sent to a TLS port.
func unreached(err error) error {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok || e.Kind != wire.Invalid {
		return err
	}
	refusal := *e
	refusal.Kind = wire.NotConnected
	return &refusal
}

// silent reports whether an error means that no server was ready to answer.
func silent(err error) bool {
	kind := wire.KindOf(err)
	return kind == wire.NotConnected || kind == wire.NotReady || kind == wire.Overloaded
}

// Query returns the state of a service.
func (t *Transport) Query(ctx context.Context, s wire.Service) (wire.List, error) {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return wire.List{}, err
	}
	list, _, err := t.query(ctx, d, s, udpTarget{})
	return list, err
}

// query requests the state of a service, and also returns the IP address of the server. If
// the server does not know the service, the list is empty.
func (t *Transport) query(ctx context.Context, d lister, s wire.Service, to udpTarget) (wire.List, netip.Addr, error) {
	if err := supports(d, s); err != nil {
		return wire.List{}, netip.Addr{}, err
	}
	list := wire.List{Service: s, Session: t.session.ID, Asked: true}
	r := d.list(s, to)
	if to.port != 0 && t.cfg.AppName != "" {
		r.query.Set("app", t.cfg.AppName) // Nacos 1.x shows subscribers with this parameter, not with the header
	}
	a, err := t.call(ctx, r)
	switch {
	case err != nil && wire.KindOf(err) == wire.NotFound:
		list.Raw = []byte(`{"hosts":[]}`)
		return list, netip.Addr{}, nil
	case err != nil:
		return wire.List{}, netip.Addr{}, err
	}
	list.Server = a.server.HTTP()
	if list.Raw, err = d.readList(a.body); err != nil {
		return wire.List{}, netip.Addr{}, &wire.Error{Kind: wire.BadAnswer, Server: list.Server, Err: err}
	}
	return list, a.from, nil
}

// supports returns an error if the server's generation does not support the service.
func supports(d lister, s wire.Service) error {
	if _, ok := d.(legacy); ok && s.Group != ungrouped {
		return &wire.Error{Kind: wire.Unsupported, Err: fmt.Errorf("the server speaks only the API of Nacos 0.9, which has no groups; use %s instead of group %q", ungrouped, s.Group)}
	}
	return nil
}

// RegisterPersistent registers an instance without heartbeats.
func (t *Transport) RegisterPersistent(ctx context.Context, s wire.Service, i wire.Instance) error {
	if err := t.change(ctx, s, func(d registrar) *request { return d.register(s, &i) }); err != nil {
		return err
	}
	return t.checkPersistent(ctx, s, i)
}

// DeregisterPersistent removes a persistent instance.
func (t *Transport) DeregisterPersistent(ctx context.Context, s wire.Service, i wire.Instance) error {
	err := t.change(ctx, s, func(d registrar) *request { return d.deregister(s, &i) })
	if err == nil || wire.KindOf(err) == wire.NotFound {
		t.forget(s, i.Key())
	}
	return err
}

// OverrideInstance changes an instance as an operator does in the console.
func (t *Transport) OverrideInstance(ctx context.Context, s wire.Service, i wire.Instance) error {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return err
	}
	if _, old := d.(legacy); old {
		return nil // such servers have no operator overrides
	}
	_, err = t.caller.do(ctx, v1{}.override(s, &i))
	if kind := wire.KindOf(err); err != nil && (kind == wire.Unsupported || kind == wire.NotFound) { // Nacos 3.x
		var a answer
		if a, err = t.caller.do(ctx, v3{}.override(s, &i)); err == nil {
			err = t.checkResult(v3{}, a)
		}
	}
	if e, ok := errors.AsType[*wire.Error](err); ok && (strings.Contains(e.Message, "not found") || strings.Contains(e.Message, "not exist")) {
		return nil
	}
	return err
}

// RestoreOverride implements wire.Operator. Nacos 2.x and 3.x keep overrides of instances that
// are gone. Nacos 1.x and Rollcall do not, and an override would register the instance there.
func (t *Transport) RestoreOverride(ctx context.Context, s wire.Service, i wire.Instance) error {
	const state = "/v1/console/server/state"
	a, err := t.caller.do(ctx, &request{method: http.MethodGet, path: state})
	switch kind := wire.KindOf(err); {
	case err != nil && (kind == wire.Unsupported || kind == wire.NotFound): // Nacos 3.x
		return t.OverrideInstance(ctx, s, i)
	case err != nil:
		return err
	}
	var server struct {
		Version string `json:"version"`
	}
	if err := json.Unmarshal(a.body, &server); err != nil {
		return fmt.Errorf("read %s: %w", state, err)
	}
	if !strings.HasPrefix(server.Version, "2.") && !strings.HasPrefix(server.Version, "3.") {
		return nil
	}
	return t.OverrideInstance(ctx, s, i)
}

// change sends a request that changes an instance.
func (t *Transport) change(ctx context.Context, s wire.Service, in func(registrar) *request) error {
	d, err := t.anyDialect(ctx)
	if err == nil {
		err = supports(d, s)
	}
	if err != nil {
		return err
	}
	a, err := t.call(ctx, in(d))
	if err != nil {
		return err
	}
	return t.checkResult(d, a)
}

// checkResult checks the JSON envelope of 3.x, which can contain an error although the status
// is 200.
func (t *Transport) checkResult(d dialect, a answer) error {
	if _, ok := d.(v3); !ok {
		return nil
	}
	var r result
	err := r.read(a.body)
	switch {
	case err == nil:
		return nil
	case r.Code == 0:
		return &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), Err: err}
	}
	e := refusal(a.server, http.StatusOK, a.body)
	e.Attempts = 1
	return e
}

// Services returns a page of the services of a group, or of all groups. The 1.x call for
// all groups belongs to the console. Nacos 3.x does not have it, so its own call is tried
// next.
func (t *Transport) Services(ctx context.Context, namespace, group string, page, size int) (wire.ServicePage, error) {
	d, err := t.anyDialect(ctx)
	if err != nil {
		return wire.ServicePage{}, err
	}
	var a answer
	if _, old := d.(v1); old && group == "" {
		a, err = t.caller.do(ctx, d.services(namespace, group, page, size))
		if kind := wire.KindOf(err); err != nil && (kind == wire.Unsupported || kind == wire.NotFound) {
			d = v3{}
			a, err = t.caller.do(ctx, d.services(namespace, group, page, size))
		}
	} else {
		a, err = t.call(ctx, d.services(namespace, group, page, size))
	}
	if err != nil {
		return wire.ServicePage{}, err
	}
	found, err := d.readServices(a.body, namespace, group, page, size)
	if err != nil {
		return wire.ServicePage{}, &wire.Error{Kind: wire.BadAnswer, Server: a.server.HTTP(), Err: err}
	}
	return found, nil
}
