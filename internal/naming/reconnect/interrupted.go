package reconnect

import "time"

// InterruptedAt returns when returning clients could last not be heard: this server was paused or stalled, or its
// cluster had a backlog or no quorum. The time is zero if that has never happened.
func (w *Waits) InterruptedAt() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	gaps := w.timeline.gaps
	if len(gaps) == 0 {
		return time.Time{}
	}
	return gaps[len(gaps)-1].to
}
