package config

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/configs/folder"
	"github.com/rollcall-registry/rollcall/internal/configs/sqldump"
)

// snapshot has the normal versions of configurations.
type snapshot map[opsv1.ConfigKey]*opsv1.Config

// of returns a configuration, which has no MD5 if it does not exist.
func (all snapshot) of(key opsv1.ConfigKey) *opsv1.Config {
	if c := all[key]; c != nil {
		return c
	}
	return &opsv1.Config{ConfigKey: key}
}

// sorted returns the configurations in the order of their keys.
func (all snapshot) sorted() []*opsv1.Config {
	return slices.SortedFunc(maps.Values(all), func(a, b *opsv1.Config) int { return catalog.Key(a.ConfigKey).Compare(catalog.Key(b.ConfigKey)) })
}

// currentByKey returns the configurations of the namespace, or of its group if --group is given.
func (s *session) currentByKey(ctx context.Context, content bool) (snapshot, error) {
	if err := configs.CheckKey(catalog.Key{Namespace: s.Namespace, Group: cmp.Or(s.group, "any"), DataID: "any"}); err != nil {
		return nil, &program.UsageError{Err: err}
	}
	found, err := s.list(ctx, filter{content: content, current: true})
	all := make(snapshot, len(found))
	for i := range found {
		if c := &found[i]; c.Gray == nil {
			all[c.ConfigKey] = c
		} else {
			s.note("note: skipped %s, which exists only as a gray release", s.name(c.ConfigKey))
		}
	}
	return all, err
}

// batch has the configurations of a folder or an archive.
type batch struct {
	drafts  []*draft
	leftOut []opsv1.LeftOut
	// namespaces has the namespaces that a dump describes.
	namespaces []sqldump.Namespace
	// protected has the keys of the drafts that must not replace the data of a framework.
	protected map[opsv1.ConfigKey]bool
}

// add adds a draft to a batch, unless --group excludes it.
func (s *session) add(b *batch, d *draft) {
	d.Namespace = s.NamespaceID()
	if s.group == "" || s.group == d.Group {
		b.drafts = append(b.drafts, d)
	}
}

// finishReading names the entries that were left out, and refuses an empty batch: it is more likely
// a wrong path than the wish to delete everything.
func (s *session) finishReading(b *batch, path string) error {
	for _, l := range b.leftOut {
		if !l.Harmless {
			s.note("left out %s: %s", l.Name, l.Reason)
		}
	}
	if slices.ContainsFunc(b.drafts, func(d *draft) bool { return configs.IsAIGroup(d.Group) }) {
		s.note("warning: %s", configs.AIWarning)
	}
	if slices.ContainsFunc(b.drafts, func(d *draft) bool { return d.Group == catalog.MCPIndexGroup }) {
		s.note("note: %s", configs.MCPNote)
	}
	if len(b.drafts) == 0 {
		return fmt.Errorf("%s has no configurations; expected files such as %s/orders.yaml", fileName(path), cmp.Or(s.group, remote.DefaultGroup))
	}
	return nil
}

func (s *session) readFolder(ctx context.Context, dir string) (*batch, error) {
	if isFile(dir) {
		return nil, program.Usagef("%s is a file, not a folder; use `rollcall config publish` for a single file, or `rollcall config import` for an archive", fileName(dir))
	}
	found, err := folder.Read(ctx, dir, s.group, s.progress("read %d files"))
	if err != nil {
		return nil, err
	}
	b := &batch{leftOut: found.LeftOut}
	for i := range found.Files {
		f := &found.Files[i]
		s.add(b, &draft{file: f.Path, ConfigChange: opsv1.ConfigChange{
			ConfigKey: opsv1.ConfigKey{Group: f.Group, DataID: f.DataID}, Content: f.Content, DataKey: f.DataKey, Exported: wireNote(f.Exported),
			Type: f.Type, App: f.App, Description: f.Description, Tags: f.Tags, Use: f.Use, Effect: f.Effect, Schema: f.Schema,
		}})
	}
	if err := b.readNotes(dir); err != nil {
		return nil, err
	}
	return b, s.finishReading(b, dir)
}

// check returns the problems of all drafts.
func (b *batch) check(current snapshot) error {
	var errs []error
	for _, d := range b.drafts {
		if err := d.check(current.of(d.ConfigKey)); err != nil {
			errs = append(errs, err)
		}
	}
	return folder.JoinErrors(errs)
}

// missing returns the configurations that b lacks, in two lists: the ones that a prune by source
// deletes, and the rest. It leaves out the data of frameworks.
func (b *batch) missing(current snapshot, source string) (own, others []*opsv1.Config) {
	rest := maps.Clone(current)
	for _, d := range b.drafts {
		delete(rest, d.ConfigKey)
	}
	for _, c := range rest.sorted() {
		if configs.Prunable(catalog.Key(c.ConfigKey), c.Source, c.Author.Source, source) {
			own = append(own, c)
		} else if !isFrameworkData(c) {
			others = append(others, c)
		}
	}
	return own, others
}

func (s *session) names(list []*opsv1.Config) string {
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = s.name(c.ConfigKey)
	}
	return someOf(names)
}

// namespacesOf names the namespaces of outcomes. Only a dump has several.
func (s *session) namespacesOf(outcomes []opsv1.ConfigOutcome) string {
	used := map[string]bool{}
	for i := range outcomes {
		used[outcomes[i].Namespace] = true
	}
	if len(used) <= 1 {
		return "namespace " + s.NamespaceID()
	}
	return "namespaces " + table.Printable(someOf(slices.Sorted(maps.Keys(used))))
}

// finishAll is like [session.finish] for many configurations. It leaves out those that are
// unchanged, and adds the counts.
func (s *session) finishAll(ctx context.Context, f *changeFlags, outcomes []opsv1.ConfigOutcome, leftOut []opsv1.LeftOut) error {
	result := &struct {
		opsv1.ConfigOutcomes
		delivery
	}{ConfigOutcomes: opsv1.ConfigOutcomes{Outcomes: append([]opsv1.ConfigOutcome{}, outcomes...), Counts: map[string]int{}, DryRun: f.dryRun, LeftOut: leftOut}}
	if f.dryRun {
		result.Plan, result.Objections = s.plan, wireObjections(s.previewed)
	}
	var text strings.Builder
	var awaited []opsv1.ConfigOutcome
	for i := range outcomes {
		o := &outcomes[i]
		result.Counts[o.Change]++
		if o.Change != opsv1.ConfigUnchanged {
			text.WriteString(s.formatOutcome(o, f.dryRun))
		}
		// Unchanged ones count too, so that a repeated run does not succeed while clients are behind.
		if o.Change != opsv1.ConfigSkipped {
			awaited = append(awaited, *o)
		}
	}
	var counts []string
	for _, change := range []string{opsv1.ConfigCreated, opsv1.ConfigUpdated, opsv1.ConfigDeleted, opsv1.ConfigSkipped, opsv1.ConfigUnchanged} {
		if n := result.Counts[change]; n > 0 && f.dryRun && change != opsv1.ConfigUnchanged {
			counts = append(counts, fmt.Sprintf("%d would be %s", n, change))
		} else if n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, change))
		}
	}
	fmt.Fprintf(&text, "%s: %s\n", s.namespacesOf(outcomes), cmp.Or(strings.Join(counts, ", "), "no configurations"))
	return s.conclude(ctx, f, result, &result.delivery, text.String(), awaited)
}
