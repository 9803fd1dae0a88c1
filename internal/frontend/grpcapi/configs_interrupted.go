package grpcapi

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// An SDK that reconnects between a listen and its queries credits the listen to the new connection. That connection
// begins with a query, and notices make the SDK listen again:
//
//   - The Go SDK may send no listen at all. A notice for the queried key causes one; see [call.offerForgotten] for the rest.
//   - The Java SDK listens only to the keys that had changed. It gets a notice for each other key of the namespace, and
//     ignores those that it does not know.

// maxGuessed limits the notices for a client that may only have missed a change, as a whole fleet does during an outage.
const maxGuessed = 16

// interruption is a query that may belong to a listen on a former connection.
type interruption struct {
	key catalog.Key
	at  time.Duration // on the lease clock
}

// noteInterruption is called for each query before the first listen. The Go SDK does not mark its queries reliably.
func (x *call) noteInterruption(key catalog.Key) {
	c := x.client
	isFirst := c.configs.read.Load() == nil
	if x.who.sdk.ForgetsListens && isFirst && c.api.configs.IsRecent(key) || x.who.sdk.ForgetsUnchangedKeys && x.isMarked() {
		c.configs.interrupted.Store(&interruption{cloneKey(key), c.api.core.Now().Lease})
	}
}

// promptFirstListen sends a notice to an interrupted client that has not listened by itself.
func (c *client) promptFirstListen(now command.Instant) {
	query := c.configs.interrupted.Load()
	if query == nil || now.Lease-query.at < lossyRepeat {
		return
	}
	if who := c.identity.Load(); who != nil && who.sdk.ForgetsListens {
		c.configs.interrupted.Store(nil)
		c.askToListen(query.key, nil)
	}
}

// remindOfOtherKeys is called after each listen, and ends an interruption.
func (x *call) remindOfOtherKeys(l *configs.Listener, entries []grpcv2.ConfigListenEntry, changed []catalog.Key) {
	c := x.client
	query := c.configs.interrupted.Swap(nil)
	if !x.who.sdk.ForgetsUnchangedKeys || c.configs.offered.Swap(true) {
		return
	}
	hasContent := slices.ContainsFunc(entries, func(e grpcv2.ConfigListenEntry) bool { return e.MD5 != "" })
	switch {
	case query != nil:
		c.askToListenToAll(x.otherKeys(l, query.key.Namespace))
	case hasContent && slices.ContainsFunc(changed, c.api.configs.IsRecent):
		// The query may have failed before the reconnection. That is a guess, so only recent keys get a notice.
		others := x.otherKeys(l, cloneKey(changed[0]).Namespace)
		recent := slices.DeleteFunc(others, func(key catalog.Key) bool { return !c.api.configs.IsRecent(key) })
		c.askToListenToAll(recent[:min(len(recent), maxGuessed)])
	}
}

// askToListenToAll sends notices one after another, so that they do not fill the queue of requests.
func (c *client) askToListenToAll(keys []catalog.Key) {
	if len(keys) == 0 {
		return
	}
	c.askToListen(keys[0], func(how outcome) {
		if how == accepted {
			c.askToListenToAll(keys[1:])
		}
	})
}
