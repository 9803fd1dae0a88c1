package configs

import (
	"cmp"
	"context"
	"slices"
	"time"
	"weak"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// DefaultRepeat is the pause before a notice is first repeated. Recordings of Nacos have no
	// repeat within 8 s of an acknowledged notice, and one within 10 s of an unanswered one.
	DefaultRepeat = 9 * time.Second
	// maxTries is the number of notices for one difference.
	maxTries = 5
	// loopPause separates the answers to a looping client.
	loopPause = time.Second
)

// Known is a key, as the client spelled it, with the MD5 of the content that the client has.
type Known struct {
	Key catalog.Key
	MD5 catalog.MD5
	// Rejected, unless it is nil, identifies a content that the client has read and could not apply.
	Rejected *catalog.MD5
}

// hasSeen reports whether the client has the content with an MD5, or has rejected it.
func (k *Known) hasSeen(sum catalog.MD5) bool {
	return k.MD5 == sum || k.Rejected != nil && *k.Rejected == sum
}

// Listener is a client that listens to configurations. It is safe for concurrent use.
type Listener struct {
	store   *Store
	id      uint64 // see [ListenState]
	client  catalog.Client
	repeat  time.Duration
	wake    func()
	created time.Time

	// The table's lock guards the following fields.
	entries map[*topic]*entry             // nil after Close
	queue   []*entry                      // entries that were made pending, oldest first
	watched []*entry                      // entries whose notice may need repeating
	woken   bool                          // wake was called, and Take has not emptied the queue since
	syncing int                           // listens that wait for sync
	opener  catalog.Opener                // see OpenAs
	opened  weak.Pointer[catalog.Opening] // see couldOpen
	poll    *poll                         // nil for a connection
	prober  Prober                        // see ProbeWith
	moved   bool                          // see CloseMoved
	// hasNotRead is set by MayResume. cameWithContent is true if the client had a current content before it read any.
	hasNotRead, cameWithContent bool
	// refused and unproven count the entries with these flags.
	refused, unproven int
}

// NewListener adds a listener for a connection. The caller must close it.
//
// wake says that [Listener.Take] has notices. It is called without locks, must not block, and is
// not called again before Take has returned fewer keys than it was asked for.
//
// An acknowledgement proves nothing, because some SDKs acknowledge notices and lose them. So Take
// returns a key up to 5 times, until the client listens with the new MD5 or [Listener.Fetched] is
// called. The pauses begin at repeat, or [DefaultRepeat] if that is 0, and double.
func (s *Store) NewListener(client catalog.Client, repeat time.Duration, wake func()) *Listener {
	l := &Listener{
		store: s, client: client, opener: client.Opener, repeat: cmp.Or(repeat, DefaultRepeat), wake: wake, created: time.Now(), entries: map[*topic]*entry{},
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.table.listeners[l] = struct{}{}
	s.table.lastID++
	l.id = s.table.lastID
	return l
}

// Close removes the listener with all its keys.
func (l *Listener) Close() {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	l.close()
}

// CloseMoved is like Close for a client that this member has given a reason to use another. It does not count as
// failed, and is expected there.
func (l *Listener) CloseMoved() {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	l.moved = true
	l.close()
}

func (l *Listener) close() {
	t := &l.store.table
	for _, e := range l.entries {
		t.remove(e)
	}
	l.entries = nil
	l.queue = nil
	l.watched = nil
	delete(t.listeners, l)
	delete(t.timed, l)
}

// Listen adds keys, or updates their MD5s, and returns those whose MD5 differs from that of the
// version that the client gets. No notice follows for these. Invalid names count as missing
// configurations and are not added.
//
// Listen blocks only if there are differences: for sync, and for a second if the client loops. If
// a limit is reached, the error has the code LimitExceeded, and the keys before it stay added.
func (l *Listener) Listen(ctx context.Context, keys []Known) (changed []catalog.Key, err error) {
	s := l.store
	differs, err := l.register(keys)
	if !differs {
		return nil, err
	}
	current := err == nil && s.Sync(ctx)
	changed, loops := l.report(keys, current)
	if loops {
		sleep.For(ctx, loopPause)
	}
	return changed, err
}

// register records what the client has. If it returns true, report must follow.
func (l *Listener) register(keys []Known) (differs bool, err error) {
	s := l.store
	t := &l.store.table
	now := l.store.opts.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.entries == nil {
		return false, command.Refuse(command.ClientClosed, "", "", "the connection is closed")
	}
	for _, k := range keys {
		e := l.entries[t.topic(k.Key)]
		if e == nil {
			if CheckKey(k.Key) != nil {
				differs = differs || k.MD5 != catalog.MD5{}
				continue
			}
			if err = l.checkRoom(); err != nil {
				break
			}
			e = t.add(l, k.Key)
		}
		isFirst := e.since == 0
		t.admit(e)
		t.setContent(e, k.MD5, now)
		t.setRejection(e, k.Rejected, now)
		if wanted, mayOpen := s.wantedIfOpen(e); !mayOpen {
			s.refuseUnopened(e)
		} else if k.hasSeen(wanted) {
			l.cameWithContent = l.cameWithContent || isFirst && k.MD5 != catalog.MD5{} && time.Since(l.created) < resumeTime
			e.settle()
			t.setReports(e, 0)
		} else {
			differs = true
		}
	}
	if differs {
		l.syncing++
	}
	return differs, err
}

func (l *Listener) checkRoom() error {
	cfg := l.store.cfg
	if len(l.entries) >= cfg.MaxClientListens {
		return command.Refuse(command.LimitExceeded, "", "", "a client may listen to at most %d configurations (configs.max-client-listens)", cfg.MaxClientListens)
	}
	if l.store.table.quota() >= cfg.MaxListens {
		return command.Refuse(command.LimitExceeded, "", "", "the server has reached its limit of %d configuration subscriptions (configs.max-listens)", cfg.MaxListens)
	}
	return l.store.room.CheckMemory()
}

// wanted returns the MD5 of the content that the client of an entry gets.
func (s *Store) wanted(e *entry) catalog.MD5 {
	sum, _ := s.wantedIfOpen(e)
	return sum
}

// wantedIfOpen is like [Store.wanted], and reports whether the client may open the sealed values of that content.
func (s *Store) wantedIfOpen(e *entry) (_ catalog.MD5, mayOpen bool) {
	if s.awaits(e.topic.key()) {
		return e.known, true // the client may have a newer version from another site
	}
	return e.listener.sumOf(s.catalog.Get(e.topic.key()))
}

// report returns the keys that differ, if the member is current, and whether the client loops.
func (l *Listener) report(keys []Known, current bool) (changed []catalog.Key, loops bool) {
	s := l.store
	t := &l.store.table
	if !current {
		keys = nil
	}
	t.mu.Lock()
	loops = len(keys) > 0
	for _, k := range keys {
		e := l.entries[t.topic(k.Key)]
		switch wanted, mayOpen := l.sumOf(s.catalog.Get(k.Key)); {
		case !mayOpen:
			if e != nil {
				t.refuse(e)
			}
			continue
		case s.awaits(k.Key), k.hasSeen(wanted):
			if e != nil && e.known == k.MD5 {
				e.settle()
			}
			continue
		case e != nil:
			e.flags = e.flags&^pending | told
			e.tries = 0
			t.setReports(e, e.reports+1)
			loops = loops && e.reports == loopReports // real news is not delayed
		}
		changed = append(changed, k.Key)
	}
	l.syncing--
	wake := l.resume()
	t.mu.Unlock()
	if wake {
		l.wake()
	}
	return changed, loops && len(changed) > 0
}

// resume reports whether the listener must be woken for notices that were delayed.
func (l *Listener) resume() bool {
	if l.woken || !slices.ContainsFunc(l.queue, func(e *entry) bool { return e.flags&pending != 0 }) {
		return false
	}
	l.woken = true
	return true
}

// Unlisten removes keys.
func (l *Listener) Unlisten(keys ...catalog.Key) {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range keys {
		if e := l.entries[t.topic(key)]; e != nil {
			t.remove(e)
		}
	}
	removed := func(e *entry) bool { return e.topic == nil }
	l.queue = slices.DeleteFunc(l.queue, removed)
	l.watched = slices.DeleteFunc(l.watched, removed)
}

// Has reports whether the client listens to a key in this spelling.
func (l *Listener) Has(key catalog.Key) bool {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	return l.entries[t.topic(key)] != nil
}

// Adopt adds a valid key of which the client has just read v, which is nil for "not found". If the key has
// changed since, a notice follows. At a limit, Adopt does nothing: the client's own listen gets the error.
func (l *Listener) Adopt(key catalog.Key, v *catalog.Version) {
	t := &l.store.table
	t.mu.Lock()
	isNew := l.entries != nil && l.entries[t.topic(key)] == nil && l.checkRoom() == nil
	if isNew {
		t.add(l, key)
	}
	t.mu.Unlock()
	if isNew {
		l.Fetched(key, v)
	}
}

// Keys returns the listened keys in no order.
func (l *Listener) Keys() []catalog.Key {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	keys := make([]catalog.Key, 0, len(l.entries))
	for tp := range l.entries {
		keys = append(keys, tp.key())
	}
	return keys
}

// Unconfirmed returns the keys whose notices are being repeated.
func (l *Listener) Unconfirmed() (keys []catalog.Key) {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	for _, e := range l.watched {
		if e.tries > 0 {
			keys = append(keys, e.topic.key())
		}
	}
	return keys
}

// WasTold reports whether the client was told of a change of the key, and has not confirmed it.
func (l *Listener) WasTold(key catalog.Key) bool {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	e := l.entries[t.topic(key)]
	return e != nil && e.flags&told != 0
}

// Fetched records that the client's listener has read v, which is nil for "not found". Queries of
// the application do not count, because their answers do not reach the SDK's listeners.
func (l *Listener) Fetched(key catalog.Key, v *catalog.Version) {
	s := l.store
	t := &l.store.table
	t.mu.Lock()
	e := l.entries[t.topic(key)]
	wake := false
	if e != nil {
		t.setContent(e, v.Sum(), s.opts.Now())
		if s.wanted(e) == e.known {
			e.settle()
		} else if e.tries == 0 {
			wake = e.notify()
		}
	}
	t.mu.Unlock()
	if wake {
		l.wake()
	}
}

// Take appends up to limit keys with a pending notice to keys, spelled as the client did. The
// caller sends a notice for each. Keys that it does not take cost no memory, however often they
// change, so a caller takes only as many as it can send.
func (l *Listener) Take(keys []catalog.Key, limit int) []catalog.Key {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	// A member that may be behind the client must not send it back to older content.
	for limit > 0 && len(l.queue) > 0 && l.syncing == 0 && !l.store.behind.Load() && !l.store.confirming.Load() {
		e := l.queue[0]
		l.queue[0], l.queue = nil, l.queue[1:]
		e.flags &^= queued
		if e.flags&pending == 0 {
			continue
		}
		keys = append(keys, e.topic.key())
		limit = limit - 1
		t.notices++
		e.flags = e.flags&^pending | told
		e.due = ticks(time.Since(l.created) + l.repeat<<e.tries)
		e.tries++
		if e.flags&watched == 0 && l.poll == nil {
			e.flags |= watched
			l.watched, t.timed[l] = append(l.watched, e), struct{}{}
		}
	}
	if limit > 0 {
		l.woken = false
	}
	return keys
}
