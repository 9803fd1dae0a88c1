package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// EraseName is the name of an [Erase] in the log.
const EraseName = "config/erase"

// Erase is the command that removes the contents of old versions, all or none. It makes no version, so a follower
// may erase its copies; see [CopiedErasure]. Erasing a version again changes nothing, but purges the files again.
type Erase struct {
	// At is the wall clock of the member that accepted the command, in milliseconds.
	At       int64   `json:"at"`
	Author   Author  `json:"author,omitzero"`
	Message  string  `json:"message,omitempty"`
	Key      Key     `json:"key"`
	Versions []int64 `json:"versions"`
}

// Erasure describes the catalog before an [Erase].
type Erasure struct {
	Config *Config
	// Versions has the named versions, oldest first.
	Versions []*Version
	// Duplicates has the other versions of any key that have one of their contents. Those of Config come first.
	Duplicates []Duplicate
}

// Duplicate is a version that keeps a content after its erasure.
type Duplicate struct {
	Config  *Config
	Version *Version
}

// PlanErase returns what e would erase now, and changes nothing.
func (c *Catalog) PlanErase(e *Erase) (Erasure, error) {
	config := c.Get(e.Key)
	named, err := e.versionsIn(config)
	if err != nil {
		return Erasure{}, err
	}
	plan := Erasure{Config: config, Versions: named}
	sums := map[MD5]bool{}
	for _, v := range named {
		sums[v.MD5] = v.HasContent()
	}
	addDuplicates := func(owner *Config) {
		for _, v := range owner.Versions {
			if sums[v.MD5] && !slices.Contains(named, v) {
				plan.Duplicates = append(plan.Duplicates, Duplicate{owner, v})
			}
		}
	}
	addDuplicates(config)
	for _, other := range c.List("", "") {
		if other.Key != config.Key {
			addDuplicates(other)
		}
	}
	return plan, nil
}

// versionsIn returns the versions that e names, oldest first, or the reason to refuse e. c may be nil.
func (e *Erase) versionsIn(c *Config) (named []*Version, err error) {
	if len(e.Versions) == 0 {
		return nil, command.Refuse(command.InvalidArgument, "versions", "", "versions: name at least one version to erase")
	}
	c = cmp.Or(c, &Config{Key: e.Key})
	for _, number := range slices.Compact(slices.Sorted(slices.Values(e.Versions))) {
		v, err := c.published(number)
		if err != nil {
			return nil, err
		}
		if !c.isOld(v) {
			return nil, command.Refusal(command.ConfigConflict, "version", fmt.Sprint(number), phrase.New("version-is-served",
				"version %{version}d of %s is being served; first publish another version, end its gray release, or delete the configuration",
				"v{version} 正在生效。请先发布新版本、结束灰度或删除该配置。", number, c.Key))
		}
		named = append(named, v)
	}
	return named, nil
}

func (c *Catalog) erase(e *Erase) (applied Applied) {
	old := c.Get(e.Key)
	named, err := e.versionsIn(old)
	if err != nil {
		return Applied{Err: err}
	}
	next := old.clone()
	var sums []MD5
	for i, v := range old.Versions {
		if v.IsErased() || !slices.Contains(named, v) {
			continue
		}
		next.Versions[i] = v.erased()
		sums = append(sums, v.MD5)
		applied.Erased = append(applied.Erased, Event{
			Key: old.Key, Op: Erased, Number: v.Number, At: v.At, Written: e.At, Gray: v.Gray, Author: e.Author, Message: e.Message,
		})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(next)
	for _, v := range named {
		if !v.IsErased() {
			c.noteErasure(old.Key, v)
		}
	}
	c.erasedSums[old.Key] = append(c.erasedSums[old.Key], sums...)
	applied.Purges = true
	return applied
}

// erased returns v without its content.
func (v *Version) erased() *Version {
	return &Version{
		ID: v.ID, ConfigID: v.ConfigID, Number: v.Number, At: v.At, Op: v.Op, Gray: v.Gray,
		Message: v.Message, MessageCode: v.MessageCode, CopyOf: v.CopyOf, attributes: v.attributes, author: v.author,
	}
}

// CheckKept returns an error with the code ConfigNotFound if the content of v was erased. v may be nil.
func (k Key) CheckKept(v *Version) error {
	if v == nil || !v.IsErased() {
		return nil
	}
	return command.Refusal(command.ConfigNotFound, "version", fmt.Sprint(v.Number),
		phrase.New("version-erased", "an administrator has erased the content of version %{version}d of %s; choose another version",
			"v{version} 的内容已被管理员擦除，请选择其他版本。", v.Number, k))
}

// hasErased reports whether c, which may be nil, has a version for which [Version.LostContent] is true.
func (c *Config) hasErased() bool { return c.newest((*Version).LostContent) != nil }

// ShownMD5 returns what reports show for the MD5 that a client of c states. If the sum may be that of an erased
// content, the result is a placeholder, because a sum lets anybody test guesses of a password. c may be nil.
func (c *Config) ShownMD5(sum MD5) MD5 {
	if sum == (MD5{}) || c.WithMD5(sum) != nil || !c.hasErased() {
		return sum
	}
	return unknownMD5()
}
