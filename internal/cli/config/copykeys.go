package config

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/configs/keyedit"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
)

// copyKeys adds keys of one configuration to another. st is nil without steps.
func (s *session) copyKeys(ctx context.Context, f *changeFlags, st *stepper, original *opsv1.Config, target opsv1.ConfigKey, names []string) error {
	from := original.ConfigKey
	e := &keyEditor{session: s, flags: f, key: target, origin: origin(original)}
	if original.Gray == nil {
		e.from = &opsv1.ConfigCopySource{ConfigKey: from, Keys: names, Version: original.Version}
	}
	e.batch.Source = contentOf(from.DataID, &original.ConfigVersion)
	source, err := e.batch.Source.Read()
	if err != nil {
		return fmt.Errorf("%s: %w; nothing was changed", s.name(from), err)
	}
	for _, name := range names {
		// For a part of a list, the edit's own refusal has better advice.
		if _, err := source.Get(name); err != nil && !syntax.InList(name) {
			return fmt.Errorf("%s: %w; nothing was changed. Name each key as `rollcall config diff --keys` prints it", s.name(from), err)
		}
		e.batch.Edits = append(e.batch.Edits, keyedit.Edit{Op: keyedit.Copy, Key: name})
	}
	e.annotate = func(_, after *syntax.File) {
		for _, name := range names {
			here, there := after.Search(name), source.Search(name)
			if len(here) > 0 && len(there) > 0 && here[0].Name != there[0].Name {
				s.noteOtherParent(target, syntax.KeyPair{Source: there[0].Name, Target: here[0].Name})
			}
		}
	}
	if st != nil && !f.dryRun {
		return e.rollOut(ctx, st)
	}
	return e.run(ctx)
}

func (s *session) noteOtherParent(target opsv1.ConfigKey, pair syntax.KeyPair) {
	s.note("note: %s has %s as %s, because it spells a parent differently", s.name(target), pair.Source, pair.Target)
}
