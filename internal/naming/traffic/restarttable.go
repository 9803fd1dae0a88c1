package traffic

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

const (
	// restartMemory is how long a server remembers a restart after its latest keep-alive. It outlasts the wait for the
	// callers, because a proxy may send all keep-alives to other members.
	restartMemory = 2 * time.Minute
	// maxRestarts limits the restarts that a server remembers. A further one replaces the longest silent one.
	maxRestarts = 1000
)

// restartScope is what a restart locks.
type restartScope struct {
	IP string `json:"ip"`
	// Ports and Namespaces are empty for all.
	Ports      []int32  `json:"ports,omitempty"`
	Namespaces []string `json:"namespaces,omitempty"`
}

// scopeOf returns the scope of a restart at an address that has some instances, or none.
func scopeOf(a Address, targets []Target) restartScope {
	scope := restartScope{IP: strings.Clone(registry.CanonicalIP(a.IP)), Ports: portsOf(a, targets)}
	for _, t := range targets {
		scope.Namespaces = append(scope.Namespaces, t.Service.Namespace)
	}
	if a.Namespace != "" {
		scope.Namespaces = append(scope.Namespaces, strings.Clone(a.Namespace))
	}
	scope.Namespaces = slices.Compact(scope.Namespaces)
	return scope
}

func (s restartScope) overlaps(other restartScope) bool {
	return s.IP == other.IP && overlap(s.Ports, other.Ports) && overlap(s.Namespaces, other.Namespaces)
}

// overlap reports whether two lists have a common value. An empty list has all values.
func overlap[T comparable](a, b []T) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(v T) bool { return slices.Contains(b, v) })
}

// restartTable has the restarts of which this server has heard. The zero value is ready for use.
type restartTable struct {
	isInUse atomic.Bool // spares events the lock while byID is empty

	mu   sync.Mutex // locked after the store's locks; guards byID and its values
	byID map[string]*knownRestart
}

type knownRestart struct {
	registry.Restart
	author       string
	scope        restartScope
	services     map[registry.ServiceKey]*serviceWatch
	since, heard time.Time
	hasExited    bool
}

// add remembers a restart. If the restart is known and running, the earlier record stays.
func (t *restartTable) add(r *knownRestart) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.byID[r.ID]; known != nil && !known.hasExited {
		return
	}
	if t.byID == nil {
		t.byID = map[string]*knownRestart{}
	}
	if len(t.byID) >= maxRestarts {
		oldest := slices.MinFunc(slices.Collect(maps.Values(t.byID)), func(a, b *knownRestart) int { return a.heard.Compare(b.heard) })
		delete(t.byID, oldest.ID)
	}
	r.since = time.Now()
	r.heard = r.since
	t.byID[r.ID] = r
	t.isInUse.Store(true)
}

// keepAlive records a keep-alive, and reports whether its restart is known.
func (t *restartTable) keepAlive(id string, isLast bool) (isKnown bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byID[id]
	if r == nil {
		return false
	}
	r.heard = time.Now()
	if isLast {
		r.hasExited = true
		r.services = nil
	}
	return true
}

// Emit implements [registry.Sink]. It also forgets old restarts.
func (t *restartTable) Emit(e *registry.Event) {
	if e.Instance == nil || !t.isInUse.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	limit := time.Now().Add(-restartMemory)
	for id, r := range t.byID {
		if r.heard.Before(limit) {
			delete(t.byID, id)
		} else if w := r.services[e.Service]; w != nil {
			w.note(e)
		}
	}
	t.isInUse.Store(len(t.byID) > 0)
}

// restartReport is what one server knows of a restart.
type restartReport struct {
	registry.Restart
	Author string `json:"author"`
	// Watched is the time for which the server has known the restart, and Silent the time since its latest keep-alive.
	Watched   time.Duration `json:"watched"`
	Silent    time.Duration `json:"silent"`
	HasExited bool          `json:"hasExited,omitempty"`
	// HasStopped is true if an instance of the process has left in the watched time. Unsteady has the services in which
	// no other instance has served for all that time.
	HasStopped bool                  `json:"hasStopped,omitempty"`
	Unsteady   []registry.ServiceKey `json:"unsteady,omitempty"`
	// Interrupted has the results of [serviceWatch.judge] for the other services.
	Interrupted []Interrupted `json:"interrupted,omitempty"`
}

func (r restartReport) isRunning() bool { return !r.HasExited && r.Silent < keepAliveTimeout }

// merge combines the reports of two servers. The longer watch counts.
func (r restartReport) merge(other restartReport) restartReport {
	merged := r
	if other.Watched > r.Watched {
		merged = other
	}
	merged.Silent = min(r.Silent, other.Silent)
	merged.HasExited = r.HasExited || other.HasExited
	return merged
}

// within returns the restarts that overlap a scope.
func (t *restartTable) within(scope restartScope) (reports []restartReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.byID {
		if !r.scope.overlaps(scope) {
			continue
		}
		report := restartReport{Restart: r.Restart, Author: r.author, Watched: time.Since(r.since), Silent: time.Since(r.heard), HasExited: r.hasExited}
		for key, w := range r.services {
			report.HasStopped = report.HasStopped || w.hasStopped
			switch best, maySuffice := w.judge(key); {
			case !maySuffice:
				report.Unsteady = append(report.Unsteady, key)
			case best != nil:
				report.Interrupted = append(report.Interrupted, *best)
			}
		}
		reports = append(reports, report)
	}
	return reports
}

// keepAlives answers a question with the keep-alives at this server.
func (t *restartTable) keepAlives(q keepAliveQuestion) (report keepAliveReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, id := range q.IDs {
		switch r := t.byID[id]; {
		case r == nil:
		case r.hasExited:
			report.Exited = append(report.Exited, id)
		case time.Since(r.heard) < q.Within:
			report.Running = append(report.Running, id)
		}
	}
	return report
}
