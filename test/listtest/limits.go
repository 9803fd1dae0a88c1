package listtest

import "time"

// Guarantee is the name of a guarantee in the manual.
type Guarantee string

// The guarantees for lists.
const (
	RunningAreListed Guarantee = "Running providers are listed"
	LaterRequestWins Guarantee = "The later request wins"
	ListenersFollow  Guarantee = "Listeners follow their member"
	StoppedLeave     Guarantee = "Stopped providers leave"
	MoveMakesNoGap   Guarantee = "A move makes no gap"
)

// Guarantees returns all guarantees in the order of the manual.
func Guarantees() []Guarantee {
	return []Guarantee{RunningAreListed, LaterRequestWins, ListenersFollow, StoppedLeave, MoveMakesNoGap}
}

// The figures of the manual, for the default settings.
const (
	// FollowTime is the time for a current member to list an entry, and for a listener to get its member's list.
	FollowTime = 5 * time.Second
	// TimeError is how far apart two members must hear requests to know their order. A member learns the time from a
	// round trip, so it errs by up to half of one.
	TimeError = 500 * time.Millisecond
	// RecoveryTime is how long a member or a gRPC listener may be wrong after the faults.
	RecoveryTime = 10 * time.Second

	closeTime     = 300 * time.Millisecond // until the entries of a closed connection leave
	silenceTime   = 25 * time.Second       // until a member ends a silent connection
	reconnectTime = 45 * time.Second       // recovery.reconnect-time
	quietTime     = 10 * time.Second       // without a return, before a deadline falls due
	giveUpTime    = 5 * time.Second        // until a leader gives up on a silent member

	expiryTime     = 30 * time.Second // of an HTTP instance
	lateExpiryTime = 55 * time.Second // while requests to a member time out
	hungExpiryTime = 95 * time.Second // while a member hangs
	holdTime       = 30 * time.Second // what the protection against mass expiry adds
)

// SDK names a row in the manual's table of deadlines for gRPC clients.
type SDK string

// The rows of that table.
const (
	JavaOrGo SDK = "Java, Go"
	Rust     SDK = "Rust"
	OtherSDK SDK = "Python, others"
)

// healthDeadlines returns how long a dead provider stays healthy after its server's stop or a redirect, and after its server hung.
func (s SDK) healthDeadlines() (afterStop, afterHang time.Duration) {
	switch s {
	case JavaOrGo:
		return 15 * time.Second, 30 * time.Second
	case Rust:
		return 35 * time.Second, reconnectTime
	default:
		return reconnectTime, reconnectTime
	}
}

// The limits that follow from those figures.
const (
	// DepartureLimit is how long a dead gRPC provider may stay after the faults. The members recover, they wait for the
	// provider, and the removal reaches all lists.
	DepartureLimit = RecoveryTime + reconnectTime + RecoveryTime
	// expiryLimit is the same for an HTTP provider.
	expiryLimit = RecoveryTime + expiryTime + holdTime + RecoveryTime
	// deadLimit is the time with a quorum and without a backlog for which a dead gRPC provider may stay during faults. Its member notices the
	// silence, and waits if it has asked the client to move. The rest is for reports and commits.
	deadLimit = silenceTime + reconnectTime + RecoveryTime
	// moveLimit is how long the entries of a client must stay after it has lost its member. The member's silence begins
	// with its last message, which can be before the client was last seen connected.
	moveLimit = reconnectTime - giveUpTime
	// unreachableLimit replaces moveLimit if the member runs, because it cannot tell a dead client from one that does
	// not reach it. The client's last health check can be 5 s old, and the rest is a margin.
	unreachableLimit = silenceTime - 10*time.Second
	// leaseLimit is a time in which no HTTP instance expires.
	leaseLimit = expiryTime - RecoveryTime
	// drainLimit is a time for which a drain outlasts its instance, with a margin to the 60 s of the registry.
	drainLimit = 50 * time.Second
)
