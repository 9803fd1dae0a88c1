package configs

import (
	"time"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// maxLives limits the lives that wait for [Store.TakeLives]. A sample is enough.
const maxLives = 1000

// Life describes a client that has started with a content, and has stopped listening by itself with the same content.
// Unlike a [ListenState], it is also reported for a configuration that has not changed recently.
type Life struct {
	// Key is canonical.
	Key catalog.Key
	// Address and App are those of [catalog.Client].
	Address, App string
	MD5          catalog.MD5
	// Born and Left are the beginning and the end of the listener, in milliseconds.
	Born, Left int64
}

// noteLife records the life of an entry that is about to be removed.
func (t *table) noteLife(e *entry, now time.Time) {
	l := e.listener
	hasKeptContent := e.known != catalog.MD5{} && e.flags&(changedContent|told|unproven) == 0
	if len(t.journal.lives) >= maxLives || !hasKeptContent || l.hasResumed() || l.client.App == problem.ToolApp {
		return
	}
	if s := stateOf(e, now, true); !s.Moved {
		t.journal.lives = append(t.journal.lives, Life{Key: s.Key, Address: s.Address, App: s.App, MD5: s.MD5, Born: s.Born, Left: s.Left})
	}
}

// TakeLives returns the lives that have ended since the last call. It is meant for one caller.
func (s *Store) TakeLives() []Life {
	t := &s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	lives := t.journal.lives
	t.journal.lives = nil
	return lives
}
