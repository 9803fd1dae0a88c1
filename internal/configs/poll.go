package configs

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

const (
	// pollLinger is how long a listener outlives its poll. Without it, a client that has been
	// told of a change would be missing from status reports until it polls again.
	pollLinger = 5 * time.Second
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
	idleSince time.Time // zero during a poll
}

// Poll serves a long poll. It returns the keys whose MD5 differs, spelled as they were given. If
// there are none, it waits up to hold for a change, and returns nil if there is none or ctx ends.
// It keeps no memory of client or keys.
//
// If a limit is reached, Poll waits 2 s and returns an error with the code LimitExceeded.
func (s *Store) Poll(ctx context.Context, client catalog.Client, keys []Held, hold time.Duration) ([]catalog.Key, error) {
	timeout := time.NewTimer(hold)
	defer timeout.Stop()
	l := s.resumePoll(client, keys)
	changed, err := l.Listen(ctx, keys)
	if err != nil {
		l.Close()
		sleep(ctx, refusalPause)
		return nil, err
	}
	defer l.pausePoll()
	for len(changed) == 0 {
		if changed = l.Take(nil, len(keys)+1); len(changed) > 0 {
			break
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
func (s *Store) resumePoll(client catalog.Client, keys []Held) *Listener {
	t := &s.table
	id := pollID{address: client.Address, tag: client.Tag, app: client.App, program: client.Program, user: client.User}
	for i := range keys {
		id.keys += maphash.Comparable(s.seed, keys[i].Key) // a sum, because the order may vary
	}
	t.mu.Lock()
	if idle := t.idle[id]; len(idle) > 0 {
		l := idle[len(idle)-1]
		l.leaveIdle(len(idle) - 1)
		t.mu.Unlock()
		return l
	}
	t.mu.Unlock()

	for _, text := range []*string{&id.address, &id.tag, &id.app, &id.program, &id.user} {
		*text = strings.Clone(*text) // they may point into the request's buffer
	}
	p := &poll{id: id, ready: make(chan struct{}, 1)}
	l := s.NewListener(catalog.Client{Address: id.address, Tag: id.tag, App: id.app, Program: id.program, User: id.user}, 0, func() { signal(p.ready) })
	t.mu.Lock()
	defer t.mu.Unlock()
	l.poll = p
	return l
}

// pausePoll keeps the listener for the client's next poll.
func (l *Listener) pausePoll() {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(l.entries) == 0 {
		l.close()
		return
	}
	l.poll.idleSince = time.Now()
	t.idle[l.poll.id], t.timed[l] = append(t.idle[l.poll.id], l), struct{}{}
}

// leaveIdle removes l, which is at index i, from the idle listeners with its ID.
func (l *Listener) leaveIdle(i int) {
	t, id := &l.store.table, l.poll.id
	if t.idle[id] = slices.Delete(t.idle[id], i, i+1); len(t.idle[id]) == 0 {
		delete(t.idle, id)
	}
	delete(t.timed, l)
	l.poll.idleSince = time.Time{}
}

// expirePoll closes an idle listener whose client has not polled again.
func (l *Listener) expirePoll(now time.Time) {
	if now.Sub(l.poll.idleSince) >= pollLinger {
		l.leaveIdle(slices.Index(l.store.table.idle[l.poll.id], l))
		l.close()
	}
}
