package catalog

import (
	"sync"
	"weak"

	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
)

// Opener is a caller that may have the permission to open sealed values. The nil Opener has none.
type Opener interface {
	// MayOpen is about the values that were sealed for a configuration. It must not block.
	MayOpen(namespace, group, dataID string) bool
}

// Opening is what the keys of a ring make of a version with sealed values.
type Opening struct {
	// Names has the configurations for which the values were sealed, each once.
	Names []sealed.Name
	// MD5 is that of the opened content. It tests guesses of the values, so only those who may open them may learn anything from it.
	MD5 MD5
	// Err is a [*sealed.Error] if a value cannot be opened. The other fields are then empty.
	Err error

	ring   *sealed.Ring
	stored *Version
	first  sync.Once
	mu     sync.Mutex // guards opened
	opened weak.Pointer[Version]
}

// Opening returns nil if v is nil or has no sealed values, or if there are no keys. Only the first call reads the content.
func (v *Version) Opening(ring *sealed.Ring) *Opening {
	if ring == nil || v == nil || v.isPlain.Load() {
		return nil
	}
	o := v.opening.Load()
	if o == nil && !sealed.Has(v.Content) {
		v.isPlain.Store(true)
		return nil
	}
	if o == nil || o.ring != ring {
		v.opening.CompareAndSwap(o, &Opening{ring: ring, stored: v})
		o = v.opening.Load()
	}
	o.first.Do(func() {
		var content string
		content, o.Names, o.Err = o.ring.Open(v.Content)
		if o.Err == nil {
			o.MD5 = Sum(content)
			o.keep(content)
		}
	})
	return o
}

// Forbidden returns a name whose values an opener may not open.
func (o *Opening) Forbidden(by Opener) (name Key, found bool) {
	for _, name := range o.Names {
		if by == nil || !by.MayOpen(name.Namespace, name.Group, name.DataID) {
			return Key(name), true
		}
	}
	return Key{}, false
}

// Allows reports whether an opener gets the opened content.
func (o *Opening) Allows(by Opener) bool {
	_, isForbidden := o.Forbidden(by)
	return o.Err == nil && !isForbidden
}

// Version returns the version with the opened content and its MD5. Err must be nil. Like the bytes of [Version.Encoded], the result
// is shared until the garbage collector finds it unused.
func (o *Opening) Version() *Version {
	o.mu.Lock()
	defer o.mu.Unlock()
	if v := o.opened.Value(); v != nil {
		return v
	}
	content, _, _ := o.ring.Open(o.stored.Content) // it has succeeded before
	return o.keep(content)
}

func (o *Opening) keep(content string) *Version {
	v := o.stored.withContent(content, o.MD5)
	o.opened = weak.Make(v)
	return v
}

// SumFor returns the MD5 of the content that an opener gets for v, which may be nil. If it gets none, because it may not
// open v, then ok is false and no content has the sum.
func (v *Version) SumFor(ring *sealed.Ring, by Opener) (sum MD5, ok bool) {
	switch o := v.Opening(ring); {
	case o == nil:
		return v.Sum(), true
	case o.Allows(by):
		return o.MD5, true
	}
	return unknownMD5(), false
}

// StoredMD5 turns the MD5 that a client states into that of the stored version, so that reports have no MD5 of an opened
// content. wanted is the version that the client gets, and by is nil for a client that may not read c. c may be nil.
func (c *Config) StoredMD5(stated MD5, wanted *Version, ring *sealed.Ring, by Opener) MD5 {
	if ring == nil || c == nil || stated == (MD5{}) {
		return stated
	}
	has := func(v *Version) bool {
		sum, ok := v.SumFor(ring, by)
		return by != nil && ok && sum == stated
	}
	if has(wanted) {
		return wanted.MD5
	}
	// The oldest version counts. Otherwise a writer could publish guesses of a password, and see which one a client seems to have.
	hasSealed := false
	for _, v := range c.Versions {
		if has(v) {
			return v.MD5
		}
		hasSealed = hasSealed || v.Opening(ring) != nil
	}
	if hasSealed {
		return unknownMD5()
	}
	return stated
}

// MaySelect reports whether a client may get a version with this rule. r is nil for a normal version. A percentage may
// grow, so it counts for all clients.
func (r *Rule) MaySelect(key Key, client *Client) bool {
	return r == nil || r.Percent > 0 || r.matches(key, client)
}
