package detect

import (
	"context"
	"maps"
	"time"

	"github.com/rollcall-registry/rollcall/internal/base/sleep"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// callersPause is the least time between two readings of the callers, each of which surveys the registry.
	callersPause = 3 * time.Second
	// callersLife is the time after which the callers of the same incidents are read again.
	callersLife = 30 * time.Second
)

// CallerSource gets the incident of each service that has one, and returns the callers by incident. It may wait for
// other members, and may call the monitor.
type CallerSource func(ctx context.Context, incidents map[registry.ServiceKey]string) map[string]problem.Callers

// SetCallerSource makes the problems name their callers.
func (m *Monitor) SetCallerSource(source CallerSource) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.callerSource = source
}

// keepNamingCallers reads the callers until ctx ends. No list and no message waits for that.
func (m *Monitor) keepNamingCallers(ctx context.Context) {
	var known map[registry.ServiceKey]string
	var readAt time.Time
	var seen *List
	var incidents map[registry.ServiceKey]string // of seen
	var isKnown bool                             // they equal known
	for ctx.Err() == nil {
		m.mu.Lock()
		list := m.list
		source := m.callerSource
		m.mu.Unlock()
		if list != seen {
			seen, incidents = list, list.incidentsByService()
			isKnown = maps.Equal(incidents, known)
		}
		if source == nil || isKnown && time.Since(readAt) < callersLife {
			sleep.For(ctx, roundTime)
			continue
		}
		var callers map[string]problem.Callers
		if len(incidents) > 0 {
			callers = source(ctx, incidents)
		}
		known, isKnown = incidents, true
		readAt = time.Now()
		m.mu.Lock()
		m.callers = callers
		m.mu.Unlock()
		if len(incidents) > 0 {
			sleep.For(ctx, callersPause)
		}
	}
}

// incidentsByService includes notes, because a note that becomes a problem is sent at once.
func (l *List) incidentsByService() map[registry.ServiceKey]string {
	incidents := make(map[registry.ServiceKey]string, len(l.Problems))
	for i := range l.Problems {
		if p := &l.Problems[i]; p.Service != nil && p.Incident != "" {
			incidents[registry.ServiceKey(*p.Service)] = p.Incident
		}
	}
	return incidents
}
