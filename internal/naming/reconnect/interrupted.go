package reconnect

import "time"

// InterruptedAt returns the end of the latest period in which a return could have gone unnoticed: this server was
// paused or stalled, or its cluster had a backlog or no quorum. It returns the zero time if there has been no such
// period.
func (w *Waits) InterruptedAt() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	gaps := w.timeline.gaps
	if len(gaps) == 0 {
		return time.Time{}
	}
	return gaps[len(gaps)-1].to
}
