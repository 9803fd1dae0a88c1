// Package admission limits the connections of a server, in total and for each client
// address.
package admission

import (
	"fmt"
	"net/netip"
	"sync"
)

// Limiter counts connections. It is safe for concurrent use and does not block.
type Limiter struct {
	mu             sync.Mutex
	max, maxFrom   int // 0 is no limit
	total          int
	from           map[netip.Addr]int // connections by address; an entry is deleted at 0
	refusedInAll   uint64
	refusedAddress uint64
	refusing       int // refused clients that are being sent the reason; see maxRefusing
}

// New returns a limiter that admits up to inAll connections in total and up to ofAddress from one
// address. 0 means no limit.
func New(inAll, ofAddress int) *Limiter {
	return &Limiter{max: inAll, maxFrom: ofAddress, from: map[netip.Addr]int{}}
}

// Limit changes the limits. Connections that were admitted stay.
func (g *Limiter) Limit(inAll, ofAddress int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.max = inAll
	g.maxFrom = ofAddress
}

// LimitError is the limit that a connection exceeds. Its text is for the client.
type LimitError struct {
	OfAddress bool // the limit is that of one address, otherwise that of all
	Limit     int
}

func (r *LimitError) Error() string {
	if r.OfAddress {
		return fmt.Sprintf("too many connections from this address: at most %d", r.Limit)
	}
	return fmt.Sprintf("too many connections: the server serves at most %d", r.Limit)
}

// Enter admits a connection whose address is not known yet, or returns why it is refused.
// [Limiter.Leave] must follow for each one that was admitted.
func (g *Limiter) Enter() *LimitError {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.max > 0 && g.total >= g.max {
		g.refusedInAll++
		return &LimitError{Limit: g.max}
	}
	g.total++
	return nil
}

// Leave ends a connection that [Limiter.Enter] admitted.
func (g *Limiter) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.total--
}

// EnterFrom admits a connection from an address, or returns why it is refused.
// [Limiter.LeaveFrom] must follow for each one that was admitted. Connections without an IP
// address, such as those in memory, are not limited.
func (g *Limiter) EnterFrom(ip netip.Addr) *LimitError {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.maxFrom > 0 && ip.IsValid() && g.from[ip] >= g.maxFrom {
		g.refusedAddress++
		return &LimitError{OfAddress: true, Limit: g.maxFrom}
	}
	g.from[ip]++
	return nil
}

// LeaveFrom ends a connection that [Limiter.EnterFrom] admitted.
func (g *Limiter) LeaveFrom(ip netip.Addr) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.from[ip]--
	if g.from[ip] == 0 {
		delete(g.from, ip)
	}
}

// Admit does both [Limiter.Enter] and [Limiter.EnterFrom]. [Limiter.Release] must follow for each
// connection that was admitted.
func (g *Limiter) Admit(ip netip.Addr) *LimitError {
	if r := g.Enter(); r != nil {
		return r
	}
	if r := g.EnterFrom(ip); r != nil {
		g.Leave()
		return r
	}
	return nil
}

// Release ends a connection that [Limiter.Admit] admitted.
func (g *Limiter) Release(ip netip.Addr) {
	g.LeaveFrom(ip)
	g.Leave()
}

// maxRefusing bounds the refused connections that stay open until their client has read the
// reason. Further ones are closed without a reason.
const maxRefusing = 64

// StartRefusing reports whether a refused client may be sent the reason. If so,
// [Limiter.StopRefusing] must follow.
func (g *Limiter) StartRefusing() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refusing >= maxRefusing {
		return false
	}
	g.refusing++
	return true
}

// StopRefusing must be called after a refused client was sent the reason.
func (g *Limiter) StopRefusing() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refusing--
}

// Refusing returns how many refused clients are being sent the reason.
func (g *Limiter) Refusing() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refusing
}

// Connections returns the number of admitted connections.
func (g *Limiter) Connections() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.total
}

// Refused returns how many connections were refused by the limit of all connections
// and by that of one address.
func (g *Limiter) Refused() (inAll, ofAddress uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refusedInAll, g.refusedAddress
}
