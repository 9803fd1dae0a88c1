package push

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// service is the push state of one service that has subscribers. The mutex of the [Pusher]
// guards it.
type service struct {
	key     registry.ServiceKey
	watched bool   // it has subscribers, or had some when last checked
	joined  uint32 // the number of subscriptions that have begun
	left    bool   // a subscription has ended since the last check

	busy     bool // it is in the queue or with a worker
	queuedAt time.Time

	// What has happened since the last push began:
	changes   int             // the number of changes
	commands  int             // the number of commands that made them
	changed   command.Instant // the time of the first change
	latest    command.Instant // the time of the last change
	instances bool            // a change affects an instance, and not only the settings
	removal   bool            // a change is a removal; see isRemoval

	window *alarm        // ends the merge window; nil outside of a window
	length time.Duration // of the window; 0 for a quiet service

	// Pushes to single subscribers:
	scheduled map[registry.SubscriberKey]*alarm // they wait for their time
	due       []target                          // they are to be sent now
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
	all     bool // push to all subscribers, and not only to the targets
	targets []target

	// Copies of the fields of the service when the job began:
	changes, commands int
	changed           command.Instant
	removal           bool
	left              bool
	joined            uint32

	settings bool          // only the settings of the service have changed
	late     time.Duration // how long the service waited for a worker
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
