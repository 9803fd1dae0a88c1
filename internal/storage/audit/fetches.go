package audit

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// Fetches are recorded in bursts of up to fetchBurst, and then one for each fetchInterval, so that they do not
	// push the instances out of the history. The first fetch of a user is always recorded.
	fetchBurst    = 10_000
	fetchInterval = 20 * time.Millisecond
	// maxFirstFetches limits the remembered pairs of user and version. A forgotten pair is recorded again.
	maxFirstFetches = 100_000
)

// fetches decides which fetches are recorded.
type fetches struct {
	seed       maphash.Seed
	unrecorded atomic.Int64

	mu       sync.Mutex
	refilled time.Duration       // on the lease clock; when the whole burst is available again
	seen     map[uint64]struct{} // hashes of user and version
}

// UnrecordedFetches returns how many fetches were left out because there were too many.
func (r *Recorder) UnrecordedFetches() int64 { return r.fetches.unrecorded.Load() }

// ConfigFetched records that a user at an address has read a version.
func (r *Recorder) ConfigFetched(f configs.Fetch) {
	now := r.clock.Now()
	where := historyOnly
	if r.fetches.isFirstOfUser(f) {
		where = clients
	} else if !r.fetches.admit(now.Lease) {
		r.fetches.unrecorded.Add(1)
		return
	}
	// The address that a client states links the fetch to its instances. The client may state anything.
	stated, _ := netip.ParseAddr(f.Address)
	from := cmp.Or(stated, f.Peer).Unmap().WithZone("")
	version := configVersion(f.Key, f.Number, f.Gray)
	detail := describe(version)
	if where == clients && f.Peer.IsValid() && f.Peer != from {
		detail += history.OverConnection + f.Peer.String()
	}
	cause := command.Cause{Kind: command.CauseRequest, Op: "read", From: from, Actor: f.User, Detail: fmt.Sprintf("%.128s", f.App)}
	r.add(where, history.Note{Kind: history.ConfigFetched, At: now.Wall, Cause: cause, Detail: detail, Config: version})
}

func (s *fetches) isFirstOfUser(f configs.Fetch) bool {
	if f.User == "" {
		return false
	}
	key := maphash.Comparable(s.seed, configs.Fetch{User: f.User, Key: f.Key, Number: f.Number, Published: f.Published})
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.seen[key]; ok {
		return false
	}
	if s.seen == nil || len(s.seen) == maxFirstFetches {
		s.seen = map[uint64]struct{}{}
	}
	s.seen[key] = struct{}{}
	return true
}

func (s *fetches) admit(now time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	refilled := max(s.refilled, now) + fetchInterval
	if refilled-now > fetchBurst*fetchInterval {
		return false
	}
	s.refilled = refilled
	return true
}
