package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

const (
	// openDelay is how long a problem must be open to be sent, and endDelay how long it must be over.
	openDelay = 10 * time.Second
	endDelay  = 5 * time.Second
	// gatherTime is how much longer a digest waits for problems that are almost due.
	gatherTime = 2500 * time.Millisecond
	// maxRecords limits the problems in the progress of a target. Further ones wait for room.
	maxRecords = 10_000
	// maxBacklog limits the changes that wait for a target. Older ones are dropped.
	maxBacklog = 10_000
	// skipAt is the number of unwanted IDs from which the position is moved past them. Moving it for
	// each one would write to the log whenever a framework does.
	skipAt = 100
	// firstID is the lowest ID that is sure to have been given out. An empty catalog may skip 1.
	firstID = 2
)

// planner finds the events that a target has not been told.
type planner struct {
	target   *Target
	composer composer
	progress *progress
	now      time.Time
	// shouldGather is set if a digest would soon have more problems.
	shouldGather bool
}

// problemEvents records the problems that have become due or have ended, and returns the events about
// them. Unless settled is true, a problem that this member has never seen has not ended.
func (p *planner) problemEvents(open []problem.Problem, settled bool) (events []event) {
	records := p.progress.Problems
	isOpen := make(map[string]bool, len(open))
	var longestWait time.Duration
	var soonDue, isFull bool
	for i := range open {
		pr := &open[i]
		isOwnFailure := pr.Kind == opsv1.KindNotifyFailing && pr.Subject == p.target.Name
		if pr.Severity == problem.Note || isOwnFailure || !p.target.wants(pr.Kind, pr.Namespace()) {
			continue
		}
		id := pr.ID()
		age := p.now.Sub(pr.Opened)
		isOpen[id] = true
		r, known := records[id]
		if !known {
			if age < openDelay {
				soonDue = soonDue || age >= openDelay-gatherTime
				continue
			}
			if len(records) >= maxRecords {
				isFull = true
				continue
			}
			r = recordOf(pr)
		}
		r.Ended = 0
		r.seen = true
		switch {
		case pr.Severity != problem.Critical || r.Severity == problem.Critical:
			r.worsened = time.Time{}
		case r.worsened.IsZero():
			r.worsened = p.now
		}
		records[id] = r
		switch {
		case !r.Sent:
			events = append(events, p.composer.opened(pr, r))
			longestWait = max(longestWait, age-openDelay)
		case !r.worsened.IsZero() && p.now.Sub(r.worsened) >= openDelay:
			events = append(events, p.composer.opened(pr, r))
			longestWait = max(longestWait, p.now.Sub(r.worsened)-openDelay)
		}
	}
	if isFull {
		p.dropEnded()
	}
	p.shouldGather = len(events) > 0 && soonDue && longestWait < gatherTime
	for _, id := range slices.Sorted(maps.Keys(records)) {
		r := records[id]
		switch {
		case isOpen[id]:
		case r.Ended == 0 && (settled || r.seen):
			r.Ended = p.now.UnixMilli()
			records[id] = r
		case r.Ended != 0 && p.now.Sub(time.UnixMilli(r.Ended)) >= endDelay:
			events = append(events, p.composer.ended(id, r))
		}
	}
	return events
}

// dropEnded makes room by giving up the problems that are over.
func (p *planner) dropEnded() {
	before := len(p.progress.Problems)
	maps.DeleteFunc(p.progress.Problems, func(_ string, r record) bool { return r.Ended != 0 })
	p.progress.Dropped += before - len(p.progress.Problems)
}

// change is a version that a target is to be told of.
type change struct {
	key     catalog.Key
	version *catalog.Version
	// pruned counts the IDs before it that are no longer in the history.
	pruned int
}

// changeEvents returns the events about up to limit versions after the position, oldest first. It
// counts those as dropped that are beyond [maxBacklog] or no longer in the history.
func (p *planner) changeEvents(versions Versions, limit int) (events []event) {
	last := versions.LastID()
	if !matches(p.target.Kinds, KindConfigChanged) {
		p.progress.Position = fromNow
		return nil
	}
	if p.progress.Position == fromNow || p.progress.Position > last {
		p.progress.Position = last
	}
	changes, pruned := p.wantedChanges(versions, last)
	if len(changes) == 0 && (pruned > 0 || last-p.progress.Position >= skipAt) {
		p.progress.Position = last
		p.progress.Dropped += pruned
	}
	for i, c := range changes {
		switch {
		case i < len(changes)-maxBacklog:
			p.progress.Position = c.version.ID
			p.progress.Dropped += 1 + c.pruned
		case c.pruned > 0 && len(events) > 0, len(events) == limit:
			return events // the next round goes on here
		default:
			if c.pruned > 0 {
				p.progress.Position = c.version.ID - 1
				p.progress.Dropped += c.pruned
			}
			events = append(events, p.composer.changed(c.key, c.version))
		}
	}
	return events
}

// wantedChanges returns the versions after the position that pass the target's filters, and the
// number of pruned IDs after the last of them.
func (p *planner) wantedChanges(versions Versions, last int64) (changes []change, pruned int) {
	for id := max(p.progress.Position+1, firstID); id <= last; id++ {
		c, _ := versions.Owner(id) // only a member that is behind gets an error
		if c == nil {
			pruned++
			continue
		}
		i, found := slices.BinarySearchFunc(c.Versions, id, func(v *catalog.Version, id int64) int { return cmp.Compare(v.ID, id) })
		if found && p.target.wants(KindConfigChanged, c.Key.Namespace) && (p.target.FrameworkKeys || !c.Key.WrittenByFramework()) {
			changes = append(changes, change{key: c.Key, version: c.Versions[i], pruned: pruned})
			pruned = 0
		}
	}
	return changes, pruned
}
