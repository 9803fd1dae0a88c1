package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An instance is awaited while only ended connections keep it listed, and the server waits for their client to
// reconnect. Callers get it like a running instance, but its process may be dead. So every other reader must treat its
// state as unknown. For example, an awaited instance must not be the reason why an operator may drain the only other
// instance of a service.
//
// [record.wait] alone decides whether an instance is awaited. Readers get its result through [Store.Awaited],
// [Event.Wait], [InstanceStatus.Wait] and [Ownership.Wait].
//
// Invariant: no command's effect depends on a wait, and no snapshot contains one.

// Wait describes the wait for the client of an ended connection. It is immutable.
type Wait struct {
	Cause WaitCause
	// Since is when the connection ended, in wall-clock milliseconds.
	Since int64
	// Limit is the time from Since until the instances are removed. 0 stands for the setting recovery.reconnect-time.
	Limit time.Duration
}

// Age returns the time since the connection ended.
func (w *Wait) Age(now command.Instant) time.Duration {
	return time.Duration(max(now.Wall-w.Since, 0)) * time.Millisecond
}

// OutlastsHealth reports whether an awaited instance may still be running after it has become unhealthy. That holds
// unless only a proxy explains the wait: a server's fault can make a client late, but a client that is late after the
// end of its proxy counts as crashed. It returns false if w is nil.
func (w *Wait) OutlastsHealth() bool { return w != nil && !w.Cause.IsProxy() }

// WaitCause is the reason to assume that a connection has ended although its client still runs. It is empty if the
// reason is not known.
type WaitCause string

// The causes, which [WaitCause.Phrase] describes. Their values appear in the log and in the operator API.
const (
	WaitServerLost   WaitCause = "server-lost"
	WaitRedirect     WaitCause = "redirect"
	WaitStall        WaitCause = "stall"
	WaitAfterFault   WaitCause = "after-fault"
	WaitMirror       WaitCause = "mirror"
	WaitTrustedProxy WaitCause = "trusted-proxy"
	WaitProxy        WaitCause = "proxy"
)

// IsGuess reports whether the only evidence for the wait is that most connections from one untrusted address ended
// together. That suggests the end of a proxy, but a crash behind NAT looks the same.
func (c WaitCause) IsGuess() bool { return c == WaitProxy }

// IsProxy reports whether only a proxy, trusted or not, explains the wait.
func (c WaitCause) IsProxy() bool { return c == WaitProxy || c == WaitTrustedProxy }

// Phrase describes the cause for operators.
func (c WaitCause) Phrase() phrase.Phrase {
	switch c {
	case WaitServerLost:
		return phrase.New("awaited-server-lost", "its Rollcall server stopped or became unreachable", "所连的 Rollcall 服务端已停止或失联")
	case WaitRedirect:
		return phrase.New("awaited-redirect", "its client was redirected to another server", "客户端被重定向到其他服务端")
	case WaitStall:
		return phrase.New("awaited-stall", "its connection ended while the server was overloaded", "连接在服务端过载期间断开")
	case WaitAfterFault:
		return phrase.New("awaited-after-fault", "its client may have been changing servers", "客户端可能正在切换服务端")
	case WaitMirror:
		return phrase.New("awaited-mirror", "the mirror that copies it has disconnected", "复制它的 rollcall mirror 已断开")
	case WaitTrustedProxy, WaitProxy:
		return phrase.New("awaited-proxy", "most connections of its proxy or NAT address ended together", "其代理或 NAT 地址的多数连接同时断开")
	default:
		return phrase.New("awaited-unknown", "its connection has ended", "连接已断开")
	}
}

// WaitSink is a [Sink] that also receives the events of the kind [WaitChanged].
type WaitSink interface {
	// EmitWait has the same contract as [Sink.Emit].
	EmitWait(e *Event)
}

// wait returns the latest wait among the owners of an instance, or nil if the instance is not awaited. It is not
// awaited if no owner has a wait, or if an owner without a wait reports it as healthy.
func (r *record) wait() (latest *Wait) {
	isConfirmed := r.anyOwner(func(h *ownership) bool {
		w := h.client.currentWait()
		if w != nil && (latest == nil || w.Since > latest.Since) {
			latest = w
		}
		return w == nil && h.healthy
	})
	if isConfirmed {
		return nil
	}
	return latest
}

// currentWait returns the wait for the client of c. It returns nil if there is none, or if c is nil.
func (c *client) currentWait() *Wait {
	if c == nil {
		return nil
	}
	return c.wait.Load()
}

// Awaited returns the awaited instances of a service, by [InstanceKey.Identity].
func (s *Store) Awaited(key ServiceKey) (waits map[InstanceKey]*Wait) {
	sh := s.shard(key)
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	svc := sh.services[key]
	if svc == nil {
		return nil
	}
	for _, r := range svc.records {
		w := r.wait()
		if w == nil {
			continue
		}
		if waits == nil {
			waits = map[InstanceKey]*Wait{}
		}
		waits[r.key()] = w
	}
	return waits
}

// WaitOf returns the wait for the client of a connection, or nil.
func (s *Store) WaitOf(id ClientID) *Wait { return s.clients.get(id).currentWait() }

// BeginWait records that the client of a connection is awaited. If the connection has a wait already, that wait stays,
// and only takes the limit of w if it has none.
func (s *Store) BeginWait(id ClientID, w Wait, at command.Instant) {
	c := s.clients.get(id)
	if c == nil {
		return
	}
	switch begun := c.wait.Load(); {
	case begun == nil:
		c.wait.Store(&w)
		s.emitWaits(c, at)
	case begun.Limit == 0:
		c.wait.Store(&Wait{Cause: begun.Cause, Since: begun.Since, Limit: w.Limit})
	}
}

// CancelWait records that a connection has not ended after all.
func (s *Store) CancelWait(id ClientID, at command.Instant) {
	if c := s.clients.get(id); c != nil && c.wait.Swap(nil) != nil {
		s.emitWaits(c, at)
	}
}

// emitWaits emits a [WaitChanged] for each instance of a connection.
func (s *Store) emitWaits(c *client, at command.Instant) {
	sink, ok := s.sink.(WaitSink)
	if !ok {
		return
	}
	c.mu.Lock()
	records := c.allRecords()
	c.mu.Unlock()
	for batch := range slices.Chunk(records, closeBatch) {
		s.eachRecord(batch, func(sh *shard, r *record) {
			sh.event = Event{Kind: WaitChanged, At: at, Service: r.svc.key, Instance: r.inst, Wait: r.wait()}
			sink.EmitWait(&sh.event)
		})
	}
}
