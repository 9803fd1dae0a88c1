package reconnect

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// End describes the circumstances in which a connection has ended. The zero value is an end by its client.
type End struct {
	// SDK is the short name of the client's library, such as "java"; empty if it is not known.
	SDK string
	// ServerStopped and ServerUnreachable say that the connection has ended with its server, or may have.
	ServerStopped, ServerUnreachable bool
	// Redirected is true if the client has just been asked to go to another server.
	Redirected bool
	// Mirror is true for `rollcall mirror`. The originals of its copies go on running while it restarts.
	Mirror bool
	// Stalled is true if the server has lately kept calls waiting for so long that clients give up their connections.
	Stalled bool
	// ProxyEnded is the verdict of [ProxyEnded].
	ProxyEnded bool
	// ProxyTrusted is true if the settings trust the TCP peer as a proxy.
	ProxyTrusted bool
	// Unsettled is true if the client may have another connection already. SDKs that have just lost a server often open
	// two connections, and close the first.
	Unsettled bool
}

// Cause returns the best explanation for the end of a connection that is detached. It needs no verdict on the proxy.
func (e End) Cause() registry.WaitCause {
	switch {
	case e.ServerStopped, e.ServerUnreachable:
		return registry.WaitServerLost
	case e.Mirror:
		return registry.WaitMirror
	case e.Redirected:
		return registry.WaitRedirect
	case e.Stalled:
		return registry.WaitStall
	case e.Unsettled:
		return registry.WaitAfterFault
	case e.ProxyTrusted:
		return registry.WaitTrustedProxy
	default:
		return registry.WaitProxy
	}
}

// Wait is how long the instances of an ended connection stay. The zero value closes the connection at once.
type Wait struct {
	// Unhealthy and Close are the times after which the instances become unhealthy and are removed. Unhealthy is at most Close.
	Unhealthy, Close time.Duration
	// Reason explains the removal.
	Reason phrase.Phrase
}

const (
	// StoppedAfter is how long instances stay healthy if their client notices at once that it must reconnect. It equals
	// the time for an HTTP client without heartbeats.
	StoppedAfter = 15 * time.Second
	// UnreachableAfter is the same for a server that is cut off or hangs. Its clients leave only when it asks them
	// to, or when their calls time out.
	UnreachableAfter = 30 * time.Second
	// proxyTime is how long a client may need to get a connection through a proxy that restarts.
	proxyTime = 10 * time.Second
	// stallTime is the same after a stall. The Java SDK first repeats its health check.
	stallTime = 15 * time.Second
	// LongestRedoCheck is how long any connected SDK may take to register again. The Python SDK checks every 30 s.
	LongestRedoCheck = 35 * time.Second
	// slowRedo is the [RedoTime] of the Python SDK, and of SDKs that are not known.
	slowRedo = 45 * time.Second
)

// RedoTime returns how long an SDK may take to register again once its server is reachable.
func RedoTime(sdk string) time.Duration {
	switch sdk {
	case "java", "go", "rollcall-go": // Java checks every 3 s what it must register again
		return 5 * time.Second
	case "rust": // it reconnects only with its next health check
		return 15 * time.Second
	default:
		return slowRedo
	}
}

// Decide returns the wait for a connection. No wait exceeds reconnectTime, the setting recovery.reconnect-time.
func Decide(e End, reconnectTime time.Duration) Wait {
	redo := RedoTime(e.SDK)
	within := func(d time.Duration) time.Duration { return min(d, reconnectTime) }
	healthy := func(d time.Duration, reason phrase.Phrase) Wait { return Wait{Unhealthy: d, Close: d, Reason: reason} }
	lost := phrase.New("member-lost", "the client was connected to a member that no longer answers", "客户端所连的节点已无响应")
	switch {
	case e.ServerStopped:
		return Wait{Unhealthy: within(StoppedAfter), Close: reconnectTime, Reason: lost}
	case e.ServerUnreachable:
		return Wait{Unhealthy: within(UnreachableAfter), Close: reconnectTime, Reason: lost}
	case e.Mirror:
		return healthy(reconnectTime, phrase.New("client-not-back", "the client did not reconnect in time", "客户端未按时重连"))
	case e.Redirected:
		reason := phrase.New("not-back-after-redirect", "the client did not register again after a redirect to another server",
			"客户端被重定向到其他服务端后未重新注册")
		return Wait{Unhealthy: within(max(StoppedAfter, proxyTime+redo)), Close: reconnectTime, Reason: reason}
	case e.Stalled:
		d := within(stallTime + redo)
		return healthy(d, phrase.New("not-back-after-stall", "the server was overloaded, and the client did not reconnect within %{duration}s",
			"服务端过载，客户端未在 {duration} 内重连", d))
	case e.ProxyEnded:
		d := within(proxyTime + redo)
		return healthy(d,
			phrase.New("not-back-after-proxy", "most connections of its proxy or NAT address ended together, and the client did not reconnect within %{duration}s",
				"其代理或 NAT 地址的多数连接同时断开，客户端未在 {duration} 内重连", d))
	case e.Unsettled:
		d := within(redo)
		return healthy(d,
			phrase.New("not-back-after-fault", "the connection ended soon after a fault of a server, and the client did not reconnect within %{duration}s",
				"连接在服务端故障后不久断开，客户端未在 {duration} 内重连", d))
	}
	return Wait{}
}
