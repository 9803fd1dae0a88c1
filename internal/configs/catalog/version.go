package catalog

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"unique"
	"unsafe"
	"weak"

	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Attributes describe a configuration.
type Attributes struct {
	// Type is text, json, xml, yaml, html, properties, toml or unset.
	Type        string `json:"type,omitempty"`
	App         string `json:"app,omitempty"`
	Description string `json:"description,omitempty"`
	// Tags are labels for searches, separated by commas. They do not select gray versions.
	Tags string `json:"tags,omitempty"`
	// Use, Effect and Schema are free texts of the Nacos API.
	Use    string `json:"use,omitempty"`
	Effect string `json:"effect,omitempty"`
	Schema string `json:"schema,omitempty"`
	// ReleasedOff lists, as a JSON array, the tools of an MCP server that their provider has released as off.
	ReleasedOff string `json:"releasedOff,omitempty"`
}

// Author says who made a version.
type Author struct {
	// User is the user who was logged in.
	User string `json:"user,omitempty"`
	// Stated is the name that the client gave (srcUser), or the original author of an imported
	// version. It is not verified.
	Stated string `json:"stated,omitempty"`
	// From is the client's address. StatedFrom is the original address of an imported version. It
	// is not verified.
	From       netip.Addr `json:"from,omitzero"`
	StatedFrom netip.Addr `json:"statedFrom,omitzero"`
	// Imported is when this server stored a version that has an [Original], in milliseconds.
	Imported int64 `json:"imported,omitempty"`
	// API names the protocol, such as "http-v1" or "grpc".
	API string `json:"api,omitempty"`
	// Source is the label of the folder or mirror that the change came from.
	Source string `json:"source,omitempty"`
}

// Op says what a change did.
type Op string

// The effects of a change. Only the first three make a version.
const (
	Created   Op = "created"
	Updated   Op = "updated"
	Deleted   Op = "deleted"
	Unchanged Op = "unchanged" // the configuration was already as requested
	Skipped   Op = "skipped"   // see [Change.KeepExisting]
	Erased    Op = "erased"    // see [Erase]
)

// Version is one state of a configuration, or of one of its gray releases.
type Version struct {
	// ID is unique among the versions of all keys, and grows. ConfigID is the [Config.ID] at the
	// time.
	ID, ConfigID int64
	// Number counts the versions of the key from 1, gray ones and deletions included.
	Number int64
	// At is the time in milliseconds since the Unix epoch. For an imported version it is the time
	// that the client stated; see [Version.StoredAt].
	At int64
	// Op is Created, Updated or Deleted. A deletion has no content and no attributes.
	Op Op
	// Gray is the rule of a gray version, and nil for a normal one.
	Gray *Rule
	// Content is valid UTF-8, kept byte for byte.
	Content string
	MD5     MD5
	// DataKey is the encryptedDataKey that came with the content.
	DataKey string
	// Message is a comment for people.
	Message string
	// MessageCode has the facts that go with the message, if any; see [Version.Step], [Version.Stopped], [GrayNameIn]
	// and [Version.MCPNote]. No command depends on its size.
	MessageCode phrase.Code
	// Warning describes a syntax error in the content, without quoting it, or says that the syntax
	// was not checked.
	Warning string
	// WarningCode is empty if the version was stored before v0.4.0. It does not count towards
	// limits, which all members must compute alike.
	WarningCode phrase.Code
	// CopyOf is the number of the version that was rolled back to or promoted, or 0.
	CopyOf int64

	// Most versions have the same attributes and author as many others.
	attributes unique.Handle[Attributes]
	author     unique.Handle[Author]
	answers    atomic.Pointer[answers]
	opening    atomic.Pointer[Opening]
	isPlain    atomic.Bool  // it is known to have no sealed value
	wasSealed  bool         // a [Seal] has made or changed it
	escapes    atomic.Int64 // see snapshotSize; one more than their length, or 0 until it is known
}

// Attributes returns the attributes of the version.
func (v *Version) Attributes() Attributes { return v.attributes.Value() }

// Author returns who made the version.
func (v *Version) Author() Author { return v.author.Value() }

// StoredAt returns when this server stored the version, in milliseconds. No client can choose it.
func (v *Version) StoredAt() int64 { return max(v.At, v.Author().Imported) }

// Sum returns the MD5 of the content. It is the zero value if v is nil, a deletion or erased.
func (v *Version) Sum() MD5 {
	if v == nil {
		return MD5{}
	}
	return v.MD5
}

// HasContent reports whether v is neither a deletion nor erased.
func (v *Version) HasContent() bool { return v.MD5 != MD5{} }

// IsErased reports whether v has lost its content, MD5, data key and warning; see [Erase].
func (v *Version) IsErased() bool { return v.Op != Deleted && !v.HasContent() }

// GrayName returns the name of the gray release, or "" for a normal version.
func (v *Version) GrayName() string { return v.Gray.Name() }

// size is the number of bytes that count against the limits: those of the fields that can be
// large.
func (v *Version) size() int64 {
	a := v.Attributes()
	n := len(v.Content) + len(v.DataKey) + len(a.Schema) + len(a.ReleasedOff)
	if v.Gray != nil {
		n += len(v.Gray.Addresses)
	}
	return int64(n)
}

// oldSize is what an old version counts. It includes the memory of the version itself, so that
// the limit also bounds the number of small versions.
func (v *Version) oldSize() int64 { return v.size() + int64(len(v.Message)) + 256 }

// answers are the encoded forms of a version.
type answers struct {
	mu   sync.Mutex
	list []answer
}

type answer struct {
	format string
	first  weak.Pointer[byte]
	size   int
}

// Encoded returns the bytes that encode returned for this version and format, and calls encode
// only if they are not in memory. Concurrent callers wait for one call and share its result,
// which they must not modify. format must determine everything in the result that is not a
// field of the version.
//
// The bytes are kept until the garbage collector finds them unused, so reading every
// configuration once does not double the server's memory.
func (v *Version) Encoded(format string, encode func() []byte) []byte {
	if v.answers.Load() == nil {
		v.answers.CompareAndSwap(nil, new(answers))
	}
	a := v.answers.Load()
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(a.list, func(e answer) bool { return e.format == format })
	if i < 0 {
		i = len(a.list)
		a.list = append(a.list, answer{format: format})
	}
	e := &a.list[i]
	if first := e.first.Value(); first != nil {
		return unsafe.Slice(first, e.size) //nolint:gosec // a weak pointer cannot refer to a slice's array otherwise
	}
	b := encode()
	if len(b) > 0 {
		e.first = weak.Make(&b[0])
		e.size = len(b)
	}
	return slices.Clip(b)
}

// Config is a key with all its versions. A deleted configuration keeps its Config until its
// old versions are pruned.
type Config struct {
	Key Key
	// ID is unique, stays the same over updates, and is new after a deletion.
	ID int64
	// Created is the time of the first version with this ID, in milliseconds.
	Created int64
	// Source is the folder or mirror that owns the key, and may prune it. At first it is the
	// [Author.Source] of that version. Another source that publishes the key takes it over, with
	// a new version even if the content stays. A key without an owner gets one only with [Write.Adopt].
	Source string
	// Followed is true if the last change came from the primary site.
	Followed bool
	// Own is true if the key was local when its site was promoted. The site then does not pass it to its
	// followers. That ends when the key is created anew, or a copy replaces it.
	Own bool
	// wasNamed is true if an instance has ever named this Dubbo revision.
	wasNamed bool
	// Current is the normal version, or nil if there is none.
	Current *Version
	// Gray has the current version of each gray release, in order of precedence.
	Gray []*Version
	// Versions has all versions that are kept, oldest first. It includes Current and Gray.
	Versions []*Version
	// Bases is nil if no apply, import or copy has touched the key.
	Bases *Bases

	last int64 // the highest number given to a version
	// unused is for how many milliseconds a Dubbo revision has been neither named by an instance nor
	// published. See [AgeRevisions].
	unused int64
}

// Exists reports whether c is not nil and has a normal or gray version.
func (c *Config) Exists() bool { return c != nil && (c.Current != nil || len(c.Gray) > 0) }

// Version returns the version with a number, or nil.
func (c *Config) Version(number int64) *Version {
	return c.newest(func(v *Version) bool { return v.Number == number })
}

// Live returns the current version of the named gray release, or the normal version if the name
// is empty. It returns nil if there is none or c is nil.
func (c *Config) Live(gray string) *Version {
	if c == nil {
		return nil
	}
	if gray == "" {
		return c.Current
	}
	for _, v := range c.Gray {
		if v.GrayName() == gray {
			return v
		}
	}
	return nil
}

// Before returns the version that v updated or deleted. It returns nil if v created the
// configuration or gray release, or if that version was pruned.
func (c *Config) Before(v *Version) *Version {
	if v.Op == Created {
		return nil
	}
	gray := v.GrayName()
	return c.unlessStranded(c.newest(func(o *Version) bool { return o.Number < v.Number && o.GrayName() == gray }))
}

// previous returns the version that a rollback restores by default, or nil: the newest normal
// version whose content or data key differs from the current one. It may be erased: a rollback then fails,
// instead of going back further than its author expects.
func (c *Config) previous() *Version {
	return c.unlessStranded(c.newest(func(v *Version) bool { return v.Gray == nil && v.Op != Deleted && !v.hasContentOf(c.Current) }))
}

// RolledBack returns the version that a rollback restores by default, if a rollback has replaced it. Otherwise it returns nil.
// Later versions with the same content, such as changes of attributes, make no difference. c may be nil.
func (c *Config) RolledBack() *Version {
	if c == nil {
		return nil
	}
	previous := c.previous()
	if previous == nil {
		return nil
	}
	if c.newest(func(v *Version) bool { return v.Number > previous.Number && c.isRollback(v, previous) }) == nil {
		return nil
	}
	return previous
}

// isRollback reports whether a rollback has made v, which is newer than replaced.
func (c *Config) isRollback(v, replaced *Version) bool {
	if source := c.Version(v.CopyOf); source != nil {
		return source.Gray == nil // a promotion copies a gray version
	}
	return v.CopyOf != 0 && v.CopyOf < replaced.Number // pruned; a promoted version is newer than the content that it replaces
}

// hasContentOf reports whether clients cannot tell v from other, which may be nil.
func (v *Version) hasContentOf(other *Version) bool {
	return other != nil && v.MD5 == other.MD5 && v.DataKey == other.DataKey
}

// Overtaking returns the normal version if promoting gray, the current version of a release, would
// undo it. That is the case if the normal content has changed since the release began, or if the
// history no longer shows that it has not. Otherwise Overtaking returns nil.
func (c *Config) Overtaking(gray *Version) *Version {
	if c.Current == nil || c.Current.hasContentOf(gray) {
		return nil
	}
	first := c.firstOfRelease(gray)
	if first != nil && c.Current.hasContentOf(c.NormalBefore(first)) {
		return nil
	}
	return c.Current
}

// firstOfRelease returns the version with which the release of gray began, or nil if it was pruned.
func (c *Config) firstOfRelease(gray *Version) *Version {
	name := gray.GrayName()
	return c.newest(func(v *Version) bool { return v.Op == Created && v.GrayName() == name })
}

// NormalBefore returns the newest normal version or deletion that is older than v. It returns nil
// if there is none, or v is nil.
func (c *Config) NormalBefore(v *Version) *Version {
	if v == nil {
		return nil
	}
	return c.unlessStranded(c.newest(func(o *Version) bool { return o.Gray == nil && o.Number < v.Number }))
}

// WithMD5 returns the newest version whose content has this MD5, or nil.
func (c *Config) WithMD5(sum MD5) *Version {
	return c.newest(func(v *Version) bool { return v.HasContent() && v.MD5 == sum })
}

func (c *Config) newest(match func(*Version) bool) *Version {
	if c != nil {
		for _, v := range slices.Backward(c.Versions) {
			if match(v) {
				return v
			}
		}
	}
	return nil
}

// isOld reports whether v is in the history only.
func (c *Config) isOld(v *Version) bool { return v != c.Current && !slices.Contains(c.Gray, v) }

// clone returns a copy that may be changed until it is stored.
func (c *Config) clone() *Config {
	next := *c
	next.Gray = slices.Clone(c.Gray)
	next.Versions = append(make([]*Version, 0, len(c.Versions)+1), c.Versions...)
	return &next
}

// add appends a version, and makes it the current one of its release.
func (c *Config) add(v *Version) {
	c.Versions = append(c.Versions, v)
	if v.Gray == nil {
		c.Current = v
		if v.Op == Deleted {
			c.Current = nil
		}
		return
	}
	c.Gray = slices.DeleteFunc(c.Gray, func(o *Version) bool { return o.GrayName() == v.GrayName() })
	if v.Op != Deleted {
		c.Gray = append(c.Gray, v)
		slices.SortFunc(c.Gray, func(a, b *Version) int { return a.Gray.compare(b.Gray) })
	}
}

// Latest returns the version that stands for the key in lists: the normal one, or else the newest
// current gray one, or else the deletion.
func (c *Config) Latest() *Version {
	if c.Current != nil {
		return c.Current
	}
	if len(c.Gray) > 0 {
		return c.newest(func(v *Version) bool { return !c.isOld(v) })
	}
	return c.Versions[len(c.Versions)-1]
}

// Searched returns the versions in which a search looks for a text: all that clients get, or for a
// deleted key the last content.
func (c *Config) Searched() iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		first := c.LastWithContent()
		if !yield(first) {
			return
		}
		for _, v := range c.Gray {
			if v != first && !yield(v) {
				return
			}
		}
	}
}

// LastWithContent is like [Config.Latest], but for a deleted key it returns the version that a
// rollback brings back, if the history has one.
func (c *Config) LastWithContent() *Version {
	if c.Exists() {
		return c.Latest()
	}
	return cmp.Or(c.previous(), c.newest((*Version).HasContent), c.Latest())
}
