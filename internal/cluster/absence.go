package cluster

import (
	"errors"
	"net"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/reconnect"
	"github.com/rollcall-registry/rollcall/internal/transport/peer"
)

// absence is the reason for which a member does not answer.
type absence int

const (
	// stopped means that its process has ended, so its clients fail at once.
	stopped absence = iota
	// unreachable means that it runs, and reports to the leader.
	unreachable
	// hung means that it is frozen or cut off, or that its machine is lost.
	hung
	// deserted means that it has hung for [reconnect.MoveTime]. That is not like stopped: HTTP clients
	// choose a member for each heartbeat, so they may still send some to this one, or wait for it.
	deserted
)

// absenceOf returns why a call to a member has failed with err. seen is the time of its last report.
func absenceOf(seen time.Time, err error) absence {
	silence := time.Since(seen)
	switch {
	case silence < memberSilent:
		return unreachable
	case isStopped(err):
		return stopped
	case silence > reconnect.MoveTime:
		return deserted
	}
	return hung
}

// absence is [absenceOf] for the tasks of the leader. They take a drained member that no longer reports for
// stopped, because a member drains itself before it stops.
func (m Member) absence(err error) absence {
	why := absenceOf(m.Seen, err)
	if m.Drained && why != unreachable {
		return stopped
	}
	return why
}

// hasNoClients reports whether the member has lost its connections and listeners.
func (a absence) hasNoClients() bool { return a == stopped || a == deserted }

// isStopped is like [peer.IsStopped], but also holds if the name of the member is gone, like that of a deleted pod.
// The log does not count that, because a fault of DNS must not cause an election.
func isStopped(err error) bool {
	name, unresolved := errors.AsType[*net.DNSError](err)
	return peer.IsStopped(err) || unresolved && name.IsNotFound
}
