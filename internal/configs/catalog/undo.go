package catalog

import "slices"

// UndoSince returns the changes that give c and its gray releases the state that they had at a moment,
// for which c has no [Moment.Misdated] version. Each change has the present version as its condition.
// known is false if the history no longer shows that state. For an erased version, the change is a rollback,
// which a write refuses.
func (c *Config) UndoSince(m Moment) (changes []Change, known bool) {
	cut := c.indexAfter(m)
	if cut < 0 {
		return nil, true
	}
	former := map[string]*Version{} // by release; nil if it did not exist
	names := []string{""}
	for _, v := range c.Versions {
		if !slices.Contains(names, v.GrayName()) {
			names = append(names, v.GrayName())
		}
	}
	for _, name := range names {
		former[name], known = c.liveBefore(cut, name)
		if !known {
			return nil, false
		}
	}
	// Deleting the normal version ends the gray releases too.
	deletesAll := former[""] == nil && c.Current != nil
	if deletesAll {
		changes = append(changes, Change{Action: Delete, Key: c.Key, IfVersion: new(c.Current.Number)})
	}
	var publishes []Change // follow the deletions, which make room for gray releases
	for _, name := range names {
		present := c.Live(name)
		if deletesAll {
			present = nil
		}
		switch wanted := former[name]; {
		case wanted == nil && present != nil:
			changes = append(changes, Change{Action: Delete, Key: c.Key, GrayName: name, IfVersion: new(present.Number)})
		case wanted != nil && !wanted.sameAs(present):
			publishes = append(publishes, wanted.republish(c.Key, present))
		}
	}
	return append(changes, publishes...), true
}

// indexAfter returns the index of the first version after a moment, or -1.
func (c *Config) indexAfter(m Moment) int {
	return slices.IndexFunc(c.Versions, func(v *Version) bool {
		after, _ := m.isAfter(v)
		return after
	})
}

// FirstAfter returns the first version after a moment, or nil.
func (c *Config) FirstAfter(m Moment) *Version {
	cut := c.indexAfter(m)
	if cut < 0 {
		return nil
	}
	return c.Versions[cut]
}

// ReleaseStart returns the oldest stored version of the gray release that had a name just before v, or nil if there was none.
func (c *Config) ReleaseStart(name string, v *Version) (first *Version) {
	for _, earlier := range slices.Backward(c.Versions) {
		if earlier.Number >= v.Number || earlier.GrayName() != name {
			continue
		}
		if earlier.Op == Deleted {
			break
		}
		first = earlier
	}
	return first
}

// liveBefore returns the version that a release had before the version with the index cut was added, or
// nil if the release did not exist then. known is false if that version may have been pruned.
func (c *Config) liveBefore(cut int, release string) (live *Version, known bool) {
	// Pruning takes the oldest versions first, so no later version of this release is missing, unless a base has held this one.
	for _, v := range slices.Backward(c.Versions[:cut]) {
		if v.GrayName() != release {
			continue
		}
		if c.isStranded(v) && c.Versions[cut].Number != v.Number+1 {
			return nil, false
		}
		if v.Op == Deleted {
			return nil, true
		}
		return v, true
	}
	var previous int64
	if cut > 0 {
		previous = c.Versions[cut-1].Number
	}
	for _, v := range c.Versions[cut:] {
		if v.Number != previous+1 {
			return nil, false
		}
		if v.GrayName() == release {
			return nil, v.Op == Created
		}
		previous = v.Number
	}
	return nil, true
}

// sameAs reports whether publishing v over other would change nothing. other may be nil.
func (v *Version) sameAs(other *Version) bool {
	return other != nil && v.Content == other.Content && v.DataKey == other.DataKey && v.attributes == other.attributes &&
		(v.Gray == nil || *v.Gray == *other.Gray)
}

// republish returns the change that replaces present, which may be nil, with a copy of v.
func (v *Version) republish(key Key, present *Version) Change {
	change := Change{Key: key, IfVersion: new(int64(0))}
	if present != nil {
		change.IfVersion = new(present.Number)
	}
	// A rollback needs no content in the log, but restores no other attribute than the type.
	a := v.Attributes()
	if v.IsErased() || v.Gray == nil && (present == nil || (Patch{Type: &a.Type}).onto(present) == a) {
		change.Action = Rollback
		change.ToVersion = v.Number
		return change
	}
	change.Content = v.Content
	change.DataKey = v.DataKey
	change.Gray = v.Gray
	change.Patch = Patch{Type: &a.Type, App: &a.App, Description: &a.Description, Tags: &a.Tags, Use: &a.Use, Effect: &a.Effect, Schema: &a.Schema}
	change.Patch.ReleasedOff = &a.ReleasedOff
	return change
}
