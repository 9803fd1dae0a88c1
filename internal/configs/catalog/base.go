package catalog

import (
	"cmp"
	"hash/fnv"
	"slices"
	"strings"
)

// This file stores the bases of configurations. hotfix.go has the rule that reads them.

const (
	// maxOrigins limits the origins of one configuration besides [Applies].
	maxOrigins = 4
	// maxKeyCopies limits the bases for single keys that one origin has, and maxCopiedKeys the keys of each. Beyond them,
	// a copied key counts like an edited one.
	maxKeyCopies  = 16
	maxCopiedKeys = 1000
	// maxBaseIDs limits [Bases.IDs]. An older one looks like the ID of a pruned version.
	maxBaseIDs = 8
)

// Origin names where contents come from: [Applies], one export, or the other side of a copy.
type Origin string

// Applies is the origin of all applies, whatever their label. Labels change with host names and renamed repositories.
const Applies Origin = "apply"

// IsFolder reports whether an [Author.Source] is the label of a folder. `rollcall import` and mirrors have rules of their own.
func IsFolder(source string) bool { return source != "" && source != "rollcall-import" }

func exportOrigin(id string) Origin { return Origin("export " + id) }

func copyOrigin(other Key) Origin { return Origin("copy " + other.String()) }

// Base is the version that an origin last wrote, or found equal.
type Base struct {
	Origin Origin `json:"origin"`
	// Version is the number of a normal version or of a deletion.
	Version int64 `json:"version"`
	// Received is the number of the version that was copied from the other side. It is 0 at the source of a copy.
	Received int64 `json:"received,omitempty"`
	// Keys limits the base to some keys; see [keySum]. It is empty for the whole content.
	Keys []uint64 `json:"keys,omitempty"`
}

// keySum stands for the ID of a key in a [Base], so that long names take no memory.
func keySum(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id)) // it never fails
	return h.Sum64()
}

func (b Base) equal(other Base) bool {
	return b.Origin == other.Origin && b.Version == other.Version && b.Received == other.Received && slices.Equal(b.Keys, other.Keys)
}

// Bases is what a configuration remembers of its origins. Like a [Config], it never changes.
type Bases struct {
	// List has the oldest base first. A base keeps its version from being pruned.
	List []Base `json:"list,omitempty"`
	// Pruned is the highest number of a normal version that was pruned while an older one stayed for a base.
	Pruned int64 `json:"pruned,omitempty"`
	// Ended is the newest version at the last deletion of the namespace. No version up to it serves as a base unless List has it.
	Ended int64 `json:"ended,omitempty"`
	// IDs has the newest of the IDs that were taken from those of versions, because a base was set without a version. They bring
	// such changes to follower sites. Taken counts all of them.
	IDs   []int64 `json:"ids,omitempty"`
	Taken int64   `json:"taken,omitempty"`
}

// bases returns the bases of c, which may be nil.
func (c *Config) bases() Bases {
	if c == nil || c.Bases == nil {
		return Bases{}
	}
	return *c.Bases
}

// setBases replaces [Bases.List], and reports whether that is a change. c is not stored yet.
func (c *Config) setBases(list []Base) bool {
	next := c.bases()
	if slices.EqualFunc(next.List, list, Base.equal) {
		return false
	}
	next.List = list
	c.Bases = &next
	return true
}

// Provenance says where the content of a change comes from. Without Export and From, the change is part of an apply.
type Provenance struct {
	// Export identifies the export that the change imports.
	Export string `json:"export,omitempty"`
	// From is the source of a copy, and FromVersion the number of the copied version.
	From        *Key  `json:"from,omitempty"`
	FromVersion int64 `json:"fromVersion,omitempty"`
	// Keys has the IDs of the keys that a copy carries. It is empty if the whole content is copied.
	Keys []string `json:"keys,omitempty"`
	// Noted is the version from which an export has written the file. The log does not need it.
	Noted *Noted `json:"-"`
}

// Noted identifies a version that was exported.
type Noted struct {
	Namespace string
	// Created is [Config.Created]. It tells servers apart.
	Created int64
	Version int64
}

func (p *Provenance) origin() Origin {
	switch {
	case p.From != nil:
		return copyOrigin(*p.From)
	case p.Export != "":
		return exportOrigin(p.Export)
	}
	return Applies
}

func (p *Provenance) keySums() (sums []uint64) {
	for _, id := range p.Keys[:min(len(p.Keys), maxCopiedKeys)] {
		sums = append(sums, keySum(id))
	}
	return sums
}

// withBase returns a new list that ends with b, and lacks the bases that b replaces or pushes out.
func withBase(list []Base, b Base) []Base {
	var others, own []Base
	for _, old := range list {
		switch {
		case old.Origin != b.Origin:
			others = append(others, old)
		case len(b.Keys) > 0 && !slices.Equal(old.Keys, b.Keys):
			own = append(own, old)
		}
	}
	if oldest := slices.IndexFunc(own, func(old Base) bool { return len(old.Keys) > 0 }); oldest >= 0 && len(own)-oldest >= maxKeyCopies {
		own = slices.Delete(own, oldest, oldest+1)
	}
	if origins := originsOf(others); b.Origin != Applies && len(origins) >= maxOrigins {
		others = slices.DeleteFunc(others, func(old Base) bool { return old.Origin == origins[0] })
	}
	return slices.Concat(others, own, []Base{b})
}

// originsOf returns the origins of a list besides [Applies], the oldest first.
func originsOf(list []Base) (origins []Origin) {
	for _, b := range list {
		if b.Origin != Applies && !slices.Contains(origins, b.Origin) {
			origins = append(origins, b.Origin)
		}
	}
	return origins
}

// newestNormal returns the normal version, or else the last deletion of one, or nil. c may be nil.
func (c *Config) newestNormal() *Version {
	return c.newest(func(v *Version) bool { return v.Gray == nil })
}

// setBase gives c, which is not stored yet, the base for a change that was just made. It reports whether that is a change.
func (c *Config) setBase(change *Change, outcome *Outcome) bool {
	p, v := change.Provenance, c.newestNormal()
	if p == nil || v == nil || outcome.Op == Skipped {
		return false
	}
	b := Base{Origin: p.origin(), Version: v.Number, Received: p.FromVersion, Keys: p.keySums()}
	if slices.ContainsFunc(c.bases().List, b.equal) { // repeated applies and copies change nothing, not even the order
		return false
	}
	return c.setBases(withBase(c.bases().List, b))
}

// Copied returns the normal version with a number, or for 0 the newest one with a content. It returns nil if there is none.
// c may be nil.
func (c *Config) Copied(number int64, content string) *Version {
	return c.newest(func(v *Version) bool {
		return v.Gray == nil && v.HasContent() && (v.Number == number || number == 0 && v.Content == content)
	})
}

// StopsApplies reports whether v, a new normal version or a deletion, is one that the next apply would undo. folder is the
// owner of c, if that is one. c may be nil.
func (c *Config) StopsApplies(v *Version) (folder string, stops bool) {
	if c == nil || c.Key.WrittenByFramework() {
		return "", false
	}
	if IsFolder(c.Source) {
		folder = c.Source
	}
	if base, _ := c.basesFor(Applies); base != nil {
		return folder, base.Content != v.Content || base.IsErased()
	}
	return folder, folder != ""
}

// withBaseOfCopy returns source with the base for a change that has copied it, or nil if source stays as it is. It pushes no
// base out, because the author may only be allowed to read source. The target has the same base. source may be nil.
func (c *Catalog) withBaseOfCopy(source *Config, change *Change) *Config {
	p := change.Provenance
	b := Base{Origin: copyOrigin(change.Key), Version: p.FromVersion, Keys: p.keySums()}
	list := source.bases().List
	origins := originsOf(list)
	hasRoom := len(origins) < maxOrigins || slices.Contains(origins, b.Origin)
	if v := source.Version(b.Version); v == nil || v.Gray != nil || !hasRoom || c.checkWritable(source) != nil {
		return nil
	}
	next := source.clone()
	if !next.setBases(withBase(list, b)) {
		return nil
	}
	return next
}

// numberBases gives the bases of c, which is not stored yet, a new ID.
func (p *plan) numberBases(c *Config) {
	p.lastID++
	next := c.bases()
	next.IDs = append(slices.Clone(next.IDs[max(0, len(next.IDs)-maxBaseIDs+1):]), p.lastID)
	next.Taken++
	c.Bases = &next
}

// isHeld reports whether a base keeps v from being pruned. The last deletion stays too, because a snapshot would otherwise
// take the base for the current version.
func (c *Config) isHeld(v *Version) bool {
	list := c.bases().List
	if len(list) == 0 || v.Gray != nil {
		return false
	}
	return slices.ContainsFunc(list, func(b Base) bool { return b.Version == v.Number }) || v.Op == Deleted && v == c.newestNormal()
}

// isStranded reports whether v has stayed for a base while later versions were pruned. So it does not precede the next
// version of the history.
func (c *Config) isStranded(v *Version) bool { return v.Gray == nil && v.Number < c.bases().Pruned }

// unlessStranded returns v, or nil if it is stranded. v may be nil.
func (c *Config) unlessStranded(v *Version) *Version {
	if v == nil || c.isStranded(v) {
		return nil
	}
	return v
}

// drop removes versions, and the bases that have them. It asks for the oldest version first. c is not stored yet.
func (c *Config) drop(isDropped func(*Version) bool) {
	if c.Bases == nil {
		c.Versions = slices.DeleteFunc(c.Versions, isDropped)
		return
	}
	next := *c.Bases
	kept := make([]*Version, 0, len(c.Versions))
	held, others := 0, 0 // of the normal versions in kept
	for _, v := range c.Versions {
		switch {
		case isDropped(v):
			if v.Gray == nil && held > 0 && others == 0 {
				next.Pruned = max(next.Pruned, v.Number)
			}
			continue
		case c.isHeld(v) || c.isStranded(v):
			held++
		case v.Gray == nil:
			others++
		}
		kept = append(kept, v)
	}
	c.Versions = kept
	next.List = slices.DeleteFunc(slices.Clone(next.List), func(b Base) bool { return c.Version(b.Version) == nil })
	c.Bases = &next
}

// EndBasesName is the name of an [EndBases] in the log.
const EndBasesName = "config/end-bases"

// EndBases is the command that forgets the bases of a deleted namespace, and those of copies from and to it. Its deleted
// configurations would otherwise stop the first apply to a new namespace of that name. A configuration that still exists
// keeps its bases, because Nacos's routes delete only the entry in the list of namespaces.
type EndBases struct {
	Namespace string `json:"namespace"`
}

func (*EndBases) isCommand() {}

// EndBases executes the command. Like [Catalog.Apply], only the one writer may call it.
func (c *Catalog) EndBases(e *EndBases) {
	c.convert()
	c.mu.RLock()
	p := &plan{lastID: c.lastID}
	configs := c.unordered()
	c.mu.RUnlock()
	namespace := cmp.Or(e.Namespace, DefaultNamespace)
	prefix := strings.TrimSuffix(string(copyOrigin(Key{Namespace: namespace})), "/")
	stays := map[Origin]bool{}
	for _, config := range configs {
		if config.Key.Namespace == namespace && config.Exists() {
			stays[copyOrigin(config.Key)] = true
		}
	}
	isEnded := func(b Base) bool { return strings.HasPrefix(string(b.Origin), prefix) && !stays[b.Origin] }
	for _, config := range configs {
		b := config.bases()
		switch {
		case config.Key.Namespace == namespace && !config.Exists():
			b.List, b.Ended = nil, config.last
		case slices.ContainsFunc(b.List, isEnded):
			b.List = slices.DeleteFunc(slices.Clone(b.List), isEnded)
		default:
			continue
		}
		next := config.clone()
		next.Bases = &b
		p.changed = append(p.changed, next)
	}
	c.store(p)
}

// CopiedBase is a base at the primary site. MD5 finds its version, which may have another number at a follower.
type CopiedBase struct {
	Base
	// MD5 is empty for a deletion.
	MD5 string `json:"md5,omitempty"`
}

func (c *Config) copiedBases() (list []CopiedBase) {
	for _, b := range c.bases().List {
		if v := c.Version(b.Version); v != nil && !v.IsErased() {
			list = append(list, CopiedBase{b, v.MD5.String()})
		}
	}
	return list
}

// basesIn returns the bases of k whose versions c has, with the numbers that they have there.
func (k *CopiedKey) basesIn(c *Config) (list []Base) {
	for _, b := range k.Bases {
		isSame := func(v *Version) bool { return v.Gray == nil && !v.IsErased() && v.MD5.String() == b.MD5 }
		v := c.Version(b.Version)
		if v == nil || !isSame(v) {
			v = c.newest(isSame)
		}
		if v != nil {
			b.Version = v.Number
			list = append(list, b.Base)
		}
	}
	return list
}

// BringsBases reports whether k has other bases than c, which has the versions of k already.
func (k *CopiedKey) BringsBases(c *Config) bool {
	return k.Converted && !slices.EqualFunc(k.basesIn(c), c.bases().List, Base.equal)
}
