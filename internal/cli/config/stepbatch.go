package config

import (
	"context"
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// stepBatch is the [rollouts.Batch] of a command.
type stepBatch struct{ *stepper }

// Publish implements [rollouts.Batch].
func (b stepBatch) Publish(ctx context.Context, rules []opsv1.GrayRule) (versions []int64, err error) {
	var drafts []*draft
	for i, r := range b.rollouts {
		d := *r.draft
		d.Gray, d.IfVersion = &rules[i], new(r.engine.Version)
		drafts = append(drafts, &d)
	}
	f := *b.flags
	note := b.rollouts[0].plan.Note()
	f.message, f.messageCode = note.Text, note.Code
	done, err := b.write(ctx, f.request(), drafts...)
	if err != nil {
		return nil, err
	}
	for _, d := range drafts {
		i := slices.IndexFunc(done.Outcomes, func(o opsv1.ConfigOutcome) bool { return o.ConfigKey == d.ConfigKey })
		if i < 0 {
			return nil, b.ReadError(ctx, errors.New("the response lacks a result"))
		}
		versions = append(versions, done.Outcomes[i].Version)
	}
	return versions, nil
}

// Abort implements [rollouts.Batch].
func (b stepBatch) Abort(ctx context.Context, note phrase.Phrase) error {
	var drafts []*draft
	for _, r := range b.rollouts {
		if r.engine.State == opsv1.RolloutUnfinished {
			drafts = append(drafts, r.endOfRelease())
		}
	}
	f := changeFlags{message: note.Text, messageCode: note.Code}
	_, err := b.send(ctx, f.request(), drafts...) // it asks nobody
	return err
}

// endOfRelease returns the draft that ends the gray release of a rollout at its current step.
func (r *rollout) endOfRelease() *draft {
	rule := &opsv1.GrayRule{Percent: r.engine.Percent} // any percentage names the release
	return &draft{ConfigChange: opsv1.ConfigChange{ConfigKey: r.draft.ConfigKey, Delete: true, Gray: rule, IfVersion: &r.engine.Version}}
}
