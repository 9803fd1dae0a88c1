package push

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// service is the push state of one service that has subscribers. The mutex of the [Pusher]
// guards it.
type service struct {
	key           registry.ServiceKey
	watched       bool   // it has subscribers, or had some when last checked
	subscriptions uint32 // the number of subscriptions that have begun
	unsubscribed  bool   // a subscription has ended since the last check

	busy     bool // it is in the queue or with a worker
	queuedAt time.Time

	// What has happened since the last push began:
	changes          int             // the number of changes
	commands         int             // the number of commands that made them
	firstChange      command.Instant // the time of the first change
	lastChange       command.Instant // the time of the last change
	affectsInstances bool            // a change affects an instance, and not only the settings
	removal          bool            // a change is a removal; see isRemoval
	withdrawn        map[string]bool // see noteWithdrawn

	window       *wakeup       // ends the merge window; nil outside of a window
	windowLength time.Duration // of the window; 0 for a quiet service

	// Pushes to single subscribers:
	scheduled int      // they wait for their time
	due       []target // they are to be sent now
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
		s.firstChange = at
	}
	if s.changes == 0 || at != s.lastChange { // all events of a command have the same time
		s.commands++
	}
	s.lastChange = at
	s.changes++
	s.affectsInstances = s.affectsInstances || !settings
	s.removal = s.removal || isRemoval(e)
	s.noteWithdrawn(e)
}

// takeChanges returns the recorded changes and resets them.
func (s *service) takeChanges() (changes, commands int, changed command.Instant) {
	changes = s.changes
	commands = s.commands
	changed = s.firstChange
	s.changes = 0
	s.commands = 0
	s.firstChange = command.Instant{}
	s.affectsInstances = false
	s.removal = false
	s.withdrawn = nil
	return changes, commands, changed
}

// dirty reports whether a push to all subscribers is due.
func (s *service) dirty() bool { return s.changes > 0 && s.window == nil }

// actionable reports whether a worker has something to do.
func (s *service) actionable() bool { return s.dirty() || len(s.due) > 0 || s.unsubscribed }

// unused reports whether the service has neither subscribers nor pending pushes, so that it
// can be forgotten.
func (s *service) unused() bool {
	return !s.watched && s.changes == 0 && s.window == nil && len(s.due) == 0 && s.scheduled == 0
}

// endWindow ends the merge window.
func (s *service) endWindow() {
	s.window = nil
	if s.changes == 0 {
		s.windowLength = 0
	}
}

// job is one push of a service.
type job struct {
	service *service
	toAll   bool // push to all subscribers, and not only to the targets
	targets []target

	// Copies of the fields of the service when the job began:
	changes, commands int
	firstChange       command.Instant
	removal           bool
	unsubscribed      bool
	subscriptions     uint32

	onlySettings bool          // only the settings of the service have changed
	queueDelay   time.Duration // how long the service waited for a worker
}

// begin returns the pending pushes as a job and resets them. It must be called before
// the state is read.
func (s *service) begin(now time.Time) job {
	j := job{service: s, toAll: s.dirty(), targets: s.due, unsubscribed: s.unsubscribed, subscriptions: s.subscriptions, queueDelay: now.Sub(s.queuedAt)}
	s.due = nil
	s.unsubscribed = false
	if j.toAll {
		j.onlySettings = !s.affectsInstances
		j.removal = s.removal
		j.changes, j.commands, j.firstChange = s.takeChanges()
		return j
	}
	for _, t := range j.targets {
		if t.changed.Wall != 0 && (j.firstChange.Wall == 0 || t.changed.Lease < j.firstChange.Lease) {
			j.firstChange = t.changed
		}
	}
	return j
}
