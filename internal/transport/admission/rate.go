package admission

import (
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Rate limits the requests per second of each client address. A burst may use the limit of one
// second. It is safe for concurrent use and does not block.
type Rate struct {
	perSecond atomic.Int64 // 0 is no limit
	refused   atomic.Uint64

	mu sync.Mutex
	// spent has, for each address, the time until which its past requests use up the limit.
	// All times count from since. An entry in the past has the same effect as none.
	spent map[netip.Addr]time.Duration
	since time.Time
	// nextSweep is when forget may search spent for entries in the past again.
	nextSweep time.Duration
}

// maxAddresses bounds the memory of a [Rate]. Beyond it, new addresses share one limit.
const maxAddresses = 1 << 16

// NewRate returns a limit of requests a second for each address; 0 means no limit.
func NewRate(perSecond int) *Rate {
	r := &Rate{spent: map[netip.Addr]time.Duration{}, since: time.Now()}
	r.Limit(perSecond)
	return r
}

// Limit changes the limit.
func (r *Rate) Limit(perSecond int) { r.perSecond.Store(int64(perSecond)) }

// Refused returns how many requests were refused.
func (r *Rate) Refused() uint64 { return r.refused.Load() }

// Refusal is like [Rate.Admit], but returns the error text for the client, or "" if it is admitted.
func (r *Rate) Refusal(addr netip.Addr) string {
	if r.Admit(addr) {
		return ""
	}
	return "too many requests from this address: at most " + strconv.FormatInt(r.perSecond.Load(), 10) + " a second (limits.requests-per-client)"
}

// Admit reports whether an address may make a request now. An IPv6 host usually has a whole
// /64, so that counts as one address.
func (r *Rate) Admit(addr netip.Addr) bool {
	limit := r.perSecond.Load()
	if limit <= 0 {
		return true
	}
	addr = addr.Unmap().WithZone("")
	if addr.Is6() {
		if prefix, err := addr.Prefix(64); err == nil {
			addr = prefix.Addr()
		}
	}
	if r.admit(addr, time.Since(r.since), time.Second/time.Duration(limit)) {
		return true
	}
	r.refused.Add(1)
	return false
}

// admit counts a request that uses cost of the second before now.
func (r *Rate) admit(addr netip.Addr, now, cost time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	spent, known := r.spent[addr]
	if !known && len(r.spent) >= maxAddresses && !r.forget(now) {
		addr = netip.Addr{}
		spent = r.spent[addr]
	}
	spent = max(spent, now) + cost
	if spent > now+time.Second {
		return false
	}
	r.spent[addr] = spent
	return true
}

// forget deletes the entries in the past, at most once a second, and reports whether there were
// any. The caller holds mu.
func (r *Rate) forget(now time.Duration) bool {
	if now < r.nextSweep {
		return false
	}
	r.nextSweep = now + time.Second
	before := len(r.spent)
	for addr, spent := range r.spent {
		if spent <= now {
			delete(r.spent, addr)
		}
	}
	return len(r.spent) < before
}
