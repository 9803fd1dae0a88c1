package traffic

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// loopRegistrations is the number of repeated HTTP registrations that show a crash loop. One may be a change of metadata.
const loopRegistrations = 2

// crashWaits is the same for waits that may have been crashes.
const crashWaits = 2

// serviceWatch follows one service during a restart. A supervisor may keep starting a release that crashes, so it is not
// enough that another instance is available at the end of the wait.
type serviceWatch struct {
	// own are the instances of the process that is restarted.
	own []registry.InstanceKey
	// steady has the other instances that have been available all the time, or only awaited.
	steady map[registry.InstanceKey]*neighbor
	// hasStopped is true if an own instance has left.
	hasStopped bool
	// repeatsRegistration is true if an own instance has registered again over HTTP, as some clients do instead of heartbeats.
	repeatsRegistration bool
}

// neighbor is another instance of a service during a restart.
type neighbor struct {
	registrations int // over HTTP
	// guesses counts its waits that may have been crashes; see [registry.WaitCause.IsGuess].
	guesses    int
	isAwaited  bool
	returnedAt time.Time // zero if it has not returned from a wait
}

// noteWait records the present wait of the instance, which may be nil.
func (n *neighbor) noteWait(w *registry.Wait) {
	switch {
	case w == nil && n.isAwaited:
		n.returnedAt = time.Now()
	case w != nil && !n.isAwaited && w.Cause.IsGuess():
		n.guesses++
	}
	n.isAwaited = w != nil
}

// Interrupted is an instance that is awaited, or has returned from a wait.
type Interrupted struct {
	Service   registry.ServiceKey  `json:"service"`
	Instance  registry.InstanceKey `json:"instance"`
	IsAwaited bool                 `json:"awaited,omitempty"`
	// Back is the time since its return.
	Back time.Duration `json:"back,omitempty"`
}

// watchServices begins to follow the services of a process.
func watchServices(store *registry.Store, process []Target) map[registry.ServiceKey]*serviceWatch {
	watches := map[registry.ServiceKey]*serviceWatch{}
	for _, t := range process {
		w := watches[t.Service]
		if w == nil {
			w = newServiceWatch(store.View(t.Service), store.Awaited(t.Service))
			watches[t.Service] = w
		}
		key := t.Instance.Key().Identity()
		w.own = append(w.own, key)
		delete(w.steady, key)
	}
	return watches
}

// newServiceWatch begins with the available and the awaited instances of a view, which may be nil.
func newServiceWatch(view *registry.View, awaited map[registry.InstanceKey]*registry.Wait) *serviceWatch {
	w := &serviceWatch{steady: map[registry.InstanceKey]*neighbor{}}
	if view == nil {
		return w
	}
	for _, i := range view.Instances {
		key := i.Key().Identity()
		if mayServe(i, awaited[key]) {
			w.steady[key] = &neighbor{}
			w.steady[key].noteWait(awaited[key])
		}
	}
	return w
}

// mayServe reports whether an instance is available, or will be if its client returns. w may be nil.
func mayServe(i *registry.Instance, w *registry.Wait) bool {
	return i.IsAvailable() || w.OutlastsHealth() && i.IsInTraffic()
}

// note takes an event about an instance of the service.
func (w *serviceWatch) note(e *registry.Event) {
	key := e.Instance.Key().Identity()
	hasLeft := e.Kind == registry.InstanceRemoved || e.Kind == registry.InstanceRegistered
	isRegistration := e.Base != nil && e.Owner.Kind == registry.OwnerHTTP && !e.Instance.IsCopy()
	isWarmUp := e.Before != nil && e.Instance.Weight > e.Before.Weight // a new start would lower the weight again
	other := w.steady[key]
	switch {
	case slices.Contains(w.own, key):
		w.hasStopped = w.hasStopped || hasLeft
		w.repeatsRegistration = w.repeatsRegistration || isRegistration
	case other == nil:
	case hasLeft, e.Revision != 0 && !mayServe(e.Instance, e.Wait):
		delete(w.steady, key)
	default:
		other.noteWait(e.Wait)
		if isRegistration && !isWarmUp {
			other.registrations++
		}
	}
}

// judge reports whether another instance of the service may have served all the time. If all such instances have been
// awaited, best is the one that has been back for longest.
//
// An HTTP client that starts again before its heartbeats are missed stays available, so only its registrations show the crashes.
func (w *serviceWatch) judge(service registry.ServiceKey) (best *Interrupted, maySuffice bool) {
	for key, other := range w.steady {
		next := Interrupted{Service: service, Instance: key, IsAwaited: other.isAwaited}
		switch {
		case other.guesses >= crashWaits, other.registrations >= loopRegistrations && !w.repeatsRegistration:
			continue
		case other.isAwaited:
		case other.returnedAt.IsZero():
			return nil, true
		default:
			next.Back = time.Since(other.returnedAt)
		}
		if best == nil || best.IsAwaited || next.Back > best.Back {
			best = &next
		}
	}
	return best, best != nil
}
