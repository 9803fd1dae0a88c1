package configs

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Fetch reports that an address has read a version.
type Fetch struct {
	Key     catalog.Key
	Number  int64
	Gray    string
	Address string
	App     string
}

// fetchFilter remembers recent pairs of address and version in fixed memory. A pair is forgotten
// when another one takes its place.
type fetchFilter [1 << 16]atomic.Uint32

func (s *Store) noteFetch(c *catalog.Config, v *catalog.Version, client *catalog.Client) {
	if s.opts.Fetched == nil {
		return
	}
	if seen, mark := s.fetchSlot(client.Address, v.ID); seen.Load() != mark && seen.Swap(mark) != mark {
		s.opts.Fetched(Fetch{Key: c.Key, Number: v.Number, Gray: v.GrayName(), Address: strings.Clone(client.Address), App: strings.Clone(client.App)})
	}
}

// fetchSlot returns the place of a pair in the filter, and the value that it has there.
func (s *Store) fetchSlot(address string, version int64) (slot *atomic.Uint32, mark uint32) {
	h := maphash.String(s.seed, address) ^ maphash.Comparable(s.seed, version)
	return &s.fetches[h%uint64(len(s.fetches))], uint32(h >> 32)
}

// hasFetched reports whether an address has recently read the version with an ID.
func (s *Store) hasFetched(address string, version int64) bool {
	slot, mark := s.fetchSlot(address, version)
	return slot.Load() == mark
}

// Refusal is a read or listen that a user had no permission for. Most SDKs do not report it, and
// the application runs without its configuration.
type Refusal struct {
	User string      `json:"user"`
	Key  catalog.Key `json:"key"`
	// Address and At (in milliseconds) describe the last attempt.
	Address string `json:"address"`
	At      int64  `json:"at"`
	Count   int64  `json:"count"`
}

// maxRefusals is the number of refusals that are remembered.
const maxRefusals = 100

type refusals struct {
	total  atomic.Int64
	mu     sync.Mutex
	recent []Refusal // least recent first
}

// NoteRefusal records that client.User may not read a configuration, for doctor and the metrics.
// Keys that do not exist are ignored, since frameworks ask for many of them.
func (s *Store) NoteRefusal(key catalog.Key, client *catalog.Client) {
	c := s.catalog.Get(key)
	if !c.Exists() {
		return
	}
	r := &s.refusals
	r.total.Add(1)
	next := Refusal{User: strings.Clone(client.User), Key: c.Key, Address: strings.Clone(client.Address), At: s.opts.Now().UnixMilli(), Count: 1}
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.recent, func(o Refusal) bool { return o.Key == next.Key && o.User == next.User }); i >= 0 {
		next.Count += r.recent[i].Count
		r.recent = slices.Delete(r.recent, i, i+1)
	} else if len(r.recent) == maxRefusals {
		r.recent = slices.Delete(r.recent, 0, 1)
	}
	r.recent = append(r.recent, next)
}

// Refusals returns the last 100 pairs of user and key that were refused on this member, least
// recent first.
func (s *Store) Refusals() []Refusal {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	return slices.Clone(s.refusals.recent)
}
