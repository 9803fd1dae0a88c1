package configs

import (
	"weak"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file opens sealed values for clients. The table of listeners has the MD5s that clients state, so sealing a content changes
// nothing for them. Whatever leaves the table has the MD5 of the stored version instead; see [Listener.storedMD5].

// SecretError is the error for a caller that lacks the permission for the values that were sealed for a configuration.
type SecretError struct{ For catalog.Key }

// Error names the configuration.
func (e *SecretError) Error() string {
	return "you have no permission for the sealed values of " + e.For.String()
}

// Open returns a version of a key with the content that applications get. It is v itself without sealed values. The error is a
// [*SecretError], or has the code Unavailable. The caller has checked the permission to read.
func (s *Store) Open(key catalog.Key, v *catalog.Version, by catalog.Opener) (*catalog.Version, error) {
	o := v.Opening(s.ring())
	if o == nil {
		return v, nil
	}
	if o.Err != nil {
		return nil, command.Refusal(command.Unavailable, "", "", phrase.New("in-config", "%{name}.600s: %{cause}v", "{name}：{cause}", key, whyUnopened(o.Err)))
	}
	if name, found := o.Forbidden(by); found {
		return nil, &SecretError{name}
	}
	return o.Version(), nil
}

// OpenedValue is a sealed value of a version, with the bytes that it holds.
type OpenedValue struct {
	sealed.Value
	Text string
}

// OpenValues is like [Store.Open], but also returns each sealed value of v.
func (s *Store) OpenValues(key catalog.Key, v *catalog.Version, by catalog.Opener) (opened *catalog.Version, values []OpenedValue, err error) {
	if opened, err = s.Open(key, v, by); err != nil || opened == v {
		return opened, nil, err
	}
	for value := range sealed.Values(v.Content) {
		text, err := s.ring().Text(value)
		if err != nil {
			return nil, nil, err
		}
		values = append(values, OpenedValue{value, text})
	}
	return opened, values, nil
}

// TranslateCondition lets the MD5 of an opened content stand for its version in c.IfMD5, if the author may open that version.
// For others, a success would confirm a guess.
func (s *Store) TranslateCondition(c *catalog.Change, by catalog.Opener) {
	if c.IfMD5 == "" {
		return
	}
	v := s.catalog.Get(c.Key).Live(c.Gray.Name())
	if o := v.Opening(s.ring()); o != nil && o.Allows(by) && c.IfMD5 == o.MD5.String() {
		c.IfMD5 = v.MD5.String()
	}
}

// OpenAs replaces [catalog.Client.Opener], for a client that has logged in again.
func (l *Listener) OpenAs(by catalog.Opener) {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	l.opener = by
}

// Unopened returns a name whose sealed values keep the client from getting a configuration.
func (l *Listener) Unopened(key catalog.Key) (name catalog.Key, found bool) {
	l.store.table.mu.Lock()
	defer l.store.table.mu.Unlock()
	return l.unopened(key)
}

func (l *Listener) unopened(key catalog.Key) (name catalog.Key, found bool) {
	o := l.store.catalog.Get(key).Choose(&l.client).Opening(l.store.ring())
	if o == nil {
		return name, false
	}
	return o.Forbidden(l.opener)
}

// sumOf returns the MD5 of the content that the client gets of c, which may be nil. ok is false if it may not open that content.
// The caller holds the table's lock.
func (l *Listener) sumOf(c *catalog.Config) (sum catalog.MD5, ok bool) {
	return c.Choose(&l.client).SumFor(l.store.ring(), l.opener)
}

// refuseUnopened refuses an entry whose client may not open the version that it gets. The caller holds the table's lock.
func (s *Store) refuseUnopened(e *entry) {
	s.table.refuse(e)
	if name, found := e.listener.unopened(e.topic.key()); found {
		s.noteRefusal(e.topic.key(), &e.listener.client, name)
	}
}

// storedMD5 is [catalog.Config.StoredMD5] for a sum that the client of an entry has stated. The caller holds the table's lock.
func (l *Listener) storedMD5(e *entry, stated catalog.MD5) catalog.MD5 {
	if l.store.ring() == nil {
		return stated
	}
	c := l.store.catalog.Get(e.topic.key())
	return l.storedMD5In(c, c.Choose(&l.client), e, stated)
}

// storedMD5In is [Listener.storedMD5] for a caller that has the entry's configuration, and the version that its client gets.
func (l *Listener) storedMD5In(c *catalog.Config, wanted *catalog.Version, e *entry, stated catalog.MD5) catalog.MD5 {
	ring := l.store.ring()
	if e.flags&refused != 0 {
		return c.StoredMD5(stated, wanted, ring, nil)
	}
	if o := wanted.Opening(ring); o != nil && l.couldOpen(o) && o.MD5 == stated {
		return wanted.MD5
	}
	return c.StoredMD5(stated, wanted, ring, l.opener)
}

// couldOpen reports whether the client may open a version, or could when this was last asked. Its MD5 is no secret from the client
// in either case, so a repeated report need not check the permissions of all listeners. The caller holds the table's lock.
func (l *Listener) couldOpen(o *catalog.Opening) bool {
	if l.opened.Value() == o {
		return true
	}
	if !o.Allows(l.opener) {
		return false
	}
	l.opened = weak.Make(o)
	return true
}
