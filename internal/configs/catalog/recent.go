package catalog

import "slices"

// recentTime is how long a version is recent, in milliseconds.
const recentTime = 15 * 60 * 1000

// Newest returns the version with the highest number. It may be gray or a deletion.
func (c *Config) Newest() *Version { return c.Versions[len(c.Versions)-1] }

// VersionStamp identifies a version of a key. It includes the time, because numbers are used again after a restore.
type VersionStamp struct{ Number, At int64 }

// Stamp returns the zero value if v is nil.
func (v *Version) Stamp() VersionStamp {
	if v == nil {
		return VersionStamp{}
	}
	return VersionStamp{v.Number, v.At}
}

// NewestStamp returns the stamp of [Config.Newest], or the zero value if c is nil.
func (c *Config) NewestStamp() VersionStamp {
	if c == nil {
		return VersionStamp{}
	}
	return c.Newest().Stamp()
}

// IsRecent reports whether the configuration has changed in the 15 minutes before a time in milliseconds, or
// is being rolled out. The server then follows what becomes of its listeners. c may be nil.
func (c *Config) IsRecent(now int64) bool {
	return c != nil && (now-c.Newest().StoredAt() < recentTime || c.IsInRollout())
}

// IsInRollout reports whether the configuration has a gray release for a percentage of its clients. c may be nil.
func (c *Config) IsInRollout() bool {
	return c != nil && slices.ContainsFunc(c.Gray, func(v *Version) bool { return v.Gray.Percent > 0 })
}

// deliveryTime is how long a listener may need to fetch a new version, in milliseconds. It is the time of one long poll.
const deliveryTime = 30_000

// IsFetchOfChange reports whether a fetch has delivered somebody's change. A later fetch is that of a process which
// starts. The times are in milliseconds.
func (k Key) IsFetchOfChange(published, fetched int64) bool {
	return fetched-published <= deliveryTime && !k.WrittenByFramework()
}
