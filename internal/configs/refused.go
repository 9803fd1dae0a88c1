package configs

import "github.com/rollcall-registry/rollcall/internal/configs/catalog"

// A refused listen is one whose client may not read the key: it has no valid credentials, or lacks the permission, or that for a sealed value.
// Most SDKs hide that from the application. The listen gets no notices, but stays in the reports, so that nobody
// takes a change for delivered.

const (
	// A listen is unproven if its client has never been allowed to read the key. Anybody can make such listens, so
	// they have limits of their own, for one listener and for the server. The client learns of a permission for
	// further keys when it renews all its listens, which SDKs do every few minutes.
	maxUnprovenOfListener = 256
	maxUnproven           = 50_000
)

// Refuse marks listens as refused, and adds those that are new. [Listener.Listen] and [Listener.Review] end that.
func (l *Listener) Refuse(keys ...Known) {
	t := &l.store.table
	now := l.store.opts.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, k := range keys {
		e := l.entries[t.topic(k.Key)]
		if e == nil {
			hasRoom := l.entries != nil && l.unproven < maxUnprovenOfListener && t.unproven < maxUnproven && l.checkRoom() == nil
			if !hasRoom || CheckKey(k.Key) != nil {
				continue
			}
			e = t.add(l, k.Key)
			e.flags |= unproven
			l.unproven++
			t.unproven++
			t.setContent(e, k.MD5, now)
		}
		t.refuse(e)
	}
}

// Review refuses the listens that mayRead forbids, and resumes the others. A resumed listen gets a notice if it has
// missed a change. mayRead must not block.
func (l *Listener) Review(mayRead func(catalog.Key) bool) {
	s := l.store
	s.table.locked(func() []*Listener {
		wake := false
		for tp, e := range l.entries {
			switch wanted, mayOpen := s.wantedIfOpen(e); {
			case !mayOpen || !mayRead(tp.key()):
				s.table.refuse(e)
			case e.flags&refused != 0:
				s.table.admit(e)
				if wanted != e.known || e.flags&told != 0 {
					wake = e.notify() || wake
				}
			}
		}
		if wake {
			return []*Listener{l}
		}
		return nil
	})
}

// FirstRefused returns the least key of the refused listens. Configurations that exist come first, because frameworks
// listen to many that do not.
func (l *Listener) FirstRefused() (first catalog.Key, found bool) {
	s := l.store
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	if l.refused == 0 {
		return first, false
	}
	firstExists := false
	for tp, e := range l.entries {
		if e.flags&refused == 0 {
			continue
		}
		key := tp.key()
		exists := s.catalog.Get(key).Exists()
		if !found || exists && !firstExists || exists == firstExists && key.Compare(first) < 0 {
			first = key
			firstExists = exists
			found = true
		}
	}
	return first, found
}

// RefusePoll records the keys of a long poll that its client may not read. The caller calls end when it has answered the poll.
func (s *Store) RefusePoll(client catalog.Client, keys []Known) (end func()) {
	l := s.resumePoll(client, keys)
	l.Refuse(keys...)
	return func() { l.pausePoll(false) }
}

func (t *table) refuse(e *entry) {
	if e.flags&refused == 0 {
		e.listener.refused++
	}
	e.flags = e.flags&^pending | refused
	e.tries = 0
	t.setReports(e, 0)
}

// admit makes an entry an ordinary one.
func (t *table) admit(e *entry) {
	if e.flags&refused != 0 {
		e.listener.refused--
	}
	if e.flags&unproven != 0 {
		e.listener.unproven--
		t.unproven--
	}
	e.flags &^= refused | unproven
}
