package grpcapi

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// watch is a client's subscription to one service and the state of its pushes. The client's mutex guards the
// fields below client. A server has hundreds of thousands, so the fields must fit into 80 bytes.
type watch struct {
	client  *client // never changes
	service *registry.ServiceKey
	// sub is the subscription in the store; nil if there is none.
	sub *registry.Subscriber
	// caller has made or renewed the subscription.
	caller *auth.Caller
	// changed is the time of the first change since the last push; nil if there is none. Watches share it.
	changed *command.Instant
	// sent is the ID of the push that has not been acknowledged, 0 if there is none. sentChange is the time of its change.
	sent       uint64
	sentChange *command.Instant

	size int32 // estimated length of the list of the last queued push
	// calls counts the client's calls about the service whose answers a push could overtake.
	// No push is sent meanwhile.
	calls    int32
	failures int32 // pushes that have failed in a row

	queued    bool // a push waits to be sent
	removal   bool // one of its changes is a removal
	sentLarge bool // the unacknowledged push has a large list
	suspended bool // the caller may not read the service, and gets no pushes
}

// sendable reports whether a queued push may be sent. While a large list has not been acknowledged,
// the next one waits. So a client that is behind skips the states in between, even if the buffers
// of its connection have room for hundreds of compressed lists.
func (w *watch) sendable() bool { return w.calls == 0 && (w.sent == 0 || !w.sentLarge) }

// clearPush notes that the queued push has been sent or dropped.
func (w *watch) clearPush() {
	w.queued = false
	w.removal = false
	w.changed = nil
}

// timeOf returns the time of a change, or zero for nil.
func timeOf(change *command.Instant) command.Instant {
	if change == nil {
		return command.Instant{}
	}
	return *change
}

// watchSet has the watches of a client, sorted by service. A map would take more memory than the watches.
type watchSet []*watch

func (s *watchSet) index(key *registry.ServiceKey) (int, bool) {
	return sort.Find(len(*s), func(i int) int {
		other := (*s)[i].service
		if c := strings.Compare(key.Name, other.Name); c != 0 {
			return c
		}
		return cmp.Or(strings.Compare(key.Group, other.Group), strings.Compare(key.Namespace, other.Namespace))
	})
}

// find returns the watch of a service, or nil.
func (s *watchSet) find(key registry.ServiceKey) *watch {
	if i, ok := s.index(&key); ok {
		return (*s)[i]
	}
	return nil
}

// add adds the watch of a service that has none.
func (s *watchSet) add(w *watch) {
	i, _ := s.index(w.service)
	*s = slices.Insert(*s, i, w)
}

// remove removes w if the set has it.
func (s *watchSet) remove(w *watch) {
	if i, ok := s.index(w.service); ok && (*s)[i] == w {
		*s = slices.Delete(*s, i, i+1)
	}
}
