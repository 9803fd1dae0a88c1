package services

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// settleTime is how long a restart waits for further registrations of a process that is only partly back. The rest
// may never come, because a new version can drop an interface or a protocol.
const settleTime = 15 * time.Second

// comeback decides when a restarted process is back. Its times count from the end of the restart command.
type comeback struct {
	port           int32 // by which the user has named the process; 0 for a machine
	before, now    []opsv1.RestartInstance
	oldConnections map[string]bool
	// renewed are the instances that have registered anew, and changedAt is when that list last changed.
	renewed   []opsv1.ClientInstance
	changedAt time.Duration
}

// newComeback begins with the instances that were registered just before the command.
func newComeback(before []opsv1.RestartInstance, port int32) *comeback {
	b := &comeback{port: port, before: before, oldConnections: map[string]bool{}}
	for _, i := range before {
		for _, id := range i.Connections {
			b.oldConnections[id] = true
		}
	}
	return b
}

// update records the instances that are registered at a time.
func (b *comeback) update(instances []opsv1.RestartInstance, at time.Duration) {
	renewed := selectNames(instances, func(i opsv1.RestartInstance) bool {
		isFirst := i.Unprobed && len(b.before) == 0 // its registration is its only sign of life
		return isFirst || i.Responded || slices.ContainsFunc(i.Connections, func(id string) bool { return !b.oldConnections[id] })
	})
	if !slices.Equal(renewed, b.renewed) {
		b.changedAt = at
	}
	b.now = instances
	b.renewed = renewed
}

// unprobed returns the instances that can give no sign of life. Nobody waits for them.
func (b *comeback) unprobed() []opsv1.ClientInstance {
	return selectNames(b.now, func(i opsv1.RestartInstance) bool { return i.Unprobed })
}

// missing returns the earlier instances that have yet to register anew.
func (b *comeback) missing() []opsv1.ClientInstance {
	done := slices.Concat(b.renewed, b.unprobed())
	return selectNames(b.before, func(i opsv1.RestartInstance) bool { return !slices.Contains(done, i.ClientInstance) })
}

// isComplete reports whether all instances are back, or enough of them and no further one for settleTime.
func (b *comeback) isComplete(at time.Duration) bool {
	if len(b.before) > 0 && len(b.missing()) == 0 {
		return true
	}
	return b.hasPorts() && at-b.changedAt >= settleTime
}

// hasPorts reports whether the named port has registered anew. On a machine, the command may restart only some
// programs. There, any port must have registered anew, and each other one must be alive.
func (b *comeback) hasPorts() bool {
	if b.port != 0 {
		return slices.ContainsFunc(b.renewed, func(i opsv1.ClientInstance) bool { return i.Port == b.port })
	}
	isAlive := map[int32]bool{}
	for _, i := range b.now {
		isAlive[i.Port] = isAlive[i.Port] || i.Responded || i.Unprobed || len(i.Connections) > 0
	}
	return len(b.renewed) > 0 && !slices.ContainsFunc(b.before, func(i opsv1.RestartInstance) bool { return !isAlive[i.Port] })
}

// obstacle says why the process is not back.
func (b *comeback) obstacle() string {
	switch missing := b.missing(); {
	case len(b.now) == 0:
		return "nothing is registered at this address"
	case len(b.renewed) == 0 && len(b.now[0].Connections) > 0:
		return "the process is still registered over its old connection"
	case len(b.renewed) == 0:
		return "Rollcall has seen no new connection, heartbeat or successful probe"
	case len(missing) > 0:
		return "there is no new registration for " + describeSome(missing)
	default:
		return "more instances may still register"
	}
}

// warn names the instances that are not known to be back.
func (b *comeback) warn(notes io.Writer) {
	if missing := b.missing(); len(missing) > 0 {
		fmt.Fprintf(notes, "warning: there is no new registration for %s\n", describeSome(missing))
	}
	if unprobed := b.unprobed(); len(unprobed) > 0 {
		fmt.Fprintf(notes, "warning: %s has no health check, so Rollcall cannot tell whether the process is running. Make your command wait until the process has started\n", describeSome(unprobed))
	}
}

// selectNames returns the names of the selected instances.
func selectNames(instances []opsv1.RestartInstance, selects func(opsv1.RestartInstance) bool) (names []opsv1.ClientInstance) {
	for _, i := range instances {
		if selects(i) {
			names = append(names, i.ClientInstance)
		}
	}
	return names
}
