package reconnect

import (
	"net/netip"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// End describes a connection that has ended, possibly through no action of its client.
type End struct {
	Client registry.ClientID
	SDK    registry.SDKKind
	Cause  registry.WaitCause
	// At is when the wait began. Both deadlines count from it. For a lost member, it is normally the time of that
	// member's last report, and not the moment at which the leader detached its connections.
	At time.Time
	// Run identifies the run of the lost member that had the connection. It is zero for a connection to this server.
	Run registry.MemberRun
	// Hangs is true if the lost member may still run, so that its clients notice nothing until their calls time out.
	Hangs bool
	// Limit is the time from At until the removal, if the lost member had already set one. Otherwise it is 0.
	Limit time.Duration
	// Via is the TCP peer of a connection to this server.
	Via netip.Addr
}

// The time that a client needs to find a server.
const (
	// findTimeAfterClose applies if the client noticed at once that its connection ended. It allows for the client's
	// backoff between attempts.
	findTimeAfterClose = 10 * time.Second
	// findTimeAfterHang applies if the client's server hung. The Java SDK first waits 5 s, and then lets four health
	// checks time out.
	findTimeAfterHang = 25 * time.Second
)

// RedoTime returns how long an SDK may take to register again once it can find a server. Package naming has the
// table of SDKs, with the sources of these figures.
func RedoTime(sdk registry.SDKKind) time.Duration {
	switch sdk {
	case registry.SDKMedium:
		return 25 * time.Second
	case registry.SDKSlow:
		return 45 * time.Second
	default:
		return 5 * time.Second
	}
}

// Deadlines returns how long after the end of the connection its instances become unhealthy, and how long after it they
// are removed. Neither time exceeds reconnectTime, the setting recovery.reconnect-time.
//
// For example, if the server of a Java client is known to have stopped, the client gets 10 s to find another server and
// 5 s to register. Its instances become unhealthy after 15 s, and are removed after reconnectTime. If the server is
// only silent, the client gets 25 s instead of 10 s, because it notices nothing until its calls time out.
func (e *End) Deadlines(reconnectTime time.Duration) (unhealthy, removal time.Duration) {
	if e.Limit > 0 {
		reconnectTime = min(reconnectTime, e.Limit)
	}
	after := func(findTime time.Duration) time.Duration { return min(findTime+RedoTime(e.SDK), reconnectTime) }
	switch {
	case e.Cause == registry.WaitAfterFault && e.Limit == 0: // the client either has another connection already, or has stopped
		return after(0), after(0)
	case e.Cause == registry.WaitMirror: // the instances that it has copied keep running without it
		return reconnectTime, reconnectTime
	case e.Cause == registry.WaitStall, e.Hangs:
		return after(findTimeAfterHang), reconnectTime
	default:
		return after(findTimeAfterClose), reconnectTime
	}
}

// isLocal reports whether the connection was to this server, and not to a lost member.
func (e *End) isLocal() bool { return e.Run == registry.MemberRun{} }

// predatesRestart reports whether the connection was to this standalone server before it restarted.
func (e *End) predatesRestart() bool {
	return e.Cause == registry.WaitServerLost && e.isLocal()
}

// reason returns the text that explains a verdict to operators. d is the deadline that has expired.
func (e *End) reason(d time.Duration) phrase.Phrase {
	if e.predatesRestart() {
		return phrase.New("not-reconnected", "not reconnected within %{duration}s", "{duration} 内未重连", d)
	}
	switch e.Cause {
	case registry.WaitServerLost:
		return MemberLost()
	case registry.WaitRedirect:
		return phrase.New("not-back-after-redirect", "the client did not register again after a redirect to another server",
			"客户端被重定向到其他服务端后未重新注册")
	case registry.WaitStall:
		return phrase.New("not-back-after-stall", "the server was overloaded, and the client did not reconnect within %{duration}s",
			"服务端过载，客户端未在 {duration} 内重连", d)
	case registry.WaitProxy, registry.WaitTrustedProxy:
		return phrase.New("not-back-after-proxy",
			"most connections of its proxy or NAT address ended together, and the client did not reconnect within %{duration}s",
			"其代理或 NAT 地址的多数连接同时断开，客户端未在 {duration} 内重连", d)
	case registry.WaitAfterFault:
		return phrase.New("not-back-after-fault", "the client may have been changing servers, and did not reconnect within %{duration}s",
			"客户端当时可能正在切换服务端，但未在 {duration} 内重连", d)
	default:
		return phrase.New("client-not-back", "the client did not reconnect in time", "客户端未按时重连")
	}
}

// MemberLost returns the text that explains why the instances of a lost member's connection have changed.
func MemberLost() phrase.Phrase {
	return phrase.New("member-lost", "the client was connected to a member that no longer answers", "客户端所连的节点已无响应")
}
