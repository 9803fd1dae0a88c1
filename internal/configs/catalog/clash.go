package catalog

import (
	"maps"
	"slices"
)

// This file compares a key of the primary site with one that a follower has for itself.

// Supersedes reports whether the current versions and the last change of c are copies of versions in k. c must exist.
func (k *CopiedKey) Supersedes(c *Config) bool {
	for _, v := range c.Versions {
		if c.isOld(v) && v != c.Newest() {
			continue
		}
		isSource := func(r versionRecord) bool {
			return r.At == v.At && r.Content == v.Content && origin(r.At, r.Gray, r.Author, r.Message, r.MessageCode) == v.origin()
		}
		if !slices.ContainsFunc(k.Versions, isSource) {
			return false
		}
	}
	return true
}

// Served describes what the primary site serves under a key.
type Served struct {
	// NewestID is the primary's ID of the newest version, or 0 if that was not sent.
	NewestID int64
	sums     map[string]string // the MD5 of each release, by name
}

// Served returns what k serves.
func (k *CopiedKey) Served() Served {
	s := Served{sums: map[string]string{}}
	maps.Copy(s.sums, k.Sums)
	for _, name := range k.Live {
		if r := k.live(name); r != nil {
			s.sums[name] = Sum(r.Content).String()
		}
	}
	if n := len(k.Versions); n > 0 {
		s.NewestID = k.Versions[n-1].ID
	}
	return s
}

// Matches reports whether c has the same releases with the same contents. c must exist.
func (s Served) Matches(c *Config) bool {
	names := c.liveNames()
	return len(names) == len(s.sums) && !slices.ContainsFunc(names, func(name string) bool { return s.sums[name] != c.Live(name).MD5.String() })
}

// Arrival is a copy of a key that did not exist at the follower when it was compared.
type Arrival struct {
	Key    Key
	Served Served
	// afterID is the ID of the key's newest version at that time, and first the origin of the first version of the copy.
	afterID int64
	first   string
}

// ArrivalAfter describes the copy k, which has versions, for a key that is absent or deleted. c may be nil.
func (k *CopiedKey) ArrivalAfter(c *Config) Arrival {
	a := Arrival{Key: k.Key, Served: k.Served()}
	if i := slices.IndexFunc(k.Versions, func(r versionRecord) bool { return r.Op != Deleted }); i >= 0 {
		r := &k.Versions[i]
		a.first = origin(r.At, r.Gray, r.Author, r.Message, r.MessageCode)
	}
	if c != nil {
		a.afterID = c.Versions[len(c.Versions)-1].ID
	}
	return a
}

// Replaced returns the normal version that a client has published between the comparison and the copy, if the copy has
// replaced it by another content. Otherwise it returns nil. c is the key after the copy, and may be nil.
func (a Arrival) Replaced(c *Config) *Version {
	first := c.newest(func(v *Version) bool { return v.ID > a.afterID && v.origin() == a.first })
	own := c.NormalBefore(first)
	if own == nil || own.ID <= a.afterID || !own.HasContent() || own.hasContentOf(c.Current) || own.origin() == a.first {
		return nil
	}
	return own
}
