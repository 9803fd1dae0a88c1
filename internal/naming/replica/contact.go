package replica

import "time"

const (
	// registerAgainTime is how long a client needs to get its registrations into the log. Java SDKs close the old
	// connection when they have a new one, but take up to 3 s more to register again.
	registerAgainTime = 5 * time.Second
	// proposeTime is how long a member that has found a leader needs to probe its clients and propose their changes.
	// It allows for a first proposal that is lost, and times out after 3 s.
	proposeTime = 5 * retryInterval
	// rejoinTime is how long a member that has found a leader again waits for other members that have not. They may
	// have the new registrations of its former clients as provisional changes.
	rejoinTime = 20 * time.Second
)

// contact records the latest faults that may have kept registrations from this member's log.
type contact struct {
	pausedAt     time.Time // when a connection ended during a pause of this member
	leaderlessAt time.Time // when this member last had no leader
	// completeAt is since when all members have had a leader; zero if one has none.
	completeAt time.Time
}

// note records the present state of the cluster.
func (c *contact) note(hasLeader, isComplete bool) {
	if !hasLeader {
		c.leaderlessAt = time.Now()
	}
	switch {
	case !isComplete:
		c.completeAt = time.Time{}
	case c.completeAt.IsZero():
		c.completeAt = time.Now()
	}
}

// isCompleteFor reports whether all members have had a leader for at least d.
func (c *contact) isCompleteFor(d time.Duration) bool {
	return !c.completeAt.IsZero() && time.Since(c.completeAt) >= d
}

// hasSettled reports whether the registrations that clients have made during the latest fault have had time to
// reach the log.
func (c *contact) hasSettled() bool {
	allAreBack := c.isCompleteFor(registerAgainTime)
	return time.Since(c.pausedAt) >= registerAgainTime && (allAreBack || time.Since(c.leaderlessAt) >= rejoinTime)
}
