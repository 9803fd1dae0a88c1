package catalog

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/command"
)

// Write is the command that changes configurations. Its changes take effect in order, all
// together or not at all.
type Write struct {
	// At is the wall clock of the member that accepted the write, in milliseconds.
	At      int64    `json:"at"`
	Author  Author   `json:"author,omitzero"`
	Message string   `json:"message,omitempty"`
	Limits  Limits   `json:"limits,omitzero"`
	Changes []Change `json:"changes"`
}

// Limits are the settings of the member that accepted a write. 0 means no limit.
type Limits struct {
	// Configs and Bytes limit the fields of [Usage] with these names.
	Configs int   `json:"configs,omitempty"`
	Bytes   int64 `json:"bytes,omitempty"`
	// Versions is the number of old versions that a changed key keeps.
	Versions int `json:"versions,omitempty"`
}

// Action is the kind of a [Change].
type Action string

// The actions.
const (
	// Publish sets Content, DataKey and the attributes in Patch. With Gray, it starts or updates
	// that gray release.
	Publish Action = ""
	// Delete deletes the configuration and ends its gray releases. With GrayName, it ends only
	// that release. Deleting what does not exist succeeds.
	Delete Action = "delete"
	// Rollback publishes the content and type of the earlier version ToVersion. If that is 0, it
	// takes the newest normal version whose content differs from the current one.
	Rollback Action = "rollback"
	// Promote publishes the content of the gray release GrayName, with the attributes that the
	// release has changed, and ends it. The name may be empty if there is only one.
	Promote Action = "promote"
)

// Change is one step of a [Write].
type Change struct {
	Action Action `json:"action,omitempty"`
	Key    Key    `json:"key"`

	Content string `json:"-"` // follows the JSON of the command; see [Encode]
	DataKey string `json:"dataKey,omitempty"`
	Patch   Patch  `json:"patch,omitzero"`
	Warning string `json:"warning,omitempty"`

	Gray      *Rule  `json:"gray,omitempty"`
	GrayName  string `json:"grayName,omitempty"`
	ToVersion int64  `json:"toVersion,omitempty"`

	// IfMD5 and IfVersion are conditions on the current version: that of the gray release if
	// the change concerns one, and otherwise the normal one. If one fails, the write is refused
	// with ConfigConflict. As in Nacos, IfMD5 always holds if there is no such version. IfVersion
	// holds then only if it is 0.
	IfMD5     string `json:"ifMd5,omitempty"`
	IfVersion *int64 `json:"ifVersion,omitempty"`
	// KeepExisting skips the change if there is such a version.
	KeepExisting bool `json:"keepExisting,omitempty"`

	// Original has the time and author of an imported version.
	Original *Original `json:"original,omitempty"`
	// Past are imported publishes and deletions of the key, oldest first. They are applied before
	// the change, and only if the key has no versions, so an import can be repeated. Their keys
	// and conditions are ignored.
	Past []Change `json:"past,omitempty"`
}

// Original describes a version on the server that it is imported from. The version keeps the
// importing user as [Author.User].
type Original struct {
	At      int64      `json:"at,omitempty"`
	By      string     `json:"by,omitempty"`
	From    netip.Addr `json:"from,omitzero"`
	Message string     `json:"message,omitempty"`
}

// Patch has the [Attributes] that a publish sets. Those that are nil keep their values.
type Patch struct {
	Type        *string `json:"type,omitempty"`
	App         *string `json:"app,omitempty"`
	Description *string `json:"description,omitempty"`
	Tags        *string `json:"tags,omitempty"`
	Use         *string `json:"use,omitempty"`
	Effect      *string `json:"effect,omitempty"`
	Schema      *string `json:"schema,omitempty"`
}

// onto returns the attributes of base, which may be nil, with the patch applied.
func (p Patch) onto(base *Version) Attributes {
	a := Attributes{Type: "text"}
	if base != nil {
		a = base.Attributes()
	}
	pick := func(sent *string, kept string) string { return *cmp.Or(sent, &kept) }
	return Attributes{
		Type: pick(p.Type, a.Type), App: pick(p.App, a.App), Description: pick(p.Description, a.Description),
		Tags: pick(p.Tags, a.Tags), Use: pick(p.Use, a.Use), Effect: pick(p.Effect, a.Effect), Schema: pick(p.Schema, a.Schema),
	}
}

// Outcome is the result of one [Change].
type Outcome struct {
	Key Key
	Op  Op
	// Version is the version that the change made. If it made none, it is the current one, or nil.
	Version *Version
	// Before is the version that was current before the change, or nil.
	Before *Version
}

// Event reports a new version. It has no content, so it may be logged and shown.
type Event struct {
	Key    Key
	Op     Op
	Number int64
	// At is the time of the version, and Written that of the write. They differ for imports.
	At, Written int64
	// Gray is the rule of a gray version. If it is nil, Created and Deleted mean that the key
	// has appeared in or disappeared from lists.
	Gray    *Rule
	Author  Author
	Message string
	Warning string
	CopyOf  int64
	Size    int
	// Delivered is false if no client gets other content than before, as when only attributes
	// changed.
	Delivered bool
}

// Plan returns the outcomes that a write would have now, and changes nothing.
func (c *Catalog) Plan(w *Write) ([]Outcome, error) {
	p, err := c.plan(w)
	if err != nil {
		return nil, err
	}
	return p.outcomes, nil
}

func (c *Catalog) write(w *Write) Applied {
	p, err := c.plan(w)
	if err != nil {
		return Applied{Err: err}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, next := range p.changed {
		c.put(next)
	}
	if len(c.added) >= maxUnsorted {
		c.sortSlots()
	}
	c.lastID = p.lastID
	return Applied{Outcomes: p.outcomes, Events: p.events}
}

// plan is the effect of a write that is not stored yet.
type plan struct {
	write    *Write
	lastID   int64
	changed  []*Config // in order; a key may occur again
	outcomes []Outcome
	events   []Event
}

func (c *Catalog) plan(w *Write) (*plan, error) {
	c.mu.RLock()
	p := &plan{write: w, lastID: c.lastID, outcomes: make([]Outcome, 0, len(w.Changes))}
	before := c.usage
	c.mu.RUnlock()

	after, latest := before, map[Key]*Config{}
	for i := range w.Changes {
		change := &w.Changes[i]
		key := change.Key.Canonical()
		old := cmp.Or(latest[key], c.Get(key))
		next := cmp.Or(old, &Config{Key: key}).clone()
		outcome, err := p.change(next, change)
		if err != nil {
			return nil, err
		}
		p.outcomes = append(p.outcomes, outcome)
		if old == nil && next.last == 0 || old != nil && next.last == old.last {
			continue
		}
		next.keepNewest(w.Limits.Versions)
		latest[key], p.changed = next, append(p.changed, next)
		after.add(old, -1)
		after.add(next, 1)
	}
	return p, w.Limits.check(before, after)
}

// check refuses growth beyond the limits. A write that adds nothing passes even if a limit was
// lowered below the usage.
func (l Limits) check(before, after Usage) error {
	if l.Configs > 0 && after.Configs > l.Configs && after.Configs > before.Configs {
		return command.Refuse(command.LimitExceeded, "", "", "there would be %d configurations, and the limit is %d; delete some or raise configs.max-count", after.Configs, l.Configs)
	}
	if l.Bytes > 0 && after.Bytes > l.Bytes && after.Bytes > before.Bytes {
		return command.Refuse(command.LimitExceeded, "", "", "all configurations together would have %d bytes, and the limit is %d; delete some or raise configs.max-total", after.Bytes, l.Bytes)
	}
	return nil
}

// change checks the conditions of a change and applies it to c, which is not stored yet.
func (p *plan) change(c *Config, change *Change) (Outcome, error) {
	gray := cmp.Or(change.Gray.Name(), change.GrayName)
	if change.Action == Promote {
		v, err := c.Release(gray)
		if err != nil {
			return Outcome{}, err
		}
		gray = v.GrayName()
	}
	current := c.Live(gray)
	if change.KeepExisting && current != nil {
		return Outcome{Key: c.Key, Op: Skipped, Version: current, Before: current}, nil
	}
	if err := change.checkConditions(c.Key, gray, current); err != nil {
		return Outcome{}, err
	}
	target := gray
	if change.Action == Promote {
		target = ""
	}
	outcome := Outcome{Key: c.Key, Op: Unchanged, Before: c.Live(target)}
	first := len(c.Versions)
	if first == 0 {
		for i := range change.Past {
			past := &change.Past[i]
			if err := p.act(c, past, cmp.Or(past.Gray.Name(), past.GrayName)); err != nil {
				return Outcome{}, err
			}
		}
	}
	if err := p.act(c, change, gray); err != nil {
		return Outcome{}, err
	}
	outcome.Version = c.Live(target)
	switch {
	case len(c.Versions) == first:
	case outcome.Version == nil:
		outcome.Op, outcome.Version = Deleted, c.Versions[len(c.Versions)-1]
	case outcome.Before == nil:
		outcome.Op = Created
	case outcome.Before != outcome.Version:
		outcome.Op = Updated
	}
	return outcome, nil
}

func (change *Change) checkConditions(key Key, gray string, current *Version) error {
	conflict := func(format string, args ...any) error {
		return command.Refuse(command.ConfigConflict, gray, key.String(), "%s %s", key, fmt.Sprintf(format, args...))
	}
	switch want := change.IfVersion; {
	case change.IfMD5 != "" && current != nil && change.IfMD5 != current.MD5.String():
		return conflict("has other content than the MD5 in the request says; read it again")
	case want == nil, current == nil && *want == 0, current != nil && *want == current.Number:
		return nil
	case current == nil:
		return conflict("does not exist, but version %d was expected", *want)
	case *want == 0:
		return conflict("exists already")
	default:
		return conflict("is at version %d, but version %d was expected; read it again", current.Number, *want)
	}
}

// Release returns the current version of a gray release. The name may be empty if there is only
// one. The error lists the names.
func (c *Config) Release(name string) (*Version, error) {
	var names []string
	for _, v := range c.Gray {
		if v.GrayName() == name || name == "" && len(c.Gray) == 1 {
			return v, nil
		}
		names = append(names, v.GrayName())
	}
	switch {
	case len(names) == 0:
		return nil, command.Refuse(command.ConfigNotFound, "gray", name, "%s has no gray release", c.Key)
	case name == "":
		return nil, command.Refuse(command.InvalidArgument, "gray", name, "%s has several gray releases; name one of %s", c.Key, strings.Join(names, ", "))
	}
	return nil, command.Refuse(command.ConfigNotFound, "gray", name, "%s has no gray release %q, only %s", c.Key, name, strings.Join(names, ", "))
}

// act makes the versions of a change. gray is the name of the release that it concerns.
func (p *plan) act(c *Config, change *Change, gray string) error {
	switch change.Action {
	case Publish:
		if gray != "" && c.Live(gray) == nil && len(c.Gray) >= MaxGray {
			return command.Refuse(command.LimitExceeded, "gray", gray, "%s has %d gray releases, which is the limit; end one first", c.Key, MaxGray)
		}
		p.publish(c, change, &Version{
			Gray: change.Gray, Content: change.Content, MD5: Sum(change.Content), DataKey: change.DataKey, Warning: change.Warning,
			attributes: unique.Make(change.Patch.onto(cmp.Or(c.Live(gray), c.Current))),
		})
	case Delete:
		ended := append(slices.Clone(c.Gray), c.Current)
		if gray != "" {
			ended = []*Version{c.Live(gray)}
		}
		for _, v := range ended {
			p.end(c, change, v)
		}
	case Rollback:
		v, err := c.rollbackTarget(change.ToVersion)
		if err != nil {
			return err
		}
		p.publish(c, change, v.copyAsNormal(Patch{Type: new(v.Attributes().Type)}.onto(cmp.Or(c.Current, v))))
	case Promote:
		v := c.Live(gray)
		p.publish(c, change, v.copyAsNormal(c.promotedAttributes(v)))
		p.end(c, change, v)
	}
	return nil
}

// promotedAttributes returns the attributes of the normal version, with the changes of a gray
// release. The release began with a copy of them, which may be outdated by now.
func (c *Config) promotedAttributes(gray *Version) Attributes {
	next := gray.Attributes()
	if c.Current == nil {
		return next
	}
	name := gray.GrayName()
	first := c.newest(func(v *Version) bool { return v.Op == Created && v.GrayName() == name })
	base := c.newest(func(v *Version) bool { return first != nil && v.Number < first.Number && v.Gray == nil })
	if base == nil || base.Op == Deleted { // it was pruned, or the release is older than the configuration
		return c.Current.Attributes()
	}
	changed := func(from, to string) *string {
		if from == to {
			return nil
		}
		return &to
	}
	old := base.Attributes()
	return Patch{
		Type: changed(old.Type, next.Type), App: changed(old.App, next.App), Description: changed(old.Description, next.Description),
		Tags: changed(old.Tags, next.Tags), Use: changed(old.Use, next.Use), Effect: changed(old.Effect, next.Effect), Schema: changed(old.Schema, next.Schema),
	}.onto(c.Current)
}

func (c *Config) rollbackTarget(number int64) (*Version, error) {
	v := c.Version(number)
	if number == 0 {
		v = c.newest(func(v *Version) bool { return v.Gray == nil && v.Op != Deleted && v.MD5 != c.Current.Sum() })
	}
	switch {
	case v == nil && number == 0:
		return nil, command.Refuse(command.ConfigNotFound, "version", "", "%s has no earlier version with other content", c.Key)
	case v == nil:
		return nil, command.Refuse(command.ConfigNotFound, "version", fmt.Sprint(number), "%s has no version %d", c.Key, number)
	case v.Op == Deleted:
		return nil, command.Refuse(command.InvalidArgument, "version", fmt.Sprint(number), "version %d of %s is a deletion; choose a version with content", number, c.Key)
	}
	return v, nil
}

func (v *Version) copyAsNormal(a Attributes) *Version {
	return &Version{Content: v.Content, MD5: v.MD5, DataKey: v.DataKey, Warning: v.Warning, CopyOf: v.Number, attributes: unique.Make(a)}
}

// publish adds v, unless it equals the current version of its release.
func (p *plan) publish(c *Config, change *Change, v *Version) {
	current := c.Live(v.GrayName())
	if current == nil {
		v.Op = Created
		p.add(c, change, v, true)
		return
	}
	sameContent := v.Content == current.Content
	sameClients := v.Gray == nil || *v.Gray == *current.Gray
	if sameContent {
		v.Content = current.Content // share the memory
		if sameClients && v.DataKey == current.DataKey && v.attributes == current.attributes {
			return
		}
	}
	v.Op = Updated
	p.add(c, change, v, !sameContent || !sameClients)
}

// end adds the deletion of current, unless that is nil.
func (p *plan) end(c *Config, change *Change, current *Version) {
	if current != nil {
		p.add(c, change, &Version{Op: Deleted, Gray: current.Gray, attributes: unique.Make(Attributes{})}, true)
	}
}

// add gives v its numbers, time and author, and adds it to c.
func (p *plan) add(c *Config, change *Change, v *Version, delivered bool) {
	author := p.write.Author
	v.At, v.Message = p.write.At, p.write.Message
	if o := change.Original; o != nil {
		v.At, v.Message, author.Stated, author.From = cmp.Or(o.At, v.At), cmp.Or(o.Message, v.Message), o.By, cmp.Or(o.From, author.From)
	}
	if n := len(c.Versions); n > 0 {
		v.At = max(v.At, c.Versions[n-1].At) // the clocks of members differ
	}
	if !c.Exists() {
		p.lastID++
		c.ID, c.Created, c.Source = p.lastID, v.At, author.Source
	}
	p.lastID++
	c.last++
	v.ID, v.ConfigID, v.Number, v.author = p.lastID, c.ID, c.last, unique.Make(author)
	c.add(v)
	p.events = append(p.events, Event{
		Key: c.Key, Op: v.Op, Number: v.Number, At: v.At, Written: p.write.At, Gray: v.Gray, Author: author, Message: v.Message,
		Warning: v.Warning, CopyOf: v.CopyOf, Size: len(v.Content), Delivered: delivered,
	})
}
