package config

import (
	"cmp"
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"maps"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// The states of a key in a comparison.
const (
	onlyInSource = "onlyInSource"
	onlyInTarget = "onlyInTarget"
	differs      = "differs"
	// spelledDifferently is for a key whose last part the target spells differently. It counts as missing.
	spelledDifferently = "spelledDifferently"
)

// keyComparison is the result of diff --keys.
type keyComparison struct {
	// Source and Target name the sides by what distinguishes them: the server, the namespace or the configuration.
	Source      string          `json:"source"`
	Target      string          `json:"target"`
	Differences []keyDifference `json:"differences"`
	Counts      map[string]int  `json:"counts"` // of the differences, by state
	skips
}

type keyDifference struct {
	opsv1.ConfigKey        // of the target
	Key             string `json:"key"`
	State           string `json:"state"`
	// TargetKey is the target's spelling of a key in the state spelledDifferently.
	TargetKey string `json:"targetKey,omitempty"`
	// Items is set for two lists of different lengths.
	Items *listLengths `json:"items,omitempty"`
}

type listLengths struct {
	Source int `json:"source"`
	Target int `json:"target"`
}

// addAll adds the differences of one configuration.
func (r *keyComparison) addAll(config opsv1.ConfigKey, c *syntax.Comparison) {
	add := func(d keyDifference) {
		d.ConfigKey = config
		r.Counts[d.State]++
		r.Differences = append(r.Differences, d)
	}
	for _, name := range c.OnlyInSource {
		add(keyDifference{Key: name, State: onlyInSource})
	}
	for _, pair := range c.OtherSpelling {
		add(keyDifference{Key: pair.Source, State: spelledDifferently, TargetKey: pair.Target})
	}
	for _, name := range c.OnlyInTarget {
		add(keyDifference{Key: name, State: onlyInTarget})
	}
	for _, pair := range c.Different {
		d := keyDifference{Key: pair.Target, State: differs}
		if pair.SourceItems != pair.TargetItems {
			d.Items = &listLengths{pair.SourceItems, pair.TargetItems}
		}
		add(d)
	}
}

// describe returns the state of a key in words.
func (r *keyComparison) describe(d *keyDifference) string {
	switch {
	case d.State == onlyInSource:
		return "only in " + r.Source
	case d.State == onlyInTarget:
		return "only in " + r.Target
	case d.State == spelledDifferently:
		return "spelled " + d.TargetKey + " in " + r.Target
	case d.Items != nil:
		return fmt.Sprintf("%s (%s in %s, %d in %s)", differs, count(d.Items.Source, "item"), r.Source, d.Items.Target, r.Target)
	}
	return differs
}

func (r *keyComparison) summary() string {
	text := fmt.Sprintf("%s only in %s, %d only in %s, %d with different values",
		count(r.Counts[onlyInSource], "key"), r.Source, r.Counts[onlyInTarget], r.Target, r.Counts[differs])
	if n := r.Counts[spelledDifferently]; n > 0 {
		text += fmt.Sprintf(", %d spelled differently", n)
	}
	return text
}

// diffFolderKeys prints the keys that `config apply --prune` would change.
func (s *session) diffFolderKeys(ctx context.Context, dir string, options *folderFlags) error {
	b, err := s.readFolder(ctx, dir)
	if err != nil {
		return err
	}
	r, err := s.folderRequest(dir, options, &changeFlags{dryRun: true})
	if err != nil {
		return err
	}
	current, err := s.currentByKey(ctx, true)
	if err == nil && len(current) == 0 {
		err = s.checkNamespace(ctx, s.Namespace)
	}
	if err != nil {
		return err
	}
	s.protectFrameworkData(b, current, options.frameworkData)
	if err := cmp.Or(b.check(current), errorOf(s.mistakesOf(current, b.drafts))); err != nil {
		return err
	}
	both := &sides{source: snapshot{}, target: snapshot{}, sourceLabel: fileName(dir), targetLabel: s.ShownNames().Of(s.NamespaceID())}
	for _, d := range b.drafts {
		stored := current.of(d.ConfigKey)
		if b.protected[d.ConfigKey] || stored.MD5 != "" && stored.Content == d.Content {
			continue
		}
		file := *stored
		file.Content, file.DataKey, file.MD5 = d.Content, d.DataKey, fmt.Sprintf("%x", md5.Sum([]byte(d.Content)))
		file.Type = *cmp.Or(d.Type, &stored.Type)
		both.source[d.ConfigKey], both.target[d.ConfigKey] = &file, stored
	}
	pruned, _ := b.missing(current, r.Source)
	for _, c := range pruned {
		both.target[c.ConfigKey] = c
	}
	if err := s.diffKeys(ctx, both); err != nil || len(both.target) == 0 {
		return err
	}
	return program.ErrDiffers
}

// diffKeys prints the keys that differ between two sides.
func (s *session) diffKeys(ctx context.Context, both *sides) error {
	r := &keyComparison{
		Source: both.sourceLabel, Target: both.targetLabel,
		Differences: []keyDifference{}, Counts: map[string]int{onlyInSource: 0, onlyInTarget: 0, differs: 0, spelledDifferently: 0},
	}
	all := snapshot{}
	for key := range both.source {
		all[key] = both.target.of(key)
	}
	maps.Copy(all, both.target)
	progress := s.progress("compared %d configurations")
	for i, target := range all.sorted() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		s.compareKeys(ctx, r, both.source.of(target.ConfigKey), target)
		progress(i + 1)
	}
	if both.named && len(r.OtherFormats) > 0 {
		return fmt.Errorf("%s: %w; omit --keys to compare the texts", s.name(r.OtherFormats[0]), syntax.ErrNoKeys)
	}
	err := s.Show(r, func(w io.Writer) {
		if len(r.Differences) > 0 {
			table.Row(w, "CONFIGURATION", "KEY", "STATE")
		}
		for i := range r.Differences {
			d := &r.Differences[i]
			table.Row(w, s.name(d.ConfigKey), d.Key, r.describe(d))
		}
	})
	s.note("%s", r.summary())
	if err := cmp.Or(err, s.reportSkips(&r.skips)); err != nil || r.Counts[onlyInSource]+r.Counts[spelledDifferently] == 0 {
		return err
	}
	return program.ErrDiffers
}

// compareKeys adds the differences of two configurations to r. One of them may not exist.
func (s *session) compareKeys(ctx context.Context, r *keyComparison, source, target *opsv1.Config) {
	hasKeys := func(c *opsv1.Config) bool { return c.MD5 != "" && syntax.HasKeys(c.Type, c.DataID) }
	if !hasKeys(source) && !hasKeys(target) {
		r.add(target.ConfigKey, syntax.ErrNoKeys)
		return
	}
	content := contentOf(source.DataID, &source.ConfigVersion)
	if source.MD5 == target.MD5 && content == contentOf(target.DataID, &target.ConfigVersion) && content.ShowsKeys() {
		return // equal texts have equal keys
	}
	if target.MD5 == "" {
		// A list leaves out what the user may not read, so only a direct read shows that the target is missing.
		if _, err := s.get(ctx, target.ConfigKey); err != nil && !isNotFound(err) {
			r.add(target.ConfigKey, fmt.Errorf("in %s: %w", r.Target, err))
			return
		}
	}
	read := func(c *opsv1.Config, label string) *syntax.File {
		if c.MD5 == "" {
			switch name := s.name(c.ConfigKey); {
			case name == label:
				s.note("note: %s is missing", name)
			case c == source && s.Login != nil:
				s.note("note: %s is missing in %s, or you may not read it there", name, label)
			default:
				s.note("note: %s is missing in %s", name, label)
			}
			return new(syntax.File)
		}
		file, err := readKeys(c.DataID, &c.ConfigVersion)
		switch {
		case err != nil && source.MD5 == "": // without a source, no key can be missing
			s.note("note: the keys of %s are not listed: %v", s.name(c.ConfigKey), err)
		case err != nil:
			r.Skipped = append(r.Skipped, skipped{c.ConfigKey, fmt.Sprintf("%v (in %s)", err, label)})
		case file.ProfileLine() != 0:
			s.note("note: %s has documents for profiles; a key counts as present if any document has it", s.name(c.ConfigKey))
		}
		return file
	}
	from, to := read(source, r.Source), read(target, r.Target)
	if from == nil || to == nil {
		return
	}
	comparison := syntax.CompareKeys(from, to)
	r.addAll(target.ConfigKey, &comparison)
	for _, pair := range comparison.OtherParent {
		s.noteOtherParent(target.ConfigKey, pair)
	}
}
