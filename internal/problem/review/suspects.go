package review

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// addSuspectsOf adds the versions that an entry suspects, and reports whether any was new.
func (r *Record) addSuspectsOf(p *problem.Problem) bool {
	if p.Config == nil || p.Incident == "" {
		return false
	}
	before := len(r.Suspects)
	for _, c := range append([]problem.Config{*p.Config}, p.OtherConfigs...) {
		if !slices.Contains(p.Changed, c) {
			r.addSuspect(opsv1.SuspectedVersion{
				ConfigKey:     opsv1.ConfigKey{Namespace: c.Namespace, Group: c.Group, DataID: c.DataID},
				VersionChange: opsv1.VersionChange{Version: c.Version, Gray: c.Gray},
			})
		}
	}
	return len(r.Suspects) > before
}

func (r *Record) addSuspect(s opsv1.SuspectedVersion) {
	i := slices.IndexFunc(r.Suspects, func(old opsv1.SuspectedVersion) bool { return old.ConfigKey == s.ConfigKey && old.Version == s.Version })
	switch {
	case i < 0 && len(r.Suspects) < maxSuspects:
		r.Suspects = append(r.Suspects, s)
	case i >= 0 && s.Next != nil:
		r.Suspects[i] = s
	}
}

// describeSuspects adds who has published the suspected versions, and who has replaced them. The record keeps both, because
// it may outlast the versions.
func (r *Record) describeSuspects(find func(catalog.Key) *catalog.Config) {
	for i := range r.Suspects {
		s := &r.Suspects[i]
		c := find(catalog.Key(s.ConfigKey))
		if c == nil || s.Next != nil {
			continue
		}
		v := c.Version(s.Version)
		if v == nil || s.Time != 0 && s.Time != v.StoredAt() { // after a restore, the number may belong to another version
			continue
		}
		s.VersionChange = changeOf(c, v)
		if next := successor(c.Versions, v); next != nil {
			s.Next = new(changeOf(c, next))
		}
	}
}

// successor returns the version that took the content of v out of use, or nil. A promotion keeps it in use.
func successor(versions []*catalog.Version, v *catalog.Version) *catalog.Version {
	for _, later := range versions {
		if v.Gray != nil && later.Gray == nil && later.CopyOf == v.Number {
			v = later
		}
	}
	for _, later := range versions {
		isSame := v.HasContent() && later.MD5 == v.MD5
		if later.Number > v.Number && later.GrayName() == v.GrayName() && !isSame {
			return later
		}
	}
	return nil
}

func changeOf(c *catalog.Config, v *catalog.Version) opsv1.VersionChange {
	change := opsv1.VersionChange{Version: v.Number, Time: v.StoredAt(), By: v.Author().Name(), Gray: v.GrayName(), Deleted: v.Op == catalog.Deleted}
	if source := c.Version(v.CopyOf); source == nil || source.Gray == nil { // otherwise it is a promotion
		change.CopyOf = v.CopyOf
	}
	return change
}
