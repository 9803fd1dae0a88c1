package config

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// A copy in steps is checked and stored as one without them. Only a normal version can undo a hotfix, and is a base for
// the next copy, so the steps name no source, and the promotion is a publish.

// rollOutDraft publishes in steps a draft that replaces the version current.
func (s *session) rollOutDraft(ctx context.Context, st *stepper, d *draft, current *opsv1.Config) error {
	r := s.newRollout(st.flags, d)
	r.edited = current
	if d.From != nil {
		trial := st.flags.request()
		trial.DryRun, trial.Diff = true, false
		d.IfVersion = &current.Version
		if _, err := r.writeThere(ctx, trial, d); err != nil {
			return err
		}
	}
	return r.runAlone(ctx, st, "Omit --steps to publish to all clients at once")
}

// promoteCopy stores a copy and ends its gray release, in one request.
func (r *rollout) promoteCopy(ctx context.Context) (opsv1.ConfigOutcome, error) {
	r.draft.IfVersion = &r.engine.Base
	done, err := r.writeThere(ctx, r.flags.request(), r.draft, r.endOfRelease())
	switch {
	case err != nil:
		return opsv1.ConfigOutcome{}, err
	case len(done.Outcomes) == 0:
		return opsv1.ConfigOutcome{}, r.ReadError(ctx, errors.New("the response contains no result"))
	}
	return done.Outcomes[0], nil
}

// writeThere is [session.write] in the namespace of the rollout.
func (r *rollout) writeThere(ctx context.Context, request *opsv1.ConfigApply, drafts ...*draft) (opsv1.ConfigOutcomes, error) {
	defer r.enter(r.draft.Namespace)()
	return r.write(ctx, request, drafts...)
}
