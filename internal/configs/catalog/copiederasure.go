package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// This file lets a follower site repeat the erasures of its primary.

// CopiedErasure describes the erased versions of a key at the primary site.
type CopiedErasure struct {
	Key Key `json:"key"`
	// Origins has the origin of each erased or sealed version, which its copies share.
	Origins []string `json:"origins"`
	// Sums has the MD5s of the erased contents that the answering member still knows. They find the versions that a
	// follower had before it began to copy the key.
	Sums []string `json:"sums,omitempty"`
	// Kept has the origin and the MD5 of each version that keeps its content.
	Kept []string `json:"kept,omitempty"`
}

// origin identifies the publish that has made a version. Unlike the number and the ID, it is the same at all sites, also
// if each has imported the version by itself. Versions that one author has made in one millisecond can share it.
// It is also the same in all data formats.
func origin(at int64, gray *Rule, author Author, message string, code phrase.Code) string {
	if author.Imported != 0 {
		author = Author{Stated: author.Stated, StatedFrom: author.StatedFrom}
	}
	text, _ := json.Marshal([]any{at, gray.Name(), author, oldMessage(message, code)}) // these types always encode
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

func (v *Version) origin() string { return origin(v.At, v.Gray, v.Author(), v.Message, v.MessageCode) }

// WithErasures returns the configurations that have an erased or sealed version, in the order of their IDs.
func (c *Catalog) WithErasures() []*Config {
	c.mu.RLock()
	configs := slices.Collect(maps.Values(c.erased))
	c.mu.RUnlock()
	slices.SortFunc(configs, func(a, b *Config) int { return cmp.Compare(a.ID, b.ID) })
	return configs
}

// CopyErasure describes the erased versions of config for a follower.
func (c *Catalog) CopyErasure(config *Config) CopiedErasure {
	e := CopiedErasure{Key: config.Key}
	for _, v := range config.Versions {
		if v.LostContent() {
			e.Origins = append(e.Origins, v.origin())
		}
		if v.HasContent() {
			e.Kept = append(e.Kept, v.origin()+v.MD5.String())
		}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, sum := range c.erasedSums[config.Key] {
		e.Sums = append(e.Sums, sum.String())
	}
	return e
}

// VersionsIn returns the numbers of the old versions of c that have an erased content, except for the copies of
// versions that the primary keeps. isServed is true if c also serves such a content. c may be nil.
func (e *CopiedErasure) VersionsIn(c *Config) (old []int64, isServed bool) {
	if c == nil {
		return nil, false
	}
	sums := slices.Clone(e.Sums)
	var candidates []*Version
	for _, v := range c.Versions {
		origin := v.origin()
		if !v.HasContent() || slices.Contains(e.Kept, origin+v.MD5.String()) {
			continue
		}
		candidates = append(candidates, v)
		if slices.Contains(e.Origins, origin) {
			sums = append(sums, v.MD5.String())
		}
	}
	for _, v := range candidates {
		switch {
		case !slices.Contains(sums, v.MD5.String()):
		case c.isOld(v):
			old = append(old, v.Number)
		default:
			isServed = true
		}
	}
	return old, isServed
}
