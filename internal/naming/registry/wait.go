package registry

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// An instance is awaited while only ended connections keep it listed. Callers' lists show it like a running instance.
// Every other reader must treat it as unknown. [record.wait] is the one source of that knowledge: see [Store.Awaited],
// [Event.Wait], [InstanceStatus.Wait] and [Ownership.Wait].
//
// No command's effect depends on a wait, and no snapshot contains one.

// Wait describes the wait for the client of an ended connection. It is immutable.
type Wait struct {
	Cause WaitCause
	// Since is when the connection ended, in wall-clock milliseconds.
	Since int64
	// Limit is the time from then until the removal; 0 stands for the setting recovery.reconnect-time.
	Limit time.Duration
}

// Age returns the time since the connection ended.
func (w *Wait) Age(now command.Instant) time.Duration {
	return time.Duration(max(now.Wall-w.Since, 0)) * time.Millisecond
}

// OutlastsHealth reports whether an instance is still unknown once it has become unhealthy. A server may be to blame for a late
// client. Behind a proxy, the client has then crashed. w may be nil.
func (w *Wait) OutlastsHealth() bool { return w != nil && !w.Cause.IsProxy() }

// WaitCause says what, other than its client, may have ended a connection. It is empty if that is not known.
type WaitCause string

// The causes. Their values appear in the log and in the operator API.
const (
	WaitServerLost   WaitCause = "server-lost"
	WaitRedirect     WaitCause = "redirect"
	WaitStall        WaitCause = "stall"
	WaitAfterFault   WaitCause = "after-fault"
	WaitMirror       WaitCause = "mirror"
	WaitTrustedProxy WaitCause = "trusted-proxy"
	WaitProxy        WaitCause = "proxy"
)

// IsGuess reports whether neither a server nor a trusted proxy explains the wait. A crash behind NAT looks the same.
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
		return phrase.New("awaited-after-fault", "its connection ended soon after a fault of a server", "连接在服务端故障后不久断开")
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

// wait returns the latest wait among the owners of an instance. It returns nil if there is none, or if an owner that is
// not awaited reports the instance as healthy.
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

// currentWait returns nil if c is nil or is not awaited.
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

// BeginWait records that the client of a connection is awaited. A wait that has begun only gets its missing limit.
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
