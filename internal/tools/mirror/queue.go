package mirror

import (
	"context"
	"sync"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// queue holds the services to compare, each once. A service is given to one worker at a
// time; if it is added meanwhile, it comes again afterwards. Its length is bounded by
// the number of services.
type queue struct {
	mu      sync.Mutex
	waiting []rollcall.Service
	state   map[rollcall.Service]progress
	later   map[rollcall.Service]*later // services that are added after a pause
	ready   chan struct{}               // has a token while services wait
}

// later is when a service is added.
type later struct {
	timer *time.Timer
	due   time.Time
}

type progress uint8

const (
	queued progress = iota + 1
	running
	runningAndQueued
)

func newQueue() *queue {
	return &queue{
		state: make(map[rollcall.Service]progress), later: make(map[rollcall.Service]*later),
		ready: make(chan struct{}, 1),
	}
}

func (q *queue) add(s rollcall.Service) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch q.state[s] {
	case queued, runningAndQueued:
	case running:
		q.state[s] = runningAndQueued
	default:
		q.push(s)
	}
}

// push appends a service. The caller holds mu.
func (q *queue) push(s rollcall.Service) {
	q.state[s] = queued
	q.waiting = append(q.waiting, s)
	q.signal()
}

func (q *queue) signal() {
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// addAfter adds a service after a pause, or earlier if another call says so.
func (q *queue) addAfter(s rollcall.Service, pause time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	due := time.Now().Add(pause)
	if l := q.later[s]; l != nil {
		if due.Before(l.due) {
			l.due = due
			l.timer.Reset(pause)
		}
		return
	}
	q.later[s] = &later{due: due, timer: time.AfterFunc(pause, func() {
		q.mu.Lock()
		delete(q.later, s)
		q.mu.Unlock()
		q.add(s)
	})}
}

// close stops the timers. The workers have ended.
func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range q.later {
		l.timer.Stop()
	}
}

// next waits for a service; false if ctx ends first.
func (q *queue) next(ctx context.Context) (rollcall.Service, bool) {
	for {
		select {
		case <-ctx.Done():
			return rollcall.Service{}, false
		case <-q.ready:
		}
		q.mu.Lock()
		if len(q.waiting) == 0 {
			q.mu.Unlock()
			continue
		}
		s := q.waiting[0]
		q.waiting = q.waiting[1:]
		q.state[s] = running
		if len(q.waiting) > 0 {
			q.signal()
		}
		q.mu.Unlock()
		return s, true
	}
}

// done ends the work on a service that next returned.
func (q *queue) done(s rollcall.Service) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.state[s] == runningAndQueued {
		q.push(s)
		return
	}
	delete(q.state, s)
}

// idle reports whether nothing waits or runs.
func (q *queue) idle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.state) == 0
}
