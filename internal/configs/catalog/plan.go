package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unique"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// Plan returns the outcomes that a write would have now, and changes nothing.
func (c *Catalog) Plan(w *Write) ([]Outcome, error) {
	p, err := c.plan(w)
	if err != nil {
		return nil, err
	}
	return p.outcomes, nil
}

func (c *Catalog) write(w *Write) Applied {
	if !w.Format8 {
		c.convert()
	}
	p, err := c.plan(w)
	if err != nil {
		return Applied{Err: err}
	}
	c.store(p)
	return Applied{Outcomes: p.outcomes, Events: p.events}
}

// store makes the changes of a plan visible, all at once.
func (c *Catalog) store(p *plan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, next := range p.changed {
		c.put(next)
	}
	if len(c.added) >= maxUnsorted {
		c.sortSlots()
	}
	c.lastID = p.lastID
	if p.converted && c.lastID > usedWithoutKeys {
		c.converted = true
	}
}

// plan is the effect of a write that is not stored yet.
type plan struct {
	write    *Write
	lastID   int64
	changed  []*Config // in order; a key may occur again
	outcomes []Outcome
	events   []Event
	// before and after are the totals of the catalog.
	before, after Usage
	// converted is true if the catalog has format 9 afterwards.
	converted bool
}

func (c *Catalog) plan(w *Write) (*plan, error) {
	c.mu.RLock()
	p := &plan{write: w, lastID: c.lastID, outcomes: make([]Outcome, 0, len(w.Changes)), converted: c.converted || !w.Format8}
	before := c.usage
	c.mu.RUnlock()

	p.before, p.after = before, before
	latest := map[Key]*Config{}
	get := func(key Key) *Config { return cmp.Or(latest[key], c.Get(key)) }
	put := func(next *Config) {
		p.after.replace(get(next.Key), next)
		latest[next.Key] = next
		p.changed = append(p.changed, next)
	}
	for i := range w.Changes {
		change := &w.Changes[i]
		key := change.Key.Canonical()
		if change.IfNewest != nil && *change.IfNewest != c.Get(key).NewestStamp() {
			return nil, command.Refusal(command.ConfigConflict, "", key.String(), phrase.New("config-just-changed",
				"somebody has just changed %{name}s; try again", "其他人刚刚修改了 {name}，请重试。", key))
		}
		next, outcome, err := c.planChange(p, get(key), change)
		if err != nil {
			return nil, err
		}
		p.outcomes = append(p.outcomes, outcome)
		if next != nil {
			put(next)
		}
		if from := change.Provenance; from != nil && from.From != nil && outcome.Op != Skipped {
			if source := c.withBaseOfCopy(get(from.From.Canonical()), change); source != nil {
				put(source)
			}
		}
	}
	return p, w.Limits.check(p.before, p.after)
}

// planChange returns old after a change, or nil if that is no different. old may be nil.
func (c *Catalog) planChange(p *plan, old *Config, change *Change) (*Config, Outcome, error) {
	next := cmp.Or(old, &Config{Key: change.Key.Canonical()}).clone()
	last := next.last
	outcome, err := p.change(next, change)
	if err != nil {
		return nil, outcome, err
	}
	if next.last > last {
		if err := c.checkWritable(old); err != nil {
			return nil, outcome, err
		}
		next.Followed = false
		next.setBase(change, &outcome)
		next.keepNewest(p.write.Limits.Versions)
		return next, outcome, nil
	}
	isPublishedAgain := next.unused > 0 && outcome.Op == Unchanged && change.Action == Publish
	if isPublishedAgain {
		next.unused = 0 // a provider publishes its revision before it registers
	}
	if change.Provenance != nil && c.checkWritable(old) == nil && next.setBase(change, &outcome) {
		p.numberBases(next)
	} else if !isPublishedAgain {
		next = nil
	}
	return next, outcome, nil
}

// check refuses growth beyond the limits. A write that adds nothing passes even if a limit was
// lowered below the usage.
func (l Limits) check(before, after Usage) error {
	if l.Configs > 0 && after.Configs > l.Configs && after.Configs > before.Configs {
		return command.Refusal(command.LimitExceeded, "", "",
			phrase.New("too-many-configs", "there would be %{n}d configurations, and the limit is %{limit}d; delete some or raise configs.max-count",
				"配置将达到 {n} 个，最多 {limit} 个。请删除一些，或调高 configs.max-count。", after.Configs, l.Configs))
	}
	if l.Bytes > 0 && after.Bytes > l.Bytes && after.Bytes > before.Bytes {
		return command.Refusal(command.LimitExceeded, "", "",
			phrase.New("configs-too-large", "all configurations together would have %{n}d bytes, and the limit is %{limit}d; delete some or raise configs.max-total",
				"全部配置将达到 {n} 字节，最多 {limit} 字节。请删除一些，或调高 configs.max-total。", after.Bytes, l.Bytes))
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
	if err := p.write.checkNotSealedSince(c, change); err != nil {
		return Outcome{}, err
	}
	if err := p.checkPromotion(c, change, current); err != nil {
		return Outcome{}, err
	}
	target := gray
	if change.Action == Promote {
		target = ""
	}
	outcome := Outcome{Key: c.Key, Op: Unchanged, Before: c.Live(target)}
	if p.adopts(c, change) {
		outcome.Adopted = true
		outcome.FormerSource = c.Source
	}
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
	if outcome.Adopted {
		c.Source = p.write.Author.Source
	}
	outcome.Version = c.Live(target)
	switch {
	case len(c.Versions) == first:
	case outcome.Version == nil:
		outcome.Op = Deleted
		outcome.Version = c.Versions[len(c.Versions)-1]
	case outcome.Before == nil:
		outcome.Op = Created
	case outcome.Before != outcome.Version:
		outcome.Op = Updated
	}
	return outcome, nil
}

// adopts reports whether a change makes the source of the write the owner of c.
func (p *plan) adopts(c *Config, change *Change) bool {
	source := p.write.Author.Source
	if p.write.Legacy || source == "" || source == c.Source || !c.Exists() {
		return false
	}
	return change.Action == Publish && change.Gray == nil && (c.Source != "" || p.write.Adopt)
}

// checkPromotion refuses a promotion that would undo the change of somebody else. current is the
// current version of the gray release.
func (p *plan) checkPromotion(c *Config, change *Change, current *Version) error {
	if change.Action != Promote || p.write.Legacy {
		return nil
	}
	if newer := c.Overtaking(current); newer == nil || newer.Number == change.Overwrite {
		return nil
	}
	return command.Refusal(command.ConfigConflict, "", c.Key.String(), c.WhyOvertaken(current))
}

// WhyOvertaken says what the promotion of a release would undo, for which [Config.Overtaking] returns a version.
func (c *Config) WhyOvertaken(release *Version) phrase.Phrase {
	if c.firstOfRelease(release) == nil {
		return phrase.New("promotion-may-undo",
			"a promotion might undo version %{version}d of %s, which may have been published after the gray release began. The history is too short to tell",
			"v{version} 可能发布于灰度开始之后，转为正式版本可能会撤销它。历史记录不足，无法确定。", c.Current.Number, c.Key)
	}
	return phrase.New("promotion-undoes", "version %{version}d of %s was published after the gray release began, and a promotion would undo that version",
		"v{version} 发布于灰度开始之后，转为正式版本会撤销它。", c.Current.Number, c.Key)
}

func (change *Change) checkConditions(key Key, gray string, current *Version) error {
	conflict := func(why phrase.Phrase) error {
		return command.Refusal(command.ConfigConflict, gray, key.String(), why)
	}
	switch want := change.IfVersion; {
	case change.IfMD5 != "" && current != nil && change.IfMD5 != current.MD5.String():
		return conflict(phrase.New("config-content-changed", "the content of %{name}s does not match the MD5 in the request; read it again",
			"其他人刚刚修改了 {name}，请重新打开后再操作。", key))
	case want == nil, current == nil && *want == 0, current != nil && *want == current.Number:
		return nil
	case current == nil:
		return conflict(phrase.New("config-gone", "%{name}s does not exist, but version %d was expected",
			"{name} 已不存在，请重新打开后再操作。", key, *want))
	case *want == 0 && gray != "":
		return conflict(phrase.New("gray-exists", "%{name}s already has the gray release %{gray}s; another rollout may just have begun",
			"{name} 已有灰度发布 {gray}，可能刚刚有人开始了分批发布。", key, gray))
	case *want == 0:
		return conflict(phrase.New("config-exists", "%{name}s exists already", "{name} 已存在。", key))
	default:
		return conflict(phrase.New("config-version-changed", "%{name}s is at version %{version}d, but version %d was expected; read it again",
			"其他人刚刚修改了 {name}（当前为 v{version}），请重新打开后再操作。", key, current.Number, *want))
	}
}

// CheckVersion returns the error of a write with the condition want, if current is the normal version of the key.
func (k Key) CheckVersion(current *Version, want int64) error {
	return (&Change{IfVersion: &want}).checkConditions(k, "", current)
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
		return nil, command.Refusal(command.ConfigNotFound, "gray", name, phrase.New("gray-not-found", "%s has no gray release",
			"该灰度发布已经结束。", c.Key))
	case name == "":
		return nil, command.Refuse(command.InvalidArgument, "gray", name, "%s has several gray releases; specify one of %s", c.Key, strings.Join(names, ", "))
	}
	return nil, command.Refusal(command.ConfigNotFound, "gray", name,
		phrase.New("gray-not-found", "%s has no gray release %q, only %s", "该灰度发布已经结束。", c.Key, name, strings.Join(names, ", ")))
}

// act makes the versions of a change. gray is the name of the release that it concerns.
func (p *plan) act(c *Config, change *Change, gray string) error {
	switch change.Action {
	case Publish:
		if gray != "" && c.Live(gray) == nil && len(c.Gray) >= MaxGray {
			return command.Refusal(command.LimitExceeded, "gray", gray,
				phrase.New("too-many-grays", "%s has %{limit}d gray releases, which is the limit; promote or abort one first",
					"灰度发布已达到 {limit} 个的上限，请先结束一个。", c.Key, MaxGray))
		}
		p.publish(c, change, &Version{
			Gray: change.Gray, Content: change.Content, MD5: Sum(change.Content), DataKey: p.dataKey(c, change),
			Warning: change.Warning, WarningCode: change.WarningCode,
			attributes: p.attributesOf(c.Key, change.Patch, cmp.Or(c.Live(gray), c.Current)),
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
		v, err := p.rollbackTarget(c, change.ToVersion)
		if err != nil {
			return err
		}
		if err := c.Key.CheckKept(v); err != nil {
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
	base := c.NormalBefore(c.firstOfRelease(gray))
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
		ReleasedOff: changed(old.ReleasedOff, next.ReleasedOff),
	}.onto(c.Current)
}

// dataKey returns the data key of a publish. The key belongs to the content: without it, clients
// cannot decrypt a content that somebody has published again to change its description.
func (p *plan) dataKey(c *Config, change *Change) string {
	if change.DataKey != "" || p.write.Legacy {
		return change.DataKey
	}
	for _, live := range [...]*Version{c.Live(change.Gray.Name()), c.Current} {
		if live != nil && live.Content == change.Content {
			return live.DataKey
		}
	}
	return ""
}

// rollbackTarget returns the version with a number, or for 0 the one before the current content.
func (p *plan) rollbackTarget(c *Config, number int64) (*Version, error) {
	var v *Version
	switch {
	case number != 0:
		return c.published(number)
	case p.write.Legacy:
		v = c.newest(func(v *Version) bool { return v.Gray == nil && v.Op != Deleted && v.MD5 != c.Current.Sum() })
	default:
		v = c.previous()
	}
	if v == nil {
		return nil, command.Refuse(command.ConfigNotFound, "version", "", "%s has no earlier version with other content", c.Key)
	}
	return v, nil
}

// published returns the version with a number, or an error if there is none or it is a deletion.
func (c *Config) published(number int64) (*Version, error) {
	v := c.Version(number)
	switch {
	case v == nil:
		return nil, command.Refusal(command.ConfigNotFound, "version", fmt.Sprint(number), phrase.New("version-not-found", "%s has no version %{version}d",
			"版本 v{version} 不存在或已被清理。", c.Key, number))
	case v.Op == Deleted:
		return nil, command.Refusal(command.InvalidArgument, "version", fmt.Sprint(number),
			phrase.New("version-is-deletion", "version %{version}d of %s is a deletion; choose a version with content",
				"v{version} 是删除记录，请选择有内容的版本。", number, c.Key))
	}
	return v, nil
}

func (v *Version) copyAsNormal(a Attributes) *Version {
	return &Version{
		Content: v.Content, MD5: v.MD5, DataKey: v.DataKey, Warning: v.Warning, WarningCode: v.WarningCode, CopyOf: v.Number, attributes: unique.Make(a),
	}
}

// publish adds v, unless it equals the current version of its release. A change of the owner makes
// a version too, so that the history shows it and conditions notice it.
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
		if sameClients && v.DataKey == current.DataKey && v.attributes == current.attributes && !p.adopts(c, change) {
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
	v.At = p.write.At
	v.Message, v.MessageCode = p.write.Message, p.write.MessageCode
	if change.Original != nil {
		p.describeOriginal(v, &author, change.Original)
	}
	if n := len(c.Versions); n > 0 {
		v.At = max(v.At, c.Versions[n-1].At) // the clocks of members differ
	}
	if p.write.SetBack {
		v.At = min(v.At, p.write.At)
	}
	c.unused = 0
	if !c.Exists() {
		p.lastID++
		c.ID = p.lastID
		c.Created = v.At
		c.Source = author.Source
		c.Own = false
	}
	p.lastID++
	c.last++
	v.ID = p.lastID
	v.ConfigID = c.ID
	v.Number = c.last
	v.author = unique.Make(author)
	if p.write.Format8 {
		v.readOldMessage(c.Key, p.converted)
	} else if v.MessageCode == "" && v.Op != Deleted && v.Gray != nil && v.Gray.Cutoff != 0 { // only rollouts set a cutoff
		v.MessageCode = Plan{}.Note().Code
	}
	c.add(v)
	p.events = append(p.events, Event{
		Key: c.Key, Op: v.Op, Number: v.Number, At: v.At, Written: p.write.At, Gray: v.Gray, Author: author, Message: v.Message,
		MessageCode: v.MessageCode, Warning: v.Warning, CopyOf: v.CopyOf, Size: len(v.Content), Delivered: delivered,
	})
}

// describeOriginal adds to v and its author what the client says about an imported version.
func (p *plan) describeOriginal(v *Version, author *Author, o *Original) {
	v.At = cmp.Or(o.At, v.At)
	if o.Message != "" || o.MessageCode != "" {
		v.Message, v.MessageCode = o.Message, o.MessageCode
	}
	author.Stated = o.By
	if p.write.Legacy {
		author.From = cmp.Or(o.From, author.From)
		return
	}
	v.At = min(v.At, p.write.At) // a time in the future would become that of all later versions
	author.StatedFrom = o.From
	author.Imported = p.write.At
}
