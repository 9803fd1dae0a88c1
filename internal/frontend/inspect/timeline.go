package inspect

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/problem"
	"github.com/rollcall-registry/rollcall/internal/storage/history"
)

const (
	// maxUndone limits the entries that are read for one timeline. maxFolded is the limit for one list
	// of changes.
	maxUndone = 100_000
	maxFolded = 5000
	// timelineSteps is the number of parts of a timeline. Each has up to two points.
	timelineSteps = 240
	maxMarks      = 100
	// foldTime is the longest pause between two entries of one change, in milliseconds. Dubbo needs seconds to
	// register its interfaces.
	foldTime = 30_000
)

// LatestChanges returns the changes of the last day in a namespace or an application, up to limit. What one
// process has caused in many services is one change. ok is false if there is no such application.
func (in *Inspector) LatestChanges(ctx context.Context, key application.Key, limit int) (out opsv1.ApplicationChanges, ok bool, err error) {
	since := time.UnixMilli(in.cfg.Naming.Now().Wall).Add(-24 * time.Hour)
	sc, err := in.scopeOf(ctx, key, since)
	if sc == nil || err != nil {
		return out, false, err
	}
	type folded struct {
		index    int // of the change
		oldest   int64
		services map[string]bool
	}
	open := map[processKey]*folded{}
	out.Changes = []opsv1.ApplicationChange{}
	read := 0
	oldest := int64(0) // of the entries that the changes stand for
	f := history.Filter{Since: since, Limit: 500, Kinds: []registry.EventKind{
		registry.InstanceRegistered, registry.InstanceRemoved, registry.InstanceHealthy, registry.InstanceUnhealthy,
		registry.OverrideSet, registry.OverrideDropped, registry.ExpiryHeld, registry.SwitchSet, history.ConfigChanged,
	}}
	err = sc.each(ctx, f, func(c pastChange, app application.Key) bool {
		e := &c.record.Event
		read++
		var process processKey
		if e.Instance != nil {
			process = sc.processOf(app, e.Instance)
		}
		last := open[process]
		delete(open, process)
		switch {
		case last != nil && isSameChange(&out.Changes[last.index].Event, c.event()) && last.oldest-e.At.Wall <= foldTime && !last.services[e.Service.Name]:
			out.Changes[last.index].Services++
		case len(out.Changes) < limit:
			last = &folded{index: len(out.Changes), services: map[string]bool{}}
			out.Changes = append(out.Changes, opsv1.ApplicationChange{Event: *c.event(), Application: app.Name, Services: btoi(e.Instance != nil)})
		default:
			return read < maxFolded && oldest-e.At.Wall <= foldTime
		}
		oldest = e.At.Wall
		last.oldest = e.At.Wall
		last.services[e.Service.Name] = true
		if e.Instance != nil {
			open[process] = last
		}
		return read < maxFolded
	})
	out.Unanswered = sc.reader.unanswered
	return out, true, err
}

// isSameChange reports whether two entries about one process have the same kind and cause.
func isSameChange(a, b *opsv1.Event) bool {
	return a.Kind == b.Kind && a.Cause.Kind == b.Cause.Kind && a.Cause.Actor == b.Cause.Actor && (a.Cause.Op == b.Cause.Op || a.Cause.API != "operator")
}

// census counts the processes that have registrations, while changes are undone.
type census struct {
	survey             *survey
	registrations      map[instanceOf]counted
	processes          map[processKey]*process
	healthy, unhealthy int
}

// processKey identifies one process of an application.
type processKey struct {
	app application.Key
	at  hostAndPort
}

type counted struct {
	process   *process
	isHealthy bool
}

// count adds a registration to its process, or with the step -1 takes it away.
func (c *census) count(r counted, step int) {
	p := r.process
	c.healthy -= btoi(p.healthy > 0)
	c.unhealthy -= btoi(p.healthy == 0 && p.registered > 0)
	p.registered += step
	p.healthy += step * btoi(r.isHealthy)
	c.healthy += btoi(p.healthy > 0)
	c.unhealthy += btoi(p.healthy == 0 && p.registered > 0)
}

func (c *census) remove(service registry.ServiceKey, i *registry.Instance) {
	key := instanceOf{service, i.Key().Identity()}
	if r, ok := c.registrations[key]; ok {
		c.count(r, -1)
		delete(c.registrations, key)
	}
}

func (c *census) put(app application.Key, service registry.ServiceKey, i *registry.Instance, isHealthy bool) {
	c.remove(service, i)
	key := c.survey.processOf(app, i)
	if c.processes[key] == nil {
		c.processes[key] = &process{}
	}
	r := counted{c.processes[key], isHealthy}
	c.registrations[instanceOf{service, i.Key().Identity()}] = r
	c.count(r, 1)
}

// undo returns to the state before an entry.
func (c *census) undo(app application.Key, e *registry.Event) {
	switch {
	case e.Kind == registry.InstanceRegistered && e.Cause.Kind == command.CauseRestart:
		// The instance was there before the server stopped.
	case e.Kind == registry.InstanceRegistered:
		c.remove(e.Service, e.Instance)
	case e.Kind == registry.InstanceRemoved:
		c.put(app, e.Service, e.Instance, e.Instance.Healthy)
	default:
		c.put(app, e.Service, e.Instance, e.Kind == registry.InstanceUnhealthy)
	}
}

// present counts the instances that the scope has now.
func (sc *scope) present() *census {
	c := &census{survey: sc.survey, registrations: map[instanceOf]counted{}, processes: map[processKey]*process{}}
	for key, svc := range sc.services {
		isInside := svc.isVisible && cmp.Or(sc.namespace, key.Namespace) == key.Namespace && (sc.app == nil || slices.Contains(svc.providers, sc.app))
		view := sc.reader.in.cfg.Naming.Service(key)
		if !isInside || view == nil {
			continue
		}
		for _, i := range view.Instances {
			app := sc.appOfInstance(key, i)
			if application.Provides(key, i) && (sc.app == nil || app == sc.app.key) {
				c.put(app, key, i, i.Healthy)
			}
		}
	}
	return c
}

// Timeline returns the number of processes in a namespace or an application since a time. It undoes the changes
// of the history, newest first. ok is false if there is no such application.
func (in *Inspector) Timeline(ctx context.Context, key application.Key, since time.Time) (out opsv1.Timeline, ok bool, err error) {
	sc, err := in.scopeOf(ctx, key, since)
	if sc == nil || err != nil {
		return out, false, err
	}
	c := sc.present()
	out.To = in.cfg.Naming.Now().Wall
	out.From = min(max(since.UnixMilli(), sc.from), out.To)
	step := max((out.To-out.From)/timelineSteps, 1)
	read := 0
	// pending is the state after the entries of one millisecond. The states between them have never been seen.
	pending := opsv1.TimelinePoint{Time: out.To, Healthy: c.healthy, Unhealthy: c.unhealthy}
	f := history.Filter{Since: since, Until: time.UnixMilli(out.To), Kinds: []registry.EventKind{
		registry.InstanceRegistered, registry.InstanceRemoved, registry.InstanceHealthy, registry.InstanceUnhealthy, history.ConfigChanged,
	}}
	err = sc.each(ctx, f, func(change pastChange, app application.Key) bool {
		e := &change.record.Event
		read++
		switch {
		case read > maxUndone:
			out.From = pending.Time
			return false
		case e.Instance != nil:
			if e.At.Wall < pending.Time {
				out.Points = addEarlier(out.Points, pending, step)
				pending = opsv1.TimelinePoint{Time: e.At.Wall, Healthy: c.healthy, Unhealthy: c.unhealthy}
			}
			c.undo(app, e)
		case change.event().Config.Change == opsv1.ConfigErased: // no client gets anything new
		case len(out.Marks) < maxMarks:
			out.Marks = append(out.Marks, opsv1.TimelineMark{Time: e.At.Wall, Config: change.event().Config})
		}
		return true
	})
	out.Points = addEarlier(out.Points, pending, step)
	if out.From < pending.Time {
		out.Points = append(out.Points, opsv1.TimelinePoint{Time: out.From, Healthy: c.healthy, Unhealthy: c.unhealthy})
	}
	slices.Reverse(out.Points)
	out.Marks = emptyIfNil(append(out.Marks, in.problemMarks(sc, out.From)...))
	slices.SortStableFunc(out.Marks, func(a, b opsv1.TimelineMark) int { return cmp.Compare(a.Time, b.Time) })
	out.Unanswered = sc.reader.unanswered
	return out, true, err
}

// addEarlier appends a point to later ones. Of the points in one step, it keeps the last and the lowest.
func addEarlier(points []opsv1.TimelinePoint, p opsv1.TimelinePoint, step int64) []opsv1.TimelinePoint {
	n := len(points)
	if n < 2 || points[n-2].Time/step != p.Time/step {
		return append(points, p)
	}
	if p.Healthy < points[n-1].Healthy {
		points[n-1] = p
	}
	return points
}

// problemMarks returns the beginnings of the open and the ended problems in a scope.
func (in *Inspector) problemMarks(sc *scope, from int64) (marks []opsv1.TimelineMark) {
	var ended []problem.Problem
	if in.cfg.Monitor != nil {
		ended = in.cfg.Monitor.Ended()
	}
	slices.Reverse(ended)
	type beginning struct {
		app application.Key
		at  int64
	}
	seen := map[beginning]bool{}
	for _, p := range slices.Concat(in.problems().Problems, ended) {
		if p.Service == nil || p.Severity == problem.Note || !sc.visible(serviceKey(p.Service)) {
			continue
		}
		b := beginning{appOfProblem(&p), p.Since.UnixMilli()}
		isInside := cmp.Or(sc.namespace, b.app.Namespace) == b.app.Namespace && (sc.app == nil || b.app == sc.app.key)
		if isInside && b.at >= from && !seen[b] && len(marks) < maxMarks {
			seen[b] = true
			marks = append(marks, opsv1.TimelineMark{Time: b.at, Application: b.app.Name, Severity: string(p.Severity)})
		}
	}
	return marks
}
