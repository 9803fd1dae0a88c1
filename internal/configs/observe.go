package configs

import (
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// Fetch reports that a user at an address has read a version.
type Fetch struct {
	Key       catalog.Key
	Number    int64
	Gray      string
	Published int64 // tells versions with one number apart, which a restore can cause
	// These are the fields of [catalog.Client].
	Address, App, User, AccessKey string
	Peer                          netip.Addr
}

// fetchFilter remembers recent hashes in fixed memory. A hash is forgotten when another one takes its place.
type fetchFilter struct {
	marks atomic.Pointer[fetchMarks] // nil until the first hash
}

type fetchMarks [1 << 16]atomic.Uint32

func (f *fetchFilter) has(hash uint64) bool {
	marks := f.marks.Load()
	return marks != nil && marks[uint16(hash)].Load() == uint32(hash>>32)
}

// add reports whether the hash is new.
func (f *fetchFilter) add(hash uint64) bool {
	if f.marks.Load() == nil {
		f.marks.CompareAndSwap(nil, new(fetchMarks))
	}
	mark := uint32(hash >> 32)
	return !f.has(hash) && f.marks.Load()[uint16(hash)].Swap(mark) != mark
}

func (f *fetchFilter) remove(hash uint64) {
	if f.has(hash) {
		f.marks.Load()[uint16(hash)].Store(0)
	}
}

func (s *Store) noteFetch(c *catalog.Config, v *catalog.Version, client *catalog.Client) {
	if s.opts.Fetched == nil {
		return
	}
	hash := s.fetchHash(client.Address, v.ID)
	isNew := s.fetches.add(hash)
	if client.User != "" {
		// A thief may state the address of the application, so the connection and the key count too.
		caller := maphash.String(s.seed, client.User) + maphash.String(s.seed, client.AccessKey) + maphash.Comparable(s.seed, client.Peer.As16())
		hash += caller + uint64(v.At)
		isNew = s.userFetches.add(hash)
	}
	if !isNew {
		return
	}
	isMissing := s.opts.Fetched(Fetch{
		Key: c.Key, Number: v.Number, Gray: v.GrayName(), Published: v.At,
		Address: strings.Clone(client.Address), App: strings.Clone(client.App), User: client.User, AccessKey: client.AccessKey, Peer: client.Peer,
	})
	if isMissing {
		s.userFetches.remove(hash)
	}
}

func (s *Store) fetchHash(address string, version int64) uint64 {
	return maphash.String(s.seed, address) ^ maphash.Comparable(s.seed, version)
}

// hasFetched reports whether an address has recently read the version with an ID.
func (s *Store) hasFetched(address string, version int64) bool {
	return s.fetches.has(s.fetchHash(address, version))
}

// RefusedRead is a read or listen that a user had no permission for. Most SDKs do not report it, and
// the application runs without its configuration.
type RefusedRead struct {
	User string      `json:"user"`
	Key  catalog.Key `json:"key"`
	// SealedFor is set if the user lacks only the permission for the values that were sealed for this configuration.
	SealedFor catalog.Key `json:"sealedFor,omitzero"`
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
	recent []RefusedRead // least recent first
}

// NoteRefusal records that client.User may not read a configuration, for doctor and the metrics.
// Keys that do not exist are ignored, since frameworks ask for many of them.
func (s *Store) NoteRefusal(key catalog.Key, client *catalog.Client) {
	s.noteRefusal(key, client, catalog.Key{})
}

func (s *Store) noteRefusal(key catalog.Key, client *catalog.Client, sealedFor catalog.Key) {
	c := s.catalog.Get(key)
	if !c.Exists() {
		return
	}
	r := &s.refusals
	r.total.Add(1)
	next := RefusedRead{
		User: strings.Clone(client.User), Key: c.Key, SealedFor: sealedFor, Address: strings.Clone(client.Address), At: s.opts.Now().UnixMilli(), Count: 1,
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.recent, func(o RefusedRead) bool { return o.Key == next.Key && o.User == next.User }); i >= 0 {
		next.Count += r.recent[i].Count
		r.recent = slices.Delete(r.recent, i, i+1)
	} else if len(r.recent) == maxRefusals {
		r.recent = slices.Delete(r.recent, 0, 1)
	}
	r.recent = append(r.recent, next)
}

// Refusals returns the last 100 pairs of user and key that were refused on this member, least
// recent first.
func (s *Store) Refusals() []RefusedRead {
	s.refusals.mu.Lock()
	defer s.refusals.mu.Unlock()
	return slices.Clone(s.refusals.recent)
}
