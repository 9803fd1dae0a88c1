package catalog

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// This file keeps a restore from bringing erased contents back.

// erasures counts how often each version has lost a content, by [erasureID]. An entry outlasts its version, because backups do.
// Only a standalone server restores a backup over its data, so members do not compare the entries.
type erasures map[string]int

// publish identifies the publish that has made a version. It leaves out the message, which the conversion to format 9 changes.
func (v *Version) publish() string { return origin(v.At, v.Gray, v.Author(), "", "") }

// erasureID identifies a version in all backups, without revealing anything about its content.
func erasureID(key Key, v *Version) string {
	text, _ := json.Marshal([]any{key, v.publish()}) // these types always encode
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// noteErasure records that a version loses its content, or a part of it.
func (s *state) noteErasure(key Key, v *Version) { s.erasures[erasureID(key, v)]++ }

// noteUnrecordedErasures records the erasures of a snapshot from before v1.5, which has only the erased versions.
func (s *state) noteUnrecordedErasures() {
	for key, c := range s.erased {
		for _, v := range c.Versions {
			if v.IsErased() && s.erasures[erasureID(key, v)] == 0 {
				s.noteErasure(key, v)
			}
		}
	}
}

// RepeatErasures copies a backup to w, without the contents that c has erased since. A configuration of the backup that
// serves such a content is replaced by the one in c, and its key is returned.
func (c *Catalog) RepeatErasures(w io.Writer, backup io.Reader) (kept []Key, err error) {
	var seen bytes.Buffer
	var first record
	if err := newRecordReader(io.TeeReader(backup, &seen)).read(&first); err != nil {
		return nil, fmt.Errorf("read configurations: %w", err)
	}
	backup = io.MultiReader(&seen, backup)
	if first.Catalog != nil && !c.hasErasedSince(first.Catalog.Erasures) {
		_, err := io.Copy(w, backup)
		return nil, err
	}
	restored, err := readState(newRecordReader(backup))
	if err != nil {
		return nil, fmt.Errorf("read configurations: %w", err)
	}
	next := &Catalog{state: restored}
	if c.IsConverted() { // a configuration that stays has the facts of format 9
		next.convert()
	}
	kept = next.repeatErasuresOf(c)
	next.lastID = max(next.lastID, usedWithoutKeys)
	return kept, next.Snapshot(Whole)(w)
}

// hasErasedSince reports whether c has an erasure that a backup lacks.
func (c *Catalog) hasErasedSince(backup erasures) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for id, count := range c.erasures {
		if count > backup[id] {
			return true
		}
	}
	return false
}

// repeatErasuresOf changes a catalog that nobody else uses yet.
func (c *Catalog) repeatErasuresOf(present *Catalog) (kept []Key) {
	configs := c.List("", "")
	present.mu.RLock()
	defer present.mu.RUnlock()
	for _, config := range configs {
		own := &Config{Key: config.Key}
		if s := present.slots[config.Key]; s != nil {
			own = s.config
		}
		lost := config.erasedSince(own, func(id string) bool { return present.erasures[id] > c.erasures[id] })
		switch {
		case len(lost) == 0:
		case slices.ContainsFunc(lost, func(v *Version) bool { return !config.isOld(v) }):
			c.put(&Config{Key: config.Key})
			c.put(c.withFreeIDs(own))
			kept = append(kept, config.Key)
		default:
			c.put(config.without(lost, own))
		}
	}
	for id, count := range present.erasures {
		c.erasures[id] = max(c.erasures[id], count)
	}
	return kept
}

// erasedSince returns the versions of a backup's c that have an erased content, except for those that own still has.
func (c *Config) erasedSince(own *Config, isErased func(id string) bool) []*Version {
	sums := map[MD5]bool{}
	for _, v := range c.Versions {
		if v.HasContent() && isErased(erasureID(c.Key, v)) && !own.keeps(v) {
			sums[v.MD5] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Versions), func(v *Version) bool { return !sums[v.MD5] || own.keeps(v) })
}

// keeps reports whether c has a version of a backup with the same content.
func (c *Config) keeps(v *Version) bool {
	return c.newest(func(o *Version) bool { return o.MD5 == v.MD5 && o.publish() == v.publish() }) != nil
}

// without returns c without the contents of some old versions. If own has only lost a part of such a content, c gets the rest.
func (c *Config) without(lost []*Version, own *Config) *Config {
	next := c.clone()
	for i, v := range c.Versions {
		if !slices.Contains(lost, v) {
			continue
		}
		next.Versions[i] = v.erased()
		rest := own.Version(v.Number)
		if rest != nil && rest.ID == v.ID && rest.publish() == v.publish() {
			next.Versions[i] = rest
		}
	}
	return next
}

// withFreeIDs returns a configuration of another catalog with IDs that s does not use. It has the same ones unless
// the two catalogs have given an ID to different versions, as they do after a restore.
func (s *state) withFreeIDs(c *Config) *Config {
	if b := c.bases(); b.Taken > 0 { // followers compare everything after a restore, so they need none of these IDs
		b.IDs, b.Taken = nil, 0
		c = c.clone()
		c.Bases = &b
	}
	if !slices.ContainsFunc(c.Versions, func(v *Version) bool { return s.byID[v.ID] != nil || s.byID[v.ConfigID] != nil }) {
		for _, v := range c.Versions {
			s.lastID = max(s.lastID, v.ID, v.ConfigID)
		}
		return c
	}
	ids := map[int64]int64{}
	free := func(id int64) int64 {
		if ids[id] == 0 {
			s.lastID++
			ids[id] = s.lastID
		}
		return ids[id]
	}
	next := c.clone()
	next.Current, next.Gray, next.Versions = nil, nil, nil
	for _, v := range c.Versions {
		r := v.record()
		r.ConfigID = free(r.ConfigID)
		r.ID = free(r.ID)
		next.add(r.version())
	}
	next.ID = free(c.ID)
	return next
}
