package configs

import (
	"context"
	"hash/maphash"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// pollLinger is how long a listener outlives its poll. Without it, a client that has been
	// told of a change would be missing from status reports until it polls again.
	pollLinger = 5 * time.Second
	// refusedLinger is the same after a refused poll. The Go SDK 1.x then pauses for 5 s.
	refusedLinger = 10 * time.Second
	// refusalPause delays the error for a poll, since several SDKs poll again without a pause.
	refusalPause = 2 * time.Second
)

// pollID recognizes the next poll of a client. Processes on one host that listen to the same
// keys cannot be told apart, and take turns with each other's listeners.
type pollID struct {
	address, tag, app, program, user string
	keys                             uint64
}

// poll is the state of a listener that serves long polls.
type poll struct {
	id        pollID
	ready     chan struct{}
	began     time.Time // the first poll of the listener
	idleSince time.Time // zero during a poll
	// aborted is true if the client has not waited for the answer to its last poll.
	aborted bool
}

// Poll serves a long poll. It returns the keys whose MD5 differs, spelled as they were given. If
// there are none, it waits up to longest for a change, and returns nil if there is none or ctx ends.
// It copies what it keeps of client and keys, and does not refer to keys while it waits.
//
// If a limit is reached, Poll waits 2 s and returns an error with the code LimitExceeded. While this
// member is behind and another one may be current, it waits 1 s and returns the code Unavailable.
func (s *Store) Poll(ctx context.Context, client catalog.Client, keys []Known, longest time.Duration) ([]catalog.Key, error) {
	timeout := time.NewTimer(longest)
	defer timeout.Stop()
	l := s.resumePoll(client, keys)
	changed, err := l.Listen(ctx, keys)
	if err != nil {
		l.Close()
		sleep.For(ctx, refusalPause)
		return nil, err
	}
	defer func() { l.pausePoll(ctx.Err() != nil) }()
	for len(changed) == 0 {
		changed = l.Take(nil, math.MaxInt)
		if len(changed) > 0 {
			break
		}
		if s.refusesPolls() {
			sleep.For(ctx, sendAwayPause)
			return nil, errAskOthers()
		}
		select {
		case <-l.poll.ready:
		case <-timeout.C:
			return nil, nil
		case <-ctx.Done():
			return nil, nil
		}
	}
	return changed, nil
}

// resumePoll returns the listener of the client's last poll, or a new one.
func (s *Store) resumePoll(client catalog.Client, keys []Known) *Listener {
	t := &s.table
	id := pollID{address: client.Address, tag: client.Tag, app: client.App, program: client.Program, user: client.User}
	for i := range keys {
		id.keys += maphash.Comparable(s.seed, keys[i].Key) // a sum, because the order may vary
	}
	t.mu.Lock()
	if idle := t.idle[id]; len(idle) > 0 {
		l := idle[len(idle)-1]
		t.setIdle(l.poll.id, slices.Delete(idle, len(idle)-1, len(idle)))
		l.poll.idleSince = time.Time{}
		l.opener = client.Opener
		l.setAborted(false)
		t.mu.Unlock()
		return l
	}
	t.mu.Unlock()

	for _, text := range []*string{&id.address, &id.tag, &id.app, &id.program, &id.user} {
		*text = strings.Clone(*text) // they may be request memory
	}
	p := &poll{id: id, began: time.Now(), ready: make(chan struct{}, 1)}
	l := s.NewListener(catalog.Client{Address: id.address, Tag: id.tag, App: id.app, Program: id.program, User: id.user}, 0, func() { signal(p.ready) })
	t.mu.Lock()
	defer t.mu.Unlock()
	l.poll = p
	l.opener = client.Opener
	return l
}

// wakePolls makes all waiting polls check whether they must end.
func (t *table) wakePolls() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for l := range t.listeners {
		if l.poll != nil {
			signal(l.poll.ready)
		}
	}
}

// pausePoll keeps the listener for the client's next poll.
func (l *Listener) pausePoll(aborted bool) {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(l.entries) == 0 {
		l.close()
		return
	}
	l.poll.idleSince = time.Now()
	l.setAborted(aborted)
	t.idle[l.poll.id] = append(t.idle[l.poll.id], l)
}

// setAborted records whether the client has hung up. It has then probably ended, so its listens count as
// left at once, and not only after [pollLinger]. The caller has the table's lock.
func (l *Listener) setAborted(aborted bool) {
	if l.poll.aborted == aborted {
		return
	}
	l.poll.aborted = aborted
	for _, e := range l.entries {
		l.store.table.note(e, l.store.opts.Now())
	}
}

// setIdle replaces the idle listeners with an ID. The map keeps id, so it must not be request
// memory.
func (t *table) setIdle(id pollID, idle []*Listener) {
	if len(idle) == 0 {
		delete(t.idle, id)
	} else {
		t.idle[id] = idle
	}
}

// linger returns how long the listener waits for the next poll. The caller has the table's lock.
func (l *Listener) linger() time.Duration {
	if l.refused > 0 {
		return refusedLinger
	}
	return pollLinger
}

// expirePolls closes the idle listeners whose clients have not polled again.
func (t *table) expirePolls(now time.Time) {
	for id, idle := range t.idle {
		n := 0
		for ; n < len(idle) && now.Sub(idle[n].poll.idleSince) >= idle[n].linger(); n++ {
			idle[n].close()
		}
		if n > 0 {
			t.setIdle(id, slices.Delete(idle, 0, n))
		}
	}
}
