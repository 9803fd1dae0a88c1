package push

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// service is the push state of one service that has subscribers. The mutex of the [Pusher]
// guards it.
type service struct {
	key registry.ServiceKey
	// watched is set if the service has subscribers, or had some when last checked.
	// joined counts the subscriptions that have begun. left is set if one has ended
	// since the last check.
	watched, left bool
	joined        uint32
	// busy is set while the service is in the queue or with a worker.
	busy     bool
	queuedAt time.Time
	// changes counts the changes since the last push began, and commands the commands
	// that made them. changed is the time of the first change, latest that of the last.
	changes, commands int
	changed, latest   command.Instant
	// instances is set if at least one change affects an instance, not only the
	// settings.
	instances bool
	// removal is set if at least one change is a removal; see isRemoval.
	removal bool
	// window ends the merge window after a push; nil if there is none. length is the
	// length of the window, 0 for a quiet service.
	window *alarm
	length time.Duration
	// scheduled are the pushes to single subscribers that wait for their time. due are
	// those to be sent now.
	scheduled map[registry.SubscriberKey]*alarm
	due       []target
}

// target is a subscriber to which a push is due.
type target struct {
	key     registry.SubscriberKey
	changed command.Instant
}

// isRemoval reports whether an event leaves an instance that subscribers must not call.
func isRemoval(e *registry.Event) bool {
	i := e.Instance
	return i != nil && (e.Kind == registry.InstanceRemoved || !i.IsAvailable())
}

// addChange records a change.
func (s *service) addChange(e *registry.Event) {
	at := e.At
	settings := e.Kind == registry.ServiceUpdated || e.Kind == registry.ClusterUpdated
	if s.changes == 0 {
		s.changed = at
	}
	if s.changes == 0 || at != s.latest { // all events of a command have the same time
		s.commands++
	}
	s.latest = at
	s.changes++
	s.instances = s.instances || !settings
	s.removal = s.removal || isRemoval(e)
}

// takeChanges returns the recorded changes and resets them.
func (s *service) takeChanges() (changes, commands int, changed command.Instant) {
	changes = s.changes
	commands = s.commands
	changed = s.changed
	s.changes = 0
	s.commands = 0
	s.changed = command.Instant{}
	s.instances = false
	s.removal = false
	return changes, commands, changed
}

// dirty reports whether a push to all subscribers is due.
func (s *service) dirty() bool { return s.changes > 0 && s.window == nil }

// actionable reports whether a worker has something to do.
func (s *service) actionable() bool { return s.dirty() || len(s.due) > 0 || s.left }

// unused reports whether the service has neither subscribers nor pending pushes, so that it
// can be forgotten.
func (s *service) unused() bool {
	return !s.watched && s.changes == 0 && s.window == nil && len(s.due) == 0 && len(s.scheduled) == 0
}

// alarmDue handles an alarm whose time has come.
func (s *service) alarmDue(a *alarm) {
	switch {
	case a == s.window:
		s.window = nil
		if s.changes == 0 {
			s.length = 0
		}
	case s.scheduled[a.target] == a: // otherwise an earlier one has replaced it
		delete(s.scheduled, a.target)
		s.due = append(s.due, target{a.target, a.changed})
	}
}

// job is one push of a service.
type job struct {
	service *service
	// all is set for a push to all subscribers; otherwise only the targets are pushed
	// to.
	all bool
	// settings is set if only settings of the service changed.
	settings          bool
	removal           bool // see service.removal
	targets           []target
	changes, commands int
	changed           command.Instant
	// left is set if the worker must check whether the service still has subscribers.
	// joined is the value of service.joined when the job began.
	left   bool
	joined uint32
	// late is how long the service waited for a worker.
	late time.Duration
}

// begin returns the pending pushes as a job and resets them. It must be called before
// the state is read.
func (s *service) begin(now time.Time) job {
	j := job{service: s, all: s.dirty(), targets: s.due, left: s.left, joined: s.joined, late: now.Sub(s.queuedAt)}
	s.due = nil
	s.left = false
	if j.all {
		j.settings = !s.instances
		j.removal = s.removal
		j.changes, j.commands, j.changed = s.takeChanges()
		return j
	}
	for _, t := range j.targets {
		if t.changed.Wall != 0 && (j.changed.Wall == 0 || t.changed.Lease < j.changed.Lease) {
			j.changed = t.changed
		}
	}
	return j
}
