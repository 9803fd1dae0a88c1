package grpcapi

import (
	"strings"
	"sync"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// fuzzy is one fuzzy watch of a client. It notifies the client which services that
// match a pattern exist, not about their instances. A service exists while it has an
// instance.
type fuzzy struct {
	client  *client
	pattern pattern
	caller  auth.Caller

	mu    sync.Mutex // taken before the client's
	state fuzzyState
	// suspended is true while the caller may not read the pattern. Changes wait in state.
	suspended bool
}

func newFuzzy(c *client, text string) *fuzzy {
	f := &fuzzy{client: c, pattern: parsePattern(strings.Clone(text))}
	f.state.enlarge = c.api.fuzzies.enlarge
	return f
}

// update changes the state, then sends the next message if there is one.
func (f *fuzzy) update(change func(*fuzzyState)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.state)
	if f.suspended {
		return
	}
	if m, ok := f.state.next(); ok && !f.client.send(f.request(m)) {
		f.state.unsent()
	}
}

// start begins to send, once the client's request has been answered.
func (f *fuzzy) start() { f.update(func(s *fuzzyState) { s.active = true }) }

// stop ends the watch.
func (f *fuzzy) stop() {
	f.update(func(s *fuzzyState) {
		if s.large {
			f.client.api.fuzzies.large.Add(-1)
		}
		s.active, s.large, s.enlarge = false, false, nil
	})
}

// resume repeats what was refused or could not be sent.
func (f *fuzzy) resume() { f.update((*fuzzyState).resume) }

// request returns the request that carries a message.
func (f *fuzzy) request(m fuzzyMessage) *serverRequest {
	r := &serverRequest{timeout: ackTimeout, done: func(how outcome) {
		f.update(func(s *fuzzyState) { s.finished(m, how) })
	}}
	if !m.isSync {
		r.kind = grpcv2.FuzzyWatchChange
		r.write = func(b []byte, id uint64) []byte { return grpcv2.AppendFuzzyNotify(b, id, m.change) }
		return r
	}
	message := m.sync
	message.Pattern = f.pattern.text
	r.kind = grpcv2.FuzzyWatchSync
	r.write = func(b []byte, id uint64) []byte { return grpcv2.AppendFuzzySync(b, id, &message) }
	return r
}

// fuzzyWatch answers NamingFuzzyWatchRequest (3.x).
func (x *call) fuzzyWatch() error {
	q, err := grpcv2.DecodeFuzzyWatch(x.Body)
	if err != nil {
		return decoded(err)
	}
	watches := &x.client.api.fuzzies
	switch q.WatchType {
	case grpcv2.Watch:
		return x.startFuzzy(watches, &q)
	case grpcv2.CancelWatch:
		watches.drop(q.Pattern, x.client)
		x.succeed()
		return nil
	default:
		return command.Refuse(command.InvalidArgument, "watchType", "", "Unsupported request type %.64s", q.WatchType)
	}
}

func (x *call) startFuzzy(watches *fuzzies, q *grpcv2.FuzzyWatchRequest) error {
	if len(q.Pattern) > maxPattern {
		return command.Refuse(command.InvalidArgument, "groupKeyPattern", "",
			"Param 'groupKeyPattern' is illegal, the param length should not exceed %d.", maxPattern)
	}
	f := newFuzzy(x.client, q.Pattern)
	f.caller = x.caller
	if !watches.add(f) {
		x.refuse(grpcv2.CodePatternLimit, "fuzzy watch pattern over limit")
		return nil
	}
	if x.client.hasLeft() { // its watches were dropped before this one was added
		watches.drop(q.Pattern, x.client)
		return x.client.closed()
	}
	x.answer.Written = f.start
	var tooMany bool
	matching := x.client.api.matching(&f.pattern)
	f.update(func(s *fuzzyState) { tooMany = s.begin(matching, q.Received, q.Initializing) })
	if tooMany {
		x.refuse(grpcv2.CodeMatchLimit, "fuzzy watch pattern match service count over limit")
		return nil
	}
	x.succeed()
	return nil
}

// matching returns the services that exist and match, at most one more than largeMatches.
func (a *API) matching(p *pattern) (keys []string) {
	if p.broken {
		return nil
	}
	store := a.core.Store()
	services, _ := store.Services(p.namespace, p.exactGroup(), 0, -1)
	for _, key := range services {
		if p.matches(key) && a.exists(key) {
			if keys = append(keys, fuzzyKey(key)); len(keys) > largeMatches {
				return keys
			}
		}
	}
	return keys
}

// exists reports whether a service has an instance.
func (a *API) exists(key registry.ServiceKey) bool {
	view := a.core.Store().View(key)
	return view != nil && len(view.Instances) > 0
}
