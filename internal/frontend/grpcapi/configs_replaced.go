package grpcapi

import (
	"sync"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
)

// The Go SDK connects twice in a row when its only server returns from a restart. If it handles the answer to its listen
// just as the second connection replaces the first, it credits that listen to the second. It then sends nothing there,
// and misses all changes for up to five minutes. Source: executeConfigListen in nacos-sdk-go 2.3.5.
//
// A notice would make it listen again, but would disclose a key to a connection that has shown no credentials. So the server
// asks it to reconnect once more. A client that is asked by mistake has no listens to lose.

const (
	// listenAgainTime is how long the Go SDK may need to listen on a new connection. It repeats a failed listen after 5 s.
	listenAgainTime = 6 * time.Second
	// maxBriefListeners bounds [briefListeners]. Further connections are not recorded.
	maxBriefListeners = 10_000
)

// briefListeners is a queue of the connections that have listened, and have ended soon after they were opened.
// It is safe for concurrent use.
type briefListeners struct {
	mu    sync.Mutex
	queue []briefListener // in the order of their ends
}

type briefListener struct {
	program        programKey
	opened, closed time.Time
}

// noteEnd is called before the listens of a client end. who is nil if the client has sent no setup.
func (b *briefListeners) noteEnd(c *client, who *identity) {
	if who == nil || !who.sdk.ForgetsListens || c.configs.listener.Load() == nil || time.Since(c.openedAt) > reconnect.QuietTime {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) < maxBriefListeners {
		b.queue = append(b.queue, briefListener{program: c.programKey(who), opened: c.openedAt, closed: time.Now()})
	}
}

// takeDue removes and returns the connections that ended at least [listenAgainTime] ago. Those of one program are merged.
func (b *briefListeners) takeDue() map[programKey]briefListener {
	b.mu.Lock()
	defer b.mu.Unlock()
	due := map[programKey]briefListener{}
	for len(b.queue) > 0 && time.Since(b.queue[0].closed) >= listenAgainTime {
		next := b.queue[0]
		b.queue = b.queue[1:]
		if other, ok := due[next.program]; ok && other.opened.Before(next.opened) {
			next.opened = other.opened
		}
		due[next.program] = next
	}
	return due
}

// redirectIdleSuccessors redirects the connections that have replaced one of the [briefListeners], and have neither read nor
// listened since. It waits while the server is slow, because their listens may be queued.
func (a *API) redirectIdleSuccessors(clients []*client) {
	if a.CallDelay() >= slowDelay {
		return
	}
	due := a.briefListeners.takeDue()
	if len(due) == 0 {
		return
	}
	for _, c := range clients {
		who := c.identity.Load()
		if who == nil || who.module != configModule || c.configs.reader.Load() != nil || c.moving.Load() != 0 {
			continue
		}
		if former, ok := due[c.programKey(who)]; ok && c.openedAt.After(former.opened) && c.openedAt.Before(former.closed) {
			a.log.Info("a client has reconnected without its listens for configurations, and is asked to reconnect again", "client_id", c.id, "app", who.app)
			c.moving.Store(int64(a.core.Now().Lease + a.reconnectTime))
			c.sendReset(c.resetTarget(who.sdk.NextServer), nil)
		}
	}
}
