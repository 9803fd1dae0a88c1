package judge

import (
	"math"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/problem"
)

// maxSuspicions limits the publications that are remembered as suspected.
const maxSuspicions = 1000

// Publication identifies a series of consecutive versions with the same content. For example, the steps of a rollout
// and its promotion are several versions, but one publication.
type Publication struct {
	Key catalog.Key `json:"key"`
	// Origin is the ID of the first of these versions.
	Origin int64 `json:"origin"`
}

// Version is the newest version of a publication.
type Version struct {
	Publication
	Number int64  `json:"number"`
	Gray   string `json:"gray,omitempty"`
	// Published is when the publication began.
	Published int64 `json:"published"`
	// RollbackTo is the number of the version to roll back to, or 0.
	RollbackTo int64 `json:"rollbackTo,omitempty"`
}

// liveVersions returns the versions that clients of a configuration get now, the normal one last. A deletion
// counts as a content. c may be nil.
func liveVersions(c *catalog.Config) []*catalog.Version {
	if c == nil {
		return nil
	}
	live := slices.Clone(c.Gray)
	if v := normalVersion(c, math.MaxInt64); v != nil {
		live = append(live, v)
	}
	return live
}

// normalVersion returns the last version that is not gray and was stored no later than by, or nil.
func normalVersion(c *catalog.Config, by int64) *catalog.Version {
	for _, v := range slices.Backward(c.Versions) {
		if v.Gray == nil && v.StoredAt() <= by {
			return v
		}
	}
	return nil
}

// originOf returns the first version of the publication that v belongs to.
func originOf(c *catalog.Config, v *catalog.Version) *catalog.Version {
	origin := v
	for _, earlier := range slices.Backward(c.Versions) {
		endedByPromotion := earlier.Gray != nil && earlier.Op == catalog.Deleted && earlier.At == origin.At
		if earlier.Number >= v.Number || endedByPromotion {
			continue
		}
		if earlier.IsErased() || earlier.MD5 != v.MD5 {
			break
		}
		origin = earlier
	}
	return origin
}

func publicationOf(c *catalog.Config, v *catalog.Version) Publication {
	return Publication{c.Key, originOf(c, v).ID}
}

// describe returns the [Version] for v, a live version of c, including its rollback target.
func (j *Judge) describe(c *catalog.Config, v *catalog.Version) Version {
	origin := originOf(c, v)
	return Version{Publication: Publication{c.Key, origin.ID}, Number: v.Number, Gray: v.GrayName(), Published: origin.StoredAt(), RollbackTo: j.rollbackTarget(c, v)}
}

// endOfVersion returns why a version is no longer suspected.
func (m *Moment) endOfVersion(old *Version, cleared problem.EndReason) problem.End {
	c := m.Config(old.Key)
	live := liveVersions(c)
	i := slices.IndexFunc(live, func(v *catalog.Version) bool { return v.Number == old.Number })
	if i < 0 {
		return problem.End{Reason: problem.Replaced}
	}
	if r := m.resolution(c, live[i]); r != nil {
		return problem.End{Reason: problem.Resolved, By: r.By}
	}
	if cleared == problem.Recovered && !c.IsRecent(m.Now) {
		return problem.End{Reason: problem.Forgotten} // its listeners are no longer followed
	}
	return problem.End{Reason: cleared}
}

// resolution returns the last resolution of the publication that v belongs to, or nil.
func (m *Moment) resolution(c *catalog.Config, v *catalog.Version) *problem.Resolution {
	for i, r := range slices.Backward(m.Resolutions) {
		if r.Config == nil || c.Key != (catalog.Key{Namespace: r.Config.Namespace, Group: r.Config.Group, DataID: r.Config.DataID}) {
			continue
		}
		if named := c.Version(r.Config.Version); named != nil && originOf(c, named) == originOf(c, v) {
			return &m.Resolutions[i]
		}
	}
	return nil
}

// RecordSuspicion records that a publication was suspected at a time. If there are too many, it forgets the
// oldest.
func (j *Judge) RecordSuspicion(publication Publication, at int64) {
	j.suspicions = slices.DeleteFunc(j.suspicions, func(s Suspicion) bool { return s.Publication == publication })
	j.suspicions = append(j.suspicions[max(len(j.suspicions)+1-maxSuspicions, 0):], Suspicion{publication, at})
}

func (j *Judge) isSuspected(p Publication) bool {
	return slices.ContainsFunc(j.suspicions, func(s Suspicion) bool { return s.Publication.Origin == p.Origin && s.Publication.Key == p.Key })
}

// rollbackTarget returns the number of the version to roll back to from v, a live version of c. That is the last normal
// version with other content that was neither suspected nor rolled back. It returns 0 if there is none or v is gray.
//
// The aim is not to replace one bad version with another. For example, versions 1 to 3 differ, and version 4 rolls back
// from 3 to 2. The target for 4 is 1, because 3 was rolled back and 2 has the same content as 4.
func (j *Judge) rollbackTarget(c *catalog.Config, v *catalog.Version) int64 {
	if v.Gray != nil {
		return 0
	}
	normal := slices.DeleteFunc(slices.Clone(c.Versions), func(old *catalog.Version) bool { return old.Gray != nil })
	rejected := map[catalog.MD5]bool{v.MD5: true}
	for i, old := range slices.Backward(normal) {
		switch {
		case old.Number > v.Number || !old.HasContent() || rejected[old.MD5]:
		case j.isSuspected(publicationOf(c, old)):
			rejected[old.MD5] = true
		default:
			return old.Number
		}
		if i == 0 || !isRollback(c, old) {
			continue
		}
		replaced := normal[i-1]
		undoesRollback := i > 1 && isRollback(c, replaced) && normal[i-2].MD5 == old.MD5
		if !undoesRollback {
			rejected[replaced.MD5] = true
		}
	}
	return 0
}

// isRollback reports whether v is a copy of an earlier version, and not the promotion of a gray one.
func isRollback(c *catalog.Config, v *catalog.Version) bool {
	if v.CopyOf == 0 {
		return false
	}
	source := c.Version(v.CopyOf)
	return source == nil || source.Gray == nil
}
