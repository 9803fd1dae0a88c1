package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file has the two ends of the link between sites: the primary lists its changes with
// [Catalog.ChangesSince], and a follower stores them with [Catalog.ApplyCopy].

// Changes is one consistent state of the keys that have changed after a version ID.
type Changes struct {
	// LastID is the newest version ID. LastTime is the time of that version, or 0 if it was pruned.
	LastID, LastTime int64
	// Complete is true if Configs also has every unchanged key that exists.
	Complete bool
	Configs  []*Config
}

// ChangesSince returns the keys that have a version with a higher ID than id. IDs have no gaps, so
// a missing one shows that a version was pruned, which may have been a deletion. The result is
// then complete, as it is for the ID 0.
func (c *Catalog) ChangesSince(id int64) Changes {
	c.mu.RLock()
	changes := Changes{LastID: c.lastID}
	changes.LastTime, _ = c.timeOf(c.lastID)
	configs, ok := c.changedSince(id)
	if !ok {
		changes.Complete = true
		configs = c.unordered()
	}
	c.mu.RUnlock()
	changes.Configs = slices.DeleteFunc(configs, func(config *Config) bool {
		return !config.Exists() && config.Versions[len(config.Versions)-1].ID <= id
	})
	return changes
}

// changedSince returns the keys with a higher ID than id. ok is false if one of these IDs is missing.
func (s *state) changedSince(id int64) (configs []*Config, ok bool) {
	if id <= 0 {
		return nil, false
	}
	seen := map[*slot]bool{}
	for next := id + 1; next <= s.lastID; next++ {
		at := s.byID[next]
		if at == nil {
			return nil, false
		}
		if !seen[at] {
			seen[at] = true
			configs = append(configs, at.config)
		}
	}
	return configs, true
}

// timeOf returns the time of the version with an ID. inUse is false if nothing has that ID. The time
// is 0 if the ID is not that of a version.
func (s *state) timeOf(id int64) (at int64, inUse bool) {
	owner := s.byID[id]
	if owner == nil {
		return 0, false
	}
	if v := owner.config.newest(func(v *Version) bool { return v.ID == id }); v != nil {
		return v.At, true
	}
	return 0, true
}

// Reached returns the newest version ID, and reports whether an earlier [Changes] with this LastID and
// LastTime can have come from the catalog. It cannot if the catalog has returned to an older state since.
// A version that was pruned proves nothing, so ok is then true.
func (c *Catalog) Reached(id, at int64) (lastID int64, ok bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	actual, inUse := c.timeOf(id)
	return c.lastID, id <= c.lastID && (at == 0 || !inUse || actual == at)
}

// Copy is a set of keys from the primary site. They take effect together or not at all.
type Copy struct {
	// At is the time of the follower, in milliseconds.
	At int64
	// Primary is the name of the primary site.
	Primary string
	Limits  Limits
	Keys    []*CopiedKey
	// SetBack is like [Write.SetBack]: versions keep the times that they have at the primary.
	SetBack bool
	// Converts is true if the copy converts the catalog first. It must be if a key is [CopiedKey.Converted].
	Converts bool
}

// ErrCopyIncomplete is the error for a [Copy] that relies on a version that the catalog lacks.
var ErrCopyIncomplete = errors.New("the changes from the primary site refer to a version that this site does not have")

// ApplyCopy stores a copy, and marks its keys as followed. The contents that it replaces or deletes
// become old versions. Like [Catalog.Apply], only the one writer may call it.
func (c *Catalog) ApplyCopy(cp *Copy) Applied {
	if cp.Converts {
		c.convert()
	}
	c.mu.RLock()
	p := &plan{lastID: c.lastID, converted: c.converted || cp.Converts}
	before := c.usage
	c.mu.RUnlock()

	after := before
	seen := make(map[Key]bool, len(cp.Keys))
	for _, k := range cp.Keys {
		key := k.Key.Canonical()
		if seen[key] {
			return Applied{Err: fmt.Errorf("the data from the primary site contains %s twice", key)}
		}
		seen[key] = true
		old := c.Get(key)
		if old.Exists() && !old.Followed && k.Mark == nil && len(k.Live) == 0 {
			continue // a deletion at the primary does not concern a local key of the same name
		}
		next := cmp.Or(old, &Config{Key: key}).clone()
		if err := p.copyKey(next, k, cp); err != nil {
			return Applied{Err: fmt.Errorf("%s: %w", key, err)}
		}
		if len(next.Versions) == 0 {
			continue
		}
		next.keepNewest(cp.Limits.Versions)
		p.changed = append(p.changed, next)
		after.replace(old, next)
	}
	if err := cp.Limits.check(before, after); err != nil {
		return Applied{Err: err}
	}
	for i := range p.events {
		p.events[i].Written = cp.At
	}
	c.store(p)
	return Applied{Events: p.events}
}

// copyKey gives c, which is not stored yet, the state of k.
func (p *plan) copyKey(c *Config, k *CopiedKey, cp *Copy) error {
	if k.Mark != nil {
		c.Followed = *k.Mark
		return nil
	}
	c.Followed = true
	c.Own = false
	first := len(c.Versions)
	for i := range k.Versions {
		r := k.Versions[i]
		if p.converted && !k.Converted {
			r.convert(c.Key)
		}
		p.copyVersion(c, &r, cp.SetBack)
	}
	p.write = &Write{At: cp.At, Author: Author{API: "site"}, Message: "not at the primary site " + cp.Primary, SetBack: cp.SetBack}
	for _, name := range c.liveNames() {
		if !slices.Contains(k.Live, name) {
			p.end(c, &Change{}, c.Live(name))
		}
	}
	if len(c.liveNames()) != len(k.Live) {
		return ErrCopyIncomplete
	}
	c.Source = k.Source
	switch {
	case p.converted && k.Converted:
		c.setBases(k.basesIn(c))
	case p.converted: // the primary runs v1.4
		c.setFirstBases(c.Versions[first:])
	}
	return nil
}

// copyVersion adds a version with its author and time, and with its number unless c has used that.
func (p *plan) copyVersion(c *Config, r *versionRecord, setBack bool) {
	p.write = &Write{At: r.At, Author: r.Author, Message: r.Message, MessageCode: r.MessageCode, SetBack: setBack, Format8: !p.converted}
	change := &Change{}
	sameNumber := c.last < r.Number
	c.last = max(c.last, r.Number-1)
	if r.Op == Deleted {
		p.end(c, change, c.Live(r.Gray.Name()))
		return
	}
	v := &Version{
		Gray: r.Gray, Content: r.Content, MD5: Sum(r.Content), DataKey: r.DataKey, attributes: unique.Make(r.Attributes),
		Warning: r.Warning, WarningCode: r.WarningCode,
	}
	if sameNumber {
		v.CopyOf = r.CopyOf
	}
	p.publish(c, change, v)
}

// KeepOwn sets [Config.Own] on each existing key that is no copy. Only the one writer may call it.
func (c *Catalog) KeepOwn() {
	c.mu.RLock()
	p := &plan{lastID: c.lastID}
	configs := c.unordered()
	c.mu.RUnlock()
	for _, config := range configs {
		if config.Exists() && !config.Followed && !config.Own {
			next := config.clone()
			next.Own = true
			p.changed = append(p.changed, next)
		}
	}
	c.store(p)
}

// SetPrimary makes the followed keys read-only. primary describes the site at which they can be
// changed; the empty text makes them writable again. Writes depend on this value, so it must come from
// the log.
func (c *Catalog) SetPrimary(primary string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.primary = primary
}

// checkWritable returns an error if a configuration belongs to the primary site. config may be nil.
func (c *Catalog) checkWritable(config *Config) error {
	if !config.Exists() || !config.Followed {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.primary == "" {
		return nil
	}
	return ErrReadOnly(config.Key, c.primary)
}

// ErrReadOnly returns the error for a change of a key that belongs to the primary site.
func ErrReadOnly(key Key, primary string) error {
	return command.Refusal(command.InvalidArgument, "", key.String(),
		phrase.New("site-read-only", "%s is read-only at this site; change it at the primary site %{site}s",
			"这些数据在本站点是只读的，请到主站点 {site} 修改。", key, primary))
}
