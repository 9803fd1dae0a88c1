package grpcapi

import (
	"maps"
	"net/netip"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const (
	// slowDelay is the wait of calls from which the server takes on no further reconnections. It is well below a stall,
	// so that the reconnections cause none.
	slowDelay = reconnect.StallDelay / 4
	// calmTime is how long the server must not have been slow, and the client must have given up no call. It is
	// shorter than [reconnect.QuietTime], so the client returns before the instances of its former connection are due.
	calmTime = 2 * tick
	// reconnectsPerTick limits the connections that a server ends in one tick.
	reconnectsPerTick = 25
	// maxRounds limits the reconnections of a program whose timeouts no slow server explains. The count starts over
	// after roundsMemory without such a timeout.
	maxRounds    = 3
	roundsMemory = 10 * time.Minute
)

// forcedReconnects decides when the server ends the connection of a client that has given up a call, if its SDK
// [naming.NeedsNewConnection]. For example, the Go SDK 2.2.5 registers three services on a new connection, and the
// first call times out. The other two then fail inside the SDK, so the server never sees them. Only the next
// connection makes that SDK start over.
//
// Only [API.Run] uses it.
type forcedReconnects struct {
	slowAt time.Time // when the server or its cluster was last slow
	// rounds gains at most reconnectsPerTick entries in a tick.
	rounds map[programKey]*reconnectRounds
}

// programKey recognizes a client on its next connection. Equal processes on one host count as one program.
type programKey struct {
	peer             netip.Addr
	ip, app, version string
}

func (c *client) programKey(who *identity) programKey {
	return programKey{peer: c.peer.Addr(), ip: who.ip, app: who.app, version: who.version}
}

// reconnectRounds counts how often a program was made to reconnect in a row. A round covers all connections that
// were open at its beginning, so that many processes on one host do not use up each other's rounds.
type reconnectRounds struct {
	count    int
	began    time.Time // the latest round
	gaveUpAt time.Time
}

// Canceled implements grpcconn.Session. On a shared connection, any of the clients may have made the call.
func (c *client) Canceled() {
	for _, each := range c.onConnection() {
		each.noteGivenUp()
	}
}

// noteGivenUp records that the client has given up a call. A connection for configurations is left alone, because
// these SDKs do repeat a listen, and the old Go SDK would not listen on a new connection for up to 5 minutes.
func (c *client) noteGivenUp() {
	if who := c.identity.Load(); who != nil && who.naming && who.afterTimeout == naming.NeedsNewConnection {
		c.gaveUpAt.Store(new(time.Now()))
	}
}

// forceReconnects ends some of the connections that need it, unless the server is still slow.
func (a *API) forceReconnects(clients []*client) {
	f := &a.forced
	now := time.Now()
	maps.DeleteFunc(f.rounds, func(_ programKey, r *reconnectRounds) bool { return now.Sub(r.gaveUpAt) > roundsMemory })
	if a.CallDelay() >= slowDelay {
		f.slowAt = now
	} else if at := a.waits.InterruptedAt(); at.After(f.slowAt) {
		f.slowAt = at
	}
	if now.Sub(f.slowAt) < calmTime {
		return
	}
	left := reconnectsPerTick
	for _, c := range clients {
		gaveUpAt := c.gaveUpAt.Load()
		who := c.identity.Load()
		// A client that follows a redirect needs this connection until it reaches its target.
		if left == 0 || gaveUpAt == nil || who == nil || now.Sub(*gaveUpAt) < calmTime || c.isTryingTarget() {
			continue
		}
		c.gaveUpAt.Store(nil)
		isServerAtFault := gaveUpAt.Sub(f.slowAt) < 2*calmTime // the end of a pause is known only to two ticks
		// A connection that has long worked shows that the client's timeout is long enough.
		hasWorked := !c.hasTimedOut && gaveUpAt.Sub(c.openedAt) > reconnect.MoveTime
		c.hasTimedOut = true
		if isServerAtFault || hasWorked || f.countRound(c, who, now) {
			left--
			c.forceReconnect()
		}
	}
}

// countRound counts a timeout on a server that was not slow, and reports whether the client gets another connection.
// The network may have stalled. But if it happens on each new connection, the client's timeout is too short.
func (f *forcedReconnects) countRound(c *client, who *identity, now time.Time) bool {
	key := c.programKey(who)
	r := f.rounds[key]
	if r == nil {
		r = &reconnectRounds{}
		f.rounds[key] = r
	}
	r.gaveUpAt = now
	if !c.openedAt.Before(r.began) {
		r.count++
		r.began = now
		if r.count == maxRounds+1 {
			c.api.log.Warn("calls of a client time out on each new connection although the server is not slow, so it may lack registrations or subscriptions. "+
				"Raise the client's timeout, or upgrade its SDK", "client_id", c.id, "app", who.app, "sdk", who.version)
		}
	}
	return r.count <= maxRounds
}

// forceReconnect ends the client's connection. Its instances are awaited as after a redirect. A real redirect would
// not do, because the Go SDK ignores one that arrives at the wrong moment.
func (c *client) forceReconnect() {
	c.moving.Store(int64(c.api.core.Now().Lease + c.api.reconnectTime))
	c.evict(phrase.New("reconnect-forced", "a call timed out, and this SDK registers and subscribes again only on a new connection",
		"有请求超时，而该 SDK 只在新连接上才会重新注册和订阅"))
}
