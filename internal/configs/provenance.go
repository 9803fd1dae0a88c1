package configs

import (
	"context"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// This file gives [catalog.FindHotfix] what it needs.

// maxExportID limits [catalog.Provenance.Export], in characters.
const maxExportID = 64

// completeProvenance gives the changes of a folder their provenance, and takes it from those that have no base.
func (s *Store) completeProvenance(ctx context.Context, sub *Submission) error {
	isCurrent := false
	for i := range sub.Changes {
		change := &sub.Changes[i]
		if change.Provenance == nil && catalog.IsFolder(sub.Author.Source) {
			change.Provenance = new(catalog.Provenance)
		}
		isPlain := (change.Action == catalog.Publish || change.Action == catalog.Delete) && !endsRelease(change) && change.Gray == nil
		if !isPlain || change.Key.WrittenByFramework() || s.holds.Load() {
			change.Provenance = nil
		}
		p := change.Provenance
		if p == nil {
			continue
		}
		if err := checkTexts(text{"exported.id", &p.Export, maxExportID}); err != nil {
			return err
		}
		if p.From == nil {
			continue
		}
		if !sub.Permissions.MayRead(*p.From) {
			return command.Refuse(command.InvalidArgument, "from", "", "from: you have no permission to read %.600s", *p.From)
		}
		if !isCurrent {
			if err := s.CheckCurrent(ctx); err != nil {
				return err
			}
			isCurrent = true
		}
		switch v := s.catalog.Get(*p.From).Copied(p.FromVersion, change.Content); {
		case v != nil:
			p.FromVersion = v.Number
		case s.catalog.Get(change.Key).Live("") != nil:
			return confirm.ErrChanged
		default:
			change.Provenance = nil
		}
	}
	return nil
}

// keepsHotfixes reports whether the change with an index must not undo a hotfix. An apply with a condition of its own has
// seen the version that it replaces.
func (sub *Submission) keepsHotfixes(i int) bool {
	change := &sub.Changes[i]
	switch p := change.Provenance; {
	case p == nil:
		return false
	case p.From != nil || p.Export != "":
		return true
	}
	return sub.IsApply && (change.IfVersion == nil || i >= sub.firstPruned)
}

// findHotfix returns what a change would undo in c, which may be nil.
func (s *Store) findHotfix(ctx context.Context, sub *Submission, c *catalog.Config, change *catalog.Change) (found *catalog.Hotfix, err error) {
	// Beside members of v1.4, no base is stored. Creations and repetitions go on, because they replace nothing.
	if current := c.Live(""); !s.IsUpgraded() {
		if current == nil || current.Content == change.Content {
			return nil, nil //nolint:nilnil // there is no hotfix
		}
		return nil, s.CheckUpgraded(ctx)
	}
	var source *catalog.Config
	if from := change.Provenance.From; from != nil {
		source = s.catalog.Get(*from)
	}
	// Somebody who may only write must not learn the names of keys, or test guesses of single values.
	readsKeys := s.opts.Keys != nil && sub.Permissions.MayRead(change.Key)
	// Parsing is most of the cost. The new content often equals the base, and the search for the author reads the base again.
	const kept = 3
	parsed := map[[2]string]catalog.Keys{}
	found = catalog.FindHotfix(c, source, change, func(typ, content string) catalog.Keys {
		keys, isParsed := parsed[[2]string{typ, content}]
		if isParsed || !readsKeys || err != nil {
			return keys
		}
		var cost budget.Cost
		if s.opts.KeysCost != nil {
			cost = s.opts.KeysCost(typ, c.Key.DataID, content)
			cost.Memory *= 2 // the keys of the other contents are kept meanwhile
		}
		err = budget.Compute(ctx, cost, func() error {
			keys = s.opts.Keys(typ, c.Key.DataID, content)
			return nil
		})
		if len(parsed) < kept {
			parsed[[2]string{typ, content}] = keys
		}
		return keys
	})
	return found, err
}

// EndBases makes the configurations of a deleted namespace forget their bases; see [catalog.EndBases].
func (s *Store) EndBases(ctx context.Context, namespace string) error {
	if !s.IsUpgraded() || s.catalog.IsNew() {
		return nil
	}
	_, err := s.propose(ctx, &catalog.EndBases{Namespace: namespace})
	return err
}

// EndCopiedBases is [Store.EndBases] for a namespace that the primary site has deleted. Only the goroutine that applies
// commands may call it.
func (s *State) EndCopiedBases(namespace string) {
	if s.catalog.IsConverted() {
		s.catalog.EndBases(&catalog.EndBases{Namespace: namespace})
	}
}
