package traffic

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// loopRegistrations is the number of repeated HTTP registrations that show a crash loop. One may be a change of metadata.
const loopRegistrations = 2

// serviceWatch follows one service during a restart. A supervisor may keep starting a release that crashes, so it is not
// enough that another instance is available at the end of the wait.
type serviceWatch struct {
	// own are the instances of the process that is restarted.
	own []registry.InstanceKey
	// steady has the other instances that have been available all the time, with the number of their HTTP registrations.
	steady map[registry.InstanceKey]int
	// hasStopped is true if an own instance has left.
	hasStopped bool
	// repeatsRegistration is true if an own instance has registered again over HTTP, as some clients do instead of heartbeats.
	repeatsRegistration bool
}

// watchServices begins to follow the services of a process.
func watchServices(store *registry.Store, process []Target) map[registry.ServiceKey]*serviceWatch {
	watches := map[registry.ServiceKey]*serviceWatch{}
	for _, t := range process {
		w := watches[t.Service]
		if w == nil {
			w = newServiceWatch(store.View(t.Service))
			watches[t.Service] = w
		}
		key := t.Instance.Key().Identity()
		w.own = append(w.own, key)
		delete(w.steady, key)
	}
	return watches
}

// newServiceWatch begins with the available instances of a view, which may be nil.
func newServiceWatch(view *registry.View) *serviceWatch {
	w := &serviceWatch{steady: map[registry.InstanceKey]int{}}
	if view == nil {
		return w
	}
	for _, i := range view.Instances {
		if i.IsAvailable() {
			w.steady[i.Key().Identity()] = 0
		}
	}
	return w
}

// note takes an event about an instance of the service.
func (w *serviceWatch) note(e *registry.Event) {
	key := e.Instance.Key().Identity()
	hasLeft := e.Kind == registry.InstanceRemoved || e.Kind == registry.InstanceRegistered
	isRegistration := e.Base != nil && e.Owner.Kind == registry.OwnerHTTP && !e.Instance.IsCopy()
	isWarmUp := e.Before != nil && e.Instance.Weight > e.Before.Weight // a new start would lower the weight again
	_, isSteady := w.steady[key]
	switch {
	case slices.Contains(w.own, key):
		w.hasStopped = w.hasStopped || hasLeft
		w.repeatsRegistration = w.repeatsRegistration || isRegistration
	case hasLeft, e.Revision != 0 && !e.Instance.IsAvailable():
		delete(w.steady, key)
	case isSteady && isRegistration && !isWarmUp:
		w.steady[key]++
	}
}

// hasSteadyInstance reports whether another instance has served all the time. An HTTP client that starts again before its
// heartbeats are missed stays available, so only its registrations show the crashes.
func (w *serviceWatch) hasSteadyInstance() bool {
	for _, registrations := range w.steady {
		if registrations < loopRegistrations || w.repeatsRegistration {
			return true
		}
	}
	return false
}
