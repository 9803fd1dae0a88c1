package catalog

import (
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/sealed"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// SealName is the name of a [Seal] in the log.
const SealName = "config/seal"

// Seal is the command that replaces parts of stored contents by sealed values, in all its configurations or none. It has neither
// those parts nor an MD5 of a former content, because the log keeps its last entry.
//
// The versions keep their numbers. Each current version that changes is also published again, so that the history has
// the author of the sealing, conditions notice it, and follower sites copy it.
type Seal struct {
	// At is the wall clock of the member that accepted the command, in milliseconds.
	At      int64          `json:"at"`
	Author  Author         `json:"author,omitzero"`
	Configs []SealedConfig `json:"configs"`
}

// SealedConfig is the part of a [Seal] for one configuration.
type SealedConfig struct {
	Key Key `json:"key"`
	// IfNewest is the ID of the newest version that the author has seen.
	IfNewest int64           `json:"ifNewest"`
	Message  string          `json:"message,omitempty"`
	Values   []string        `json:"values"`
	Versions []SealedVersion `json:"versions"`
}

// SealedVersion says where a version gets sealed values.
type SealedVersion struct {
	Number int64 `json:"number"`
	// Size is the length of the content before. An erasure or another sealing changes it.
	Size int `json:"size"`
	// Places has the start, the end and an index of [SealedConfig.Values] for each part, in the order of the content.
	Places [][3]int `json:"places"`
}

// ErrSealOvertaken is the error for a [Seal] whose configuration has changed since its author read it.
var ErrSealOvertaken = errors.New("the configuration has changed while it was being sealed")

// Content returns the content of a version after the sealing. ok is false if s was not made for that content.
func (s *SealedVersion) Content(before string, values []string) (after string, ok bool) {
	spans := make([]sealed.Span, len(s.Places))
	end := 0
	for i, p := range s.Places {
		if p[0] < end || p[1] <= p[0] || p[1] > len(before) || p[2] < 0 || p[2] >= len(values) {
			return "", false
		}
		spans[i] = sealed.Span{Start: p[0], End: p[1]}
		end = p[1]
	}
	return sealed.Replace(before, spans, func(i int) string { return values[s.Places[i][2]] }), len(before) == s.Size && len(spans) > 0
}

// CheckSealable returns an error if a configuration belongs to the primary site. config may be nil.
func (c *Catalog) CheckSealable(config *Config) error { return c.checkWritable(config) }

func (c *Catalog) seal(s *Seal) Applied {
	c.convert()
	p := &plan{lastID: c.LastID(), converted: true}
	replaced := map[Key][]*Version{}
	for i := range s.Configs {
		change := &s.Configs[i]
		old := c.Get(change.Key)
		if old == nil || old.Newest().ID != change.IfNewest || replaced[old.Key] != nil {
			return Applied{Err: ErrSealOvertaken}
		}
		if err := c.checkWritable(old); err != nil {
			return Applied{Err: err}
		}
		next, ok := change.rewrite(old)
		if !ok {
			return Applied{Err: ErrSealOvertaken}
		}
		for n, v := range old.Versions {
			rewritten := next.Versions[n]
			if rewritten == v {
				continue
			}
			replaced[old.Key] = append(replaced[old.Key], v)
			if !old.isOld(v) {
				p.write = &Write{At: s.At, Author: s.Author, Message: change.Message}
				if v.Gray != nil {
					p.write.MessageCode = v.MessageCode // it may have the name of the release
				}
				again := rewritten.withContent(rewritten.Content, rewritten.MD5)
				again.Op = Updated
				again.CopyOf = 0
				p.add(next, &Change{}, again, true)
			}
		}
		p.changed = append(p.changed, next)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, next := range p.changed {
		c.put(next)
		for _, v := range replaced[next.Key] {
			c.noteErasure(next.Key, v)
			c.erasedSums[next.Key] = append(c.erasedSums[next.Key], v.MD5)
		}
	}
	c.lastID = p.lastID
	return Applied{Events: p.events, Purges: true}
}

// rewrite returns a clone of c whose Versions have the sealed contents.
func (s *SealedConfig) rewrite(c *Config) (next *Config, ok bool) {
	next = c.clone()
	shared := map[MD5]string{} // equal contents share their memory
	for i := range s.Versions {
		at := slices.IndexFunc(c.Versions, func(v *Version) bool { return v.Number == s.Versions[i].Number })
		if at < 0 { // it was pruned meanwhile
			continue
		}
		content, ok := s.Versions[i].Content(c.Versions[at].Content, s.Values)
		if !ok {
			return nil, false
		}
		sum := Sum(content)
		if shared[sum] != content {
			shared[sum] = content
		}
		next.Versions[at] = c.Versions[at].withContent(shared[sum], sum)
		next.Versions[at].wasSealed = true
	}
	return next, true
}

// checkNotSealedSince refuses a publish whose checks have not seen the latest sealing of c, because it may have the clear text.
func (w *Write) checkNotSealedSince(c *Config, change *Change) error {
	if w.Seen == 0 || change.Action != Publish || len(c.Versions) == 0 || c.Newest().ID <= w.Seen {
		return nil
	}
	if c.newest(func(v *Version) bool { return v.wasSealed && v.ID > w.Seen }) == nil {
		return nil
	}
	return command.Refusal(command.ConfigConflict, change.Gray.Name(), c.Key.String(), phrase.New("sealed-meanwhile",
		"values of %{name}s have just been sealed; read it again", "{name} 中的值刚刚被密封，请重新打开后再操作。", c.Key))
}

// LostContent reports whether an erasure or a sealing has made or changed v. Other sites and backups may have the former content.
func (v *Version) LostContent() bool { return v.IsErased() || v.wasSealed }

// withContent returns a copy of v with another content, whose MD5 is sum.
func (v *Version) withContent(content string, sum MD5) *Version {
	r := v.record()
	r.Content = ""
	next := r.version()
	next.Content, next.MD5 = content, sum
	return next
}
