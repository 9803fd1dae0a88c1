package grpcapi

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
)

// fuzzy is one fuzzy watch of a client. It tells the client which services or configurations that
// match a pattern exist, but not their instances or contents.
type fuzzy struct {
	of      *fuzzies
	client  *client
	pattern pattern
	caller  auth.Caller

	// rights are the caller's rights at the last check. outdated is set while the matches may
	// have changed without a note.
	rights   atomic.Pointer[auth.Rights]
	outdated atomic.Bool

	mu    sync.Mutex // taken before the client's
	state fuzzyState
	// suspended is true while the caller may not read the pattern. Changes wait in state.
	suspended bool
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
			f.of.large.Add(-1)
		}
		s.active = false
		s.large = false
		s.enlarge = nil
	})
}

// resume repeats what was refused or could not be sent.
func (f *fuzzy) resume() { f.update((*fuzzyState).resume) }

// refresh compares what the client knows with what exists, if the watch is outdated.
func (f *fuzzy) refresh(ctx context.Context) {
	if !f.outdated.Swap(false) {
		return
	}
	keys, err := f.matchingKeys(ctx)
	if err != nil {
		f.outdated.Store(true) // for the next tick
		return
	}
	f.update(func(s *fuzzyState) { s.replace(keys) })
}

// request returns the request that carries a message.
func (f *fuzzy) request(m fuzzyMessage) *serverRequest {
	r := &serverRequest{timeout: ackTimeout, done: func(how outcome) {
		f.update(func(s *fuzzyState) { s.finished(m, how) })
	}}
	if !m.isSync {
		r.kind = f.of.changeType
		r.write = func(b []byte, id uint64) []byte { return f.of.appendChange(b, id, m.change) }
		return r
	}
	message := m.sync
	message.Pattern = f.pattern.text
	r.kind = f.of.syncType
	r.write = func(b []byte, id uint64) []byte { return f.of.appendSync(b, id, &message) }
	return r
}

// matchingKeys returns the matches of the watch as the messages spell them.
func (f *fuzzy) matchingKeys(ctx context.Context) ([]string, error) {
	if f.pattern.broken {
		return nil, nil
	}
	matches, err := f.of.matching(ctx, f)
	keys := make([]string, len(matches))
	for n, r := range matches {
		keys[n] = f.of.key(r)
	}
	return keys, err
}

// startFuzzy begins or renews a watch, and answers the call unless it returns an error.
func (x *call) startFuzzy(watches *fuzzies, q *grpcv2.FuzzyWatchRequest) error {
	if len(q.Pattern) > maxPattern {
		return command.Refuse(command.InvalidArgument, "groupKeyPattern", "",
			"Param 'groupKeyPattern' is illegal, the param length should not exceed %d.", maxPattern)
	}
	f := &fuzzy{of: watches, client: x.client, pattern: parsePattern(strings.Clone(q.Pattern)), caller: x.caller}
	x.noteAnonymous(f.pattern.namespace)
	f.rights.Store(x.caller.Rights())
	f.state.enlarge = watches.enlarge
	f.state.batch = watches.batch
	f.state.singleRemovals = x.Type == grpcv2.FuzzyWatch && x.who.sdk.NeedsSingleRemovals
	if !watches.add(f) {
		x.refuse(grpcv2.CodePatternLimit, "fuzzy watch pattern over limit")
		return nil
	}
	if x.client.hasLeft() { // its watches were dropped before this one was added
		watches.drop(q.Pattern, x.client)
		return x.client.closed()
	}
	matching, err := f.matchingKeys(x.ctx)
	if err != nil {
		watches.drop(q.Pattern, x.client)
		return err
	}
	x.answer.Written = f.start
	var tooMany bool
	f.update(func(s *fuzzyState) { tooMany = s.begin(matching, q.Received, q.Initializing) })
	if tooMany {
		x.refuse(grpcv2.CodeMatchLimit, "fuzzy watch pattern match service count over limit")
		return nil
	}
	x.succeed()
	return nil
}
