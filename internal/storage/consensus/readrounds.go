package consensus

import (
	"sync"
	"time"
)

// overlapAfter is the longest time for which a round delays the next one. Without overlapping rounds, a read on a
// slow link would take two round trips. The requests of a round time out, so this also limits the number of
// concurrent rounds.
const overlapAfter = 100 * time.Millisecond

// round is one attempt to get a read index. Concurrent readers share it.
type round struct {
	replies []func(index uint64, err error) // guarded by rounds.mu until the round begins
	began   time.Time

	done  chan struct{} // closed when index and err are set
	index uint64
	err   error
}

// rounds runs a round whenever a reader waits for one. It is safe for concurrent use.
type rounds struct {
	// confirm returns a read index. It gives up when interrupted is closed.
	confirm func(interrupted <-chan struct{}) (uint64, error)
	running sync.WaitGroup

	mu          sync.Mutex // guards the fields below
	next        *round     // the round that has not begun; nil if no reader waits for one
	last        *round     // the round that began last; nil before the first
	interrupted chan struct{}
	closed      bool
}

func newRounds(confirm func(interrupted <-chan struct{}) (uint64, error)) *rounds {
	return &rounds{confirm: confirm, interrupted: make(chan struct{})}
}

// join returns a round that begins after the call. reply, if not nil, is called with its outcome.
//
// A reader must never share a round that has already begun. For example, a round gets the read index 7, another
// member then acknowledges entry 8, and its client reads here before the round ends. With that round's index, the
// read could miss the client's own write.
func (s *rounds) join(reply func(index uint64, err error)) *round {
	s.mu.Lock()
	r := s.next
	if r == nil {
		r = &round{done: make(chan struct{})}
	}
	if reply != nil {
		r.replies = append(r.replies, reply)
	}
	isRefused := s.next == nil && s.closed
	if s.next == nil && !s.closed {
		s.next = r
		previous := s.last
		s.running.Go(func() { s.run(r, previous) })
	}
	s.mu.Unlock()
	if isRefused {
		r.end(0, ErrClosed)
	}
	return r
}

// run begins r after the previous round, which may be nil.
func (s *rounds) run(r, previous *round) {
	if previous != nil {
		previous.awaitTurn()
	}
	s.mu.Lock()
	r.began = time.Now()
	s.next = nil
	s.last = r
	interrupted := s.interrupted
	s.mu.Unlock()

	index, err := s.confirm(interrupted)
	if err != nil {
		select { // the readers try again as soon as the round ends
		case <-time.After(retryLeader):
		case <-interrupted:
		}
	}
	r.end(index, err)
}

// awaitTurn blocks until the round after r may begin.
func (r *round) awaitTurn() {
	select {
	case <-r.done:
		return // without the cost of a timer
	default:
	}
	select {
	case <-r.done:
	case <-time.After(overlapAfter - time.Since(r.began)):
	}
}

func (r *round) end(index uint64, err error) {
	r.index = index
	r.err = err
	close(r.done)
	for _, reply := range r.replies {
		reply(index, err)
	}
}

// leaderChanged interrupts the rounds that are under way, because the former leader may never answer.
func (s *rounds) leaderChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		close(s.interrupted)
		s.interrupted = make(chan struct{})
	}
}

// close interrupts all rounds and waits for them. Later rounds fail with [ErrClosed].
func (s *rounds) close() {
	s.mu.Lock()
	s.closed = true
	close(s.interrupted)
	s.mu.Unlock()
	s.running.Wait()
}
