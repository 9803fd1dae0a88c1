// Package streams writes server-sent events, and limits their readers so that one user cannot lock out others.
package streams

import (
	"fmt"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/auth"
)

const (
	// maxReaders limits the readers of an event stream. Each occupies a connection and a
	// goroutine.
	maxReaders = 256
	// adminReaders of them are reserved for administrators.
	adminReaders = 32
)

// Quota shares the places for readers among users. It is safe for concurrent use, and the zero
// value is ready to use.
type Quota struct {
	mu     sync.Mutex
	total  int
	byUser map[string]int
}

// Join takes a place, which the caller must give back with leave. A user who is not an
// administrator gets one only while it has fewer than are free, so places remain for others.
func (q *Quota) Join(caller auth.Caller) (leave func(), err error) {
	user := caller.Name()
	admin := caller.May(auth.Read, auth.Resource{Kind: auth.KindAdmin})
	q.mu.Lock()
	defer q.mu.Unlock()
	switch own := q.byUser[user]; {
	case q.total >= maxReaders:
		return nil, fmt.Errorf("too many readers of the event stream; the limit is %d", maxReaders)
	case !admin && own >= maxReaders-adminReaders-q.total:
		return nil, fmt.Errorf("too many readers of the event stream; user %q already has %d, and the remaining connections are reserved for other users", user, own)
	}
	if q.byUser == nil {
		q.byUser = map[string]int{}
	}
	q.total++
	q.byUser[user]++
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.total--
		q.byUser[user]--
		if q.byUser[user] == 0 {
			delete(q.byUser, user)
		}
	}, nil
}
