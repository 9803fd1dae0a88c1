package history

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"
)

// upkeep deletes expired segments and detects if the current file was deleted.
func (w *writer) upkeep() {
	w.prune(time.Now())
	w.retryCompressions()
	if w.active == nil || w.file == nil {
		return
	}
	if _, err := os.Stat(w.active.path); errors.Is(err, fs.ErrNotExist) {
		w.log.Error("a history file has disappeared; starting a new file", "file", w.active.path)
		w.abandonFile()
	}
}

// prune deletes the oldest segments while the history is too large or they are too old. It
// stops at the first segment that recovery needs.
func (w *writer) prune(now time.Time) {
	for {
		victim, pinned := w.expired(now)
		if pinned {
			signal(w.wanted)
			w.logPinned(victim)
			return
		}
		if victim == nil {
			return
		}
		if w.isTrail && w.nextUncompressed() != nil { // a later compression would hide the deletion from [Log.Reach]
			w.compressNext()
			continue
		}
		if err := os.Remove(victim.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			w.log.Error("an old history file cannot be deleted", "file", victim.path, "err", err)
			return
		}
		if age := now.Sub(victim.touched); w.isTrail && age < w.cfg.MaxAge {
			w.log.Warn("a part of the audit trail is full, so its oldest file was deleted early; raise audit.total", "age", age.Round(time.Second))
		}
		w.forget(victim)
	}
}

// expired returns the oldest segment if it should be deleted. pinned reports that recovery
// still needs it. The newest segment is never deleted.
func (w *writer) expired(now time.Time) (victim *segment, pinned bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.segments) < 2 {
		return nil, false
	}
	oldest := w.segments[0]
	if w.diskBytes() <= w.cfg.TotalBytes && now.Sub(oldest.touched) <= w.cfg.MaxAge {
		return nil, false
	}
	return oldest, oldest.last > w.floor
}

// diskBytes returns the size of all segments. The caller holds mu.
func (l *Log) diskBytes() (total int64) {
	for _, s := range l.segments {
		total += s.size
	}
	return total
}

// logPinned logs, at most once per repeatLogInterval, that s is kept for recovery.
func (w *writer) logPinned(s *segment) {
	if time.Since(w.pinLoggedAt) < repeatLogInterval {
		return
	}
	w.pinLoggedAt = time.Now()
	w.log.Warn("an old history file cannot be deleted yet: crash recovery needs it until the next snapshot", "file", s.path)
}

// forget removes s from the list.
func (l *Log) forget(s *segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = slices.DeleteFunc(l.segments, func(o *segment) bool { return o == s })
}
