package configs

import (
	"slices"
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// A process that starts reads its configurations. A client that listens with a current content, and has read nothing
// on its connection, was running before: it has only reconnected, and resumes its listens.

const (
	// resumeTime is how long after its first listen a client that starts may still read. It may have listened with the
	// content of its cache on disk.
	resumeTime = time.Second
	// maxResumed limits the listeners that wait for [Store.TakeResumed].
	maxResumed = 100_000
)

// Resumed is a client that has reconnected.
type Resumed struct {
	// Address and App are those of [catalog.Client].
	Address, App string
	// Keys are canonical.
	Keys []catalog.Key
	// Since is the time of its first listen, in milliseconds.
	Since int64
}

// MayResume records that the client has read nothing on its connection. Call it before the first listen.
func (l *Listener) MayResume() {
	t := &l.store.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.client.App != problem.ToolApp && len(t.journal.resumed) < maxResumed {
		l.hasNotRead = true
		t.journal.resumed = append(t.journal.resumed, l)
	}
}

// NoteRead records that the client's application has read a configuration.
func (l *Listener) NoteRead() {
	if time.Since(l.created) >= resumeTime {
		return
	}
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	l.hasNotRead = false
}

// hasResumed reports whether the client was running before this connection. The caller holds the table's lock.
func (l *Listener) hasResumed() bool { return l.hasNotRead && l.cameWithContent }

// TakeResumed returns the clients that have reconnected since the last call. It is meant for one caller.
func (s *Store) TakeResumed() (resumed []Resumed) {
	t := &s.table
	now := s.opts.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.journal.resumed = slices.DeleteFunc(t.journal.resumed, func(l *Listener) bool {
		age := time.Since(l.created)
		if age >= resumeTime && l.hasResumed() {
			resumed = append(resumed, Resumed{Address: l.client.Address, App: l.client.App, Keys: l.allowedKeys(nil), Since: now.Add(-age).UnixMilli()})
		}
		return age >= resumeTime
	})
	return resumed
}
