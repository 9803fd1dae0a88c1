package config

import (
	"errors"
	"fmt"
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/rollouts"
)

// The errors of package rollouts name no flag and no command. The functions in this file add them.

// withFlagAdvice adds the flag that overcomes an error of package rollouts. It returns other errors as they are.
func withFlagAdvice(err error) error {
	switch phrase.Of(err).Code.Name() {
	case "clients-not-back", "clients-keep-leaving":
		return fmt.Errorf("%w (--wait-timeout)", err)
	case "rollout-canaries-absent":
		return fmt.Errorf("%w; to continue without them, add --ignore-unanswered", err)
	case "rollout-site-absent":
		return fmt.Errorf("%w; to continue without the sites, add --skip-sites", err)
	case "rollout-site-unconfirmed":
		return fmt.Errorf("%w; see `rollcall sites`, or add --skip-sites", err)
	}
	return err
}

// withAdvice says what to do about an error of [rollouts.Rollout.Prepare], which may be nil.
func (r *rollout) withAdvice(err error) error {
	if err == nil {
		return nil
	}
	switch key := r.draft.ConfigKey; phrase.Of(err).Code.Name() {
	case "rollout-other-content", "rollout-refused-listeners":
		return fmt.Errorf("%w; see `%s`", err, r.hint("status", key, nil))
	case "rollout-overtaken":
		return fmt.Errorf("%w:\n%s", err, r.overtakenAdvice(key, r.engine.Base, rollouts.Release, r.adviceToRepeat()))
	case "rollout-few-listeners":
		return fmt.Errorf("%w, and --min-listeners is %d", err, r.flags.minListeners)
	}
	return withFlagAdvice(err)
}

// withAdvice says what to do about an error of [rollouts.Stepper.Run], which may be nil.
func (st *stepper) withAdvice(err error) error {
	if err == nil {
		return nil
	}
	delay, isDelay := errors.AsType[*rollouts.DelayError](err)
	for _, r := range st.rollouts {
		switch {
		case isDelay && delay.Rollout == r.engine:
			return r.explainLateStep(delay.Unanswered)
		case r.engine.State == rollouts.Ended:
			return fmt.Errorf("%w; see `%s`", err, r.hint("history", r.draft.ConfigKey, nil))
		}
	}
	return withFlagAdvice(err)
}

// explainLateStep names the listeners that have not fetched a step.
func (r *rollout) explainLateStep(unanswered []opsv1.Unanswered) error {
	status := &r.engine.Status
	late := slices.DeleteFunc(behind(status), func(l opsv1.ConfigListener) bool { return l.Gray != rollouts.Release })
	r.result.delivery = delivery{Listeners: new(status.Releases[rollouts.Release]), Behind: late[:min(len(late), maxBehind)], Unanswered: unanswered}
	return r.explainDelay(&r.result.delivery, r.flags.waitTimeout)
}

// adviceToRepeat says how to release the change on top of a newer version. An edit has no file.
func (r *rollout) adviceToRepeat() string {
	if r.edited != nil {
		return "run this command again"
	}
	return mergeIntoFile
}

// adviceToFinish returns the commands that end an unfinished rollout.
func (r *rollout) adviceToFinish() string {
	key, c := r.draft.ConfigKey, r.engine.Status.Config
	name := "" // promote and abort need it only if there are several releases
	if c != nil && len(c.Releases) > 1 {
		name = rollouts.Release
	}
	if gray := rollouts.LiveVersion(c, rollouts.Release); gray != nil && gray.OvertakenBy != 0 {
		return r.overtakenAdvice(key, gray.OvertakenBy, name, r.adviceToRepeat())
	}
	return fmt.Sprintf("to see its state: %s\nto promote it:    %s\nto abort it:      %s",
		r.hint("status", key, nil), r.hint("promote", key, grayFlag(name)), r.hint("abort", key, grayFlag(name)))
}
