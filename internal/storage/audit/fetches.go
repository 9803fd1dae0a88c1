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
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// Fetches are recorded in bursts of up to fetchBurst, and then one for each fetchInterval, so that they do not
	// push the instances out of the history. The first fetch of a user is always recorded.
	fetchBurst    = 10_000
	fetchInterval = 20 * time.Millisecond
	// maxFirstFetches limits a [hashCounts]. A forgotten fetch is recorded again.
	maxFirstFetches = 100_000
	// personalAddresses is the number of addresses that a person may have. A user's fetches of a configuration from further
	// ones go to a part of their own, so that pods with ever new addresses displace only each other.
	personalAddresses = 3
)

// fetches decides which fetches are recorded.
type fetches struct {
	seed       maphash.Seed
	unrecorded atomic.Int64

	mu        sync.Mutex
	versions  hashCounts // by user and version
	origins   hashCounts // by user, configuration, address and access key
	addresses hashCounts // the number of origins, by user and configuration
	// Each kind has its own rate, so that the fetches after a publish cannot hide a new address.
	fromNew, fromKnown fetchRate
}

// UnrecordedFetches returns how many fetches were left out because there were too many.
func (r *Recorder) UnrecordedFetches() int64 { return r.fetches.unrecorded.Load() }

// ConfigFetched records that a user at an address has read a version. isMissing is true if the trail needs this fetch,
// but the rate has not allowed its record.
func (r *Recorder) ConfigFetched(f configs.Fetch) (isMissing bool) {
	now := r.clock.Now()
	if trail := r.trail.Load(); trail != nil && f.User == "" {
		trail.anonymousFetch.Store(now.Wall)
	}
	where, isAdmitted := r.fetches.place(f, now.Lease)
	if !isAdmitted {
		r.omitFetch(where)
		return where != historyOnly
	}
	// The address that a client states links the fetch to its instances. The client may state anything.
	stated, _ := netip.ParseAddr(f.Address)
	peer := f.Peer.Unmap().WithZone("")
	from := cmp.Or(stated.Unmap().WithZone(""), peer)
	version := configVersion(f.Key, f.Number, f.Gray)
	detail := describe(version)
	if f.User != "" && peer.IsValid() && peer != from {
		detail += history.OverConnection + peer.String()
	}
	cause := command.Cause{Kind: command.CauseRequest, Op: "read", From: from, Actor: f.User, AccessKey: f.AccessKey, Detail: fmt.Sprintf("%.128s", f.App)}
	r.add(where, history.Note{Kind: history.ConfigFetched, At: now.Wall, Cause: cause, Detail: detail, Config: version})
	return false
}

func (r *Recorder) omitFetch(where part) {
	r.fetches.unrecorded.Add(1)
	if where != historyOnly {
		why := phrase.New("fetches-omitted", "too many fetches from new addresses", "来自新地址的配置获取过多")
		r.noteOmission(where, why)
	}
}

// place returns where a fetch belongs, and whether the rate allows its record.
func (s *fetches) place(f configs.Fetch, now time.Duration) (where part, isAdmitted bool) {
	version := maphash.Comparable(s.seed, configs.Fetch{User: f.User, Key: f.Key, Number: f.Number, Published: f.Published})
	origin := maphash.Comparable(s.seed, configs.Fetch{User: f.User, Key: f.Key, Address: f.Address, Peer: f.Peer, AccessKey: f.AccessKey})
	config := maphash.Comparable(s.seed, configs.Fetch{User: f.User, Key: f.Key})
	s.mu.Lock()
	defer s.mu.Unlock()
	isNewVersion := s.versions[version] == 0
	isNewOrigin := s.origins[origin] == 0
	switch {
	case f.User == "", !isNewVersion && !isNewOrigin:
		return historyOnly, s.fromKnown.admit(now)
	case isNewVersion, s.addresses[config] < personalAddresses:
		where = clients
	case s.fromNew.admit(now):
		where = addresses
	default:
		return addresses, false
	}
	s.versions.add(version)
	if isNewOrigin {
		s.origins.add(origin)
		s.addresses.add(config)
	}
	return where, true
}

// hashCounts counts hashes, and forgets all of them when it is full.
type hashCounts map[uint64]int

func (c *hashCounts) add(hash uint64) {
	if *c == nil || len(*c) == maxFirstFetches {
		*c = hashCounts{}
	}
	(*c)[hash]++
}

// fetchRate limits fetches to fetchBurst and fetchInterval.
type fetchRate struct {
	refilled time.Duration // on the lease clock; when the whole burst is available again
}

func (r *fetchRate) admit(now time.Duration) bool {
	refilled := max(r.refilled, now) + fetchInterval
	if refilled-now > fetchBurst*fetchInterval {
		return false
	}
	r.refilled = refilled
	return true
}
