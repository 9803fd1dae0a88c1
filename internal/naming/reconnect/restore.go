package reconnect

import "time"

// NoteRestore says that the registry was started from a backup at a time. A backup has no ephemeral instances, so
// there are no connections to await, and any service may have providers that are on their way back.
func (w *Waits) NoteRestore(at time.Time) { w.restoredAt.Store(&at) }

// SinceRestore returns the age of the restore, and how much longer its providers are awaited. Both are 0 if no
// providers are awaited. SinceRestore takes no lock.
func (w *Waits) SinceRestore(now time.Time) (age, left time.Duration) {
	at := w.restoredAt.Load()
	if at == nil || now.Sub(*at) >= w.reconnectTime {
		return 0, 0
	}
	age = now.Sub(*at)
	return age, w.reconnectTime - age
}
