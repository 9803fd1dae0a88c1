package ops

import (
	"fmt"
	"sync"

	"github.com/rollcall-registry/rollcall/internal/auth"
)

const (
	// maxFollowers limits the readers of the event stream. Each occupies a connection and a
	// goroutine.
	maxFollowers = 256
	// adminFollowers of them are reserved for administrators.
	adminFollowers = 32
)

// followers shares the event streams among users. The zero value is ready to use.
type followers struct {
	mu     sync.Mutex
	total  int
	byUser map[string]int
}

// join takes a place, which the caller must give back with leave. A user who is not an
// administrator gets one only while it has fewer than are free, so places remain for others.
func (f *followers) join(caller auth.Caller) (leave func(), err error) {
	user, admin := caller.Name(), caller.May(auth.Read, auth.Resource{Kind: auth.KindAdmin})
	f.mu.Lock()
	defer f.mu.Unlock()
	switch own := f.byUser[user]; {
	case f.total >= maxFollowers:
		return nil, fmt.Errorf("too many readers of the event stream; at most %d are possible", maxFollowers)
	case !admin && own >= maxFollowers-adminFollowers-f.total:
		return nil, fmt.Errorf("too many readers of the event stream; user %q has %d, and the rest is kept for others", user, own)
	}
	if f.byUser == nil {
		f.byUser = map[string]int{}
	}
	f.total++
	f.byUser[user]++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.total--
		if f.byUser[user]--; f.byUser[user] == 0 {
			delete(f.byUser, user)
		}
	}, nil
}
