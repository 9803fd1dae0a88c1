package sites

import (
	"context"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
)

// An erasure makes no version, so a position says nothing about it. Instead, a follower sends a digest of the erasures
// that it knows, and a primary with another digest answers with all of its erasures. The follower keeps them only in memory,
// so each new leader gets them again.

// noErasures is the digest of a site without erasures. It is short, because each request has it.
const noErasures = "0"

// erasures are those of a primary.
type erasures struct {
	Digest string                  `json:"digest"`
	Keys   []catalog.CopiedErasure `json:"keys,omitempty"`
}

// erasuresDigest identifies the erased and sealed versions of configs.
func erasuresDigest(configs []*catalog.Config) string {
	if len(configs) == 0 {
		return noErasures
	}
	var ids []int64
	for _, c := range configs {
		for _, v := range c.Versions {
			if v.LostContent() {
				ids = append(ids, v.ID, v.At) // IDs are used again after a restore
			}
			if v.LostContent() && v.HasContent() {
				ids = append(ids, int64(len(v.Content))) // each further sealing changes it
			}
		}
	}
	return digest(ids)
}

// lacksErasures reports whether a request asks for erasures, and does not know all of them.
func (s *Site) lacksErasures(req *Request) bool {
	return req.Erasures != "" && req.Erasures != erasuresDigest(s.deps.Configs.WithErasures())
}

// ownErasures returns the erasures of this site. It includes the keys that a follower excepts, because that follower
// may have copied them earlier.
func (s *Site) ownErasures() *erasures {
	configs := s.deps.Configs.WithErasures()
	all := &erasures{Digest: erasuresDigest(configs)}
	for _, c := range configs {
		all.Keys = append(all.Keys, s.deps.Configs.CopyErasure(c))
	}
	return all
}

// repeatErasures erases the contents that the primary has erased. It keeps for the next call what it cannot erase yet,
// such as a content that this site still serves.
func (p *puller) repeatErasures(ctx context.Context) (err error) {
	store := p.site.deps.Configs
	p.erasures.Keys = slices.DeleteFunc(p.erasures.Keys, func(e catalog.CopiedErasure) bool {
		if err != nil {
			return false
		}
		versions, isServed := e.VersionsIn(store.Peek(e.Key))
		if len(versions) > 0 {
			err = store.RepeatErasure(ctx, catalog.Erase{
				Key: e.Key, Versions: versions, Author: catalog.Author{API: "site"}, Message: "erased at the primary site",
			})
		}
		return err == nil && !isServed
	})
	return err
}
