package backups

import (
	"slices"
	"time"
)

// Retention keeps all backups from the hour before the newest one, and the last backup of each of
// keptHours hours and keptDays days. Only hours and days that have a backup count. So neither a quiet
// month nor a clock that jumps ahead makes all earlier backups expire at once.
const (
	keptHours = 24
	keptDays  = 30
	// keptNewest backups stay whatever their times are. That is an hour at the default interval.
	keptNewest = 12
)

// expired returns the backups that retention removes. entries has the backups of one cluster, oldest
// first.
func expired(entries []entry) []entry {
	var removed []entry
	hours := periods{length: time.Hour, limit: keptHours, seen: map[time.Time]bool{}}
	days := periods{length: 24 * time.Hour, limit: keptDays, seen: map[time.Time]bool{}}
	for i, e := range slices.Backward(entries) {
		age := entries[len(entries)-1].time.Sub(e.time)
		isRecent := len(entries)-i <= keptNewest || age.Abs() <= time.Hour
		endsHour := hours.add(e.time)
		endsDay := days.add(e.time)
		if !isRecent && !endsHour && !endsDay {
			removed = append(removed, e)
		}
	}
	return removed
}

// periods collects a limited number of hours or days.
type periods struct {
	length time.Duration
	limit  int
	seen   map[time.Time]bool
}

// add adds the period of t, and reports whether it is new and within the limit.
func (p periods) add(t time.Time) bool {
	start := t.Truncate(p.length)
	if p.seen[start] || len(p.seen) == p.limit {
		return false
	}
	p.seen[start] = true
	return true
}
