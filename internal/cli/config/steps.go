package config

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// stepFlags are the flags with which rollout, apply and set-key release in steps.
type stepFlags struct {
	shares       string
	hold         time.Duration
	keep         bool
	checkURLs    []string
	checkTexts   checkTexts
	checkCommand string
}

func addStepFlags(cmd *cobra.Command, shares string) *stepFlags {
	f := new(stepFlags)
	flags := cmd.Flags()
	flags.StringVar(&f.shares, "steps", shares, "The `percentages` of clients to update, in ascending order, such as 10%,50%.")
	flags.DurationVar(&f.hold, "hold", 2*time.Minute, "How long to watch each step.")
	flags.BoolVar(&f.keep, "keep", false, "If clients fail, do not roll back, so that you can examine them.")
	flags.StringArrayVar(&f.checkURLs, "check-url", nil, "Check each selected client at this `URL`. {ip} and {port} are replaced with the address of the client's instance. May be repeated.")
	f.checkTexts = checkTexts{urls: &f.checkURLs, byURL: map[string][]string{}}
	flags.Var(&f.checkTexts, "check-text", "Require this `text` in the response of the preceding --check-url. May be repeated.")
	flags.StringVar(&f.checkCommand, "check-command", "", "Run this shell `command` at the end of each step. A non-zero exit code stops the rollout.")
	return f
}

func parseSteps(text string) (steps []int, err error) {
	for word := range strings.SplitSeq(text, ",") {
		percent, ok := parsePercent(word)
		if !ok || len(steps) > 0 && percent <= steps[len(steps)-1] {
			return nil, program.Usagef("--steps: %q must be ascending percentages from 1%% to 100%%, such as 10%%,50%%", text)
		}
		steps = append(steps, percent)
	}
	return steps, nil
}

// stepper takes the rollouts of one or more configurations through their steps together. If the clients of
// one fail, it takes all of them back.
type stepper struct {
	*session
	flags    *changeFlags
	options  *stepFlags
	steps    []int
	checks   *checks
	rollouts []*rollout
	percent  int // of the current step
}

func (s *session) newStepper(cmd *cobra.Command, f *changeFlags, options *stepFlags) (st *stepper, err error) {
	st = &stepper{session: s, flags: f, options: options}
	if st.steps, err = parseSteps(options.shares); err != nil {
		return nil, err
	}
	if options.hold < 0 {
		return nil, program.Usagef("--hold: %v is negative; use a duration such as 2m", options.hold)
	}
	if cmd.Flags().Changed("check-command") && strings.TrimSpace(options.checkCommand) == "" {
		return nil, program.Usagef("--check-command is empty; give a command, or omit the flag")
	}
	st.checks, err = s.newChecks(options, f.waitTimeout)
	return st, err
}

// optionalStepper is [session.newStepper] for a command that publishes at once by default. It returns nil without --steps.
func (s *session) optionalStepper(cmd *cobra.Command, f *changeFlags, options *stepFlags) (st *stepper, err error) {
	if cmd.Flags().Changed("steps") {
		f.wait = true
		return s.newStepper(cmd, f, options)
	}
	if slices.ContainsFunc([]string{"hold", "keep", "check-url", "check-command"}, cmd.Flags().Changed) {
		err = program.Usagef("--hold, --keep, --check-url and --check-command need --steps, such as --steps 10%%,50%%")
	}
	return nil, err
}

// harmError says why the new content must be taken back.
type harmError struct{ reason string }

func (e *harmError) Error() string { return e.reason }

// run goes through the steps, and then calls finish, which gives the content to all clients.
func (st *stepper) run(ctx context.Context, finish func(context.Context) error) error {
	defer st.checks.close()
	st.flags.ignoresNetworks = true
	err := st.runSteps(ctx)
	st.sayExcuses()
	if err == nil {
		err = finish(ctx)
	}
	if harm, ok := errors.AsType[*harmError](err); ok {
		err = st.stop(ctx, harm.reason)
	}
	var advice strings.Builder
	for _, r := range st.unfinished() {
		advice.WriteString("\n" + r.adviceToFinish())
	}
	if err != nil && advice.Len() > 0 {
		return fmt.Errorf("the rollout is unfinished at %d%%:\n%w%s", st.percent, err, &advice)
	}
	return err
}

// unfinished returns the rollouts that have a gray release.
func (st *stepper) unfinished() []*rollout {
	return slices.DeleteFunc(slices.Clone(st.rollouts), func(r *rollout) bool { return r.result.State != stateUnfinished })
}

func (st *stepper) runSteps(ctx context.Context) error {
	// Interrupted rollouts continue where the last of them is.
	st.percent = slices.MinFunc(st.rollouts, func(a, b *rollout) int { return a.result.Percent - b.result.Percent }).result.Percent
	steps := slices.DeleteFunc(st.steps, func(step int) bool { return step <= st.percent })
	if st.percent > 0 {
		steps = slices.Insert(steps, 0, st.percent)
	}
	if err := st.checks.prepare(ctx, st.rollouts); err != nil {
		return err
	}
	for i := 0; i < len(steps); i++ {
		st.percent = steps[i]
		hasGrown, err := st.startStep(ctx, i == 0)
		if err != nil {
			return err
		}
		if steps, err = st.addStepIf(steps, (*rollout).isUntested); err != nil {
			return err
		}
		if !hasGrown {
			// With few clients, a larger share may select no further client. The selected clients may
			// also have left.
			st.say("%d%%: this step selects no additional clients", st.percent)
			if !slices.ContainsFunc(st.rollouts, func(r *rollout) bool { return r.interruptions().awaited > 0 }) {
				continue
			}
		}
		if err := st.watchStep(ctx); err != nil {
			return err
		}
		// The network of the canaries may have gone into maintenance during the step.
		if steps, err = st.addStepIf(steps, func(r *rollout) bool { return r.hasClientsInNetworks() && r.isUntested() }); err != nil {
			return err
		}
	}
	return nil
}

// addStepIf makes sure that another step follows the current one if any rollout is untested.
func (st *stepper) addStepIf(steps []int, isUntested func(*rollout) bool) ([]int, error) {
	switch {
	case !slices.ContainsFunc(st.rollouts, isUntested):
	case st.percent == 100:
		return nil, errors.New("no client has fetched the content, so it is untested")
	case st.percent == steps[len(steps)-1]:
		steps = append(steps, min(st.percent+10, 100))
	}
	return steps, nil
}

// startStep publishes the current step, and waits until the selected clients and the follower sites have it.
// It reports whether further clients may have the content now.
func (st *stepper) startStep(ctx context.Context, isFirst bool) (hasGrown bool, err error) {
	before := map[*rollout]int{}
	namesBefore := map[*rollout]map[string]bool{}
	for _, r := range st.rollouts {
		if !isFirst {
			before[r] = r.judge().Fetched
			namesBefore[r] = r.canaries.listening
		}
		if err := r.publishStep(ctx, max(st.percent, r.result.Percent)); err != nil {
			return false, err
		}
	}
	if err := st.awaitStep(ctx); err != nil {
		return false, err
	}
	for _, r := range st.rollouts {
		v := &r.result.verdict
		if v.Fetched == before[r] && !r.hasOtherCanaries(namesBefore[r]) && len(r.watchedSites()) == 0 {
			continue
		}
		hasGrown = true
		version := fmt.Sprint("version ", r.release)
		if len(st.rollouts) > 1 {
			version += " of " + r.name(r.draft.ConfigKey)
		}
		st.say("%d%%: %d of %s fetched %s; watching them for %v", st.percent, v.Fetched, count(v.Fetched+v.Others, "client"), version, st.watchTime())
	}
	return hasGrown, nil
}

func (st *stepper) awaitStep(ctx context.Context) error {
	deadline := time.Now().Add(st.flags.waitTimeout)
	for pause := pollBackoff.First; ; pause = pollBackoff.Next(pause) {
		delivered, err := st.observe(ctx, deadline, (*rollout).isDelivered)
		if err != nil || delivered {
			return err
		}
		if !sleep.For(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

// watchTime returns how long a step is watched. An application needs a moment to use what it has fetched,
// so a check at once would test the old content.
func (st *stepper) watchTime() time.Duration {
	if st.checks.isEmpty() {
		return st.options.hold
	}
	return max(st.options.hold, st.flags.observe)
}

// watchStep watches the clients for the time of --hold. It goes on until it is clear whether the
// clients that have left come back, until the follower sites have reported, and until the checks have
// passed.
func (st *stepper) watchStep(ctx context.Context) error {
	end := time.Now().Add(st.watchTime())
	progress := time.Now()
	for _, r := range st.rollouts {
		r.beginWatch(st.watchTime())
	}
	for pause := pollBackoff.First; ; pause = pollBackoff.Next(pause) {
		deadline := slices.MaxFunc(st.rollouts, func(a, b *rollout) int { return a.watch.deadline.Compare(b.watch.deadline) }).watch.deadline
		isQuiet, err := st.observe(ctx, deadline, (*rollout).isQuiet)
		if err != nil {
			return err
		}
		for _, r := range st.rollouts {
			r.warnOutOfTraffic()
		}
		answering, err := st.checks.askSelected(ctx, st.rollouts, isQuiet)
		switch {
		case err != nil:
			return err
		case isQuiet && answering:
			st.sayExcuses()
			return st.checks.conclude(ctx, st.rollouts, st.percent)
		case st.checks.pending != nil && time.Now().After(deadline):
			return st.checks.pending
		case time.Since(progress) >= 30*time.Second && time.Until(end) > time.Second:
			progress = time.Now()
			st.sayProgress(time.Until(end))
		}
		if !sleep.For(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

func (st *stepper) sayProgress(left time.Duration) {
	failed, othersFailed := 0, 0
	for _, r := range st.rollouts {
		failed += r.result.Failed
		othersFailed += r.result.OthersFailed
	}
	st.say("%d%%: %d failed with the new content, %d with the old; %v to go", st.percent, failed, othersFailed, left.Round(time.Second))
}

// observe looks at the clients of each rollout once, and reports whether done is true for all.
func (st *stepper) observe(ctx context.Context, deadline time.Time, done func(*rollout) bool) (bool, error) {
	all := true
	for _, r := range st.rollouts {
		ok, err := r.observe(ctx, deadline, done)
		if err != nil {
			return false, err
		}
		all = all && ok
	}
	return all, nil
}

// stop takes the contents back, unless --keep is given. It names the failures, and checks whether they have ended.
func (st *stepper) stop(ctx context.Context, reason string) error {
	var restored []string
	var err error
	if !st.options.keep {
		restored, err = st.abort(ctx, reason)
	}
	st.say("%s at %d%%", st.paint(red, "stopped"), st.percent)
	failures := slices.Clone(st.checks.failures)
	for _, r := range st.rollouts {
		failures = append(failures, r.result.Failures...)
		r.result.Failures = append(r.result.Failures, st.checks.failures...)
	}
	if !st.JSON && len(failures) > 0 {
		_ = st.Show(nil, func(w io.Writer) { failureRows(w, failures) }) // the error below matters more
	}
	switch {
	case st.options.keep:
		return errors.New(reason)
	case err != nil:
		return fmt.Errorf("%s\nthe rollout could not be rolled back: %w", reason, err)
	}
	return st.reportRecovery(ctx, fmt.Errorf("%s; the rollout was rolled back, and %s", reason, strings.Join(restored, ", and ")))
}

// abort ends all gray releases that it can, and says what their clients get now.
func (st *stepper) abort(ctx context.Context, reason string) (restored []string, _ error) {
	flags := &changeFlags{message: fmt.Sprintf("rollout stopped: %.200s", reason)}
	var errs []error
	for _, r := range st.unfinished() {
		key := r.draft.ConfigKey
		if _, err := r.change(ctx, http.MethodDelete, "/config/gray", key, flags, "gray", rolloutRelease, "ifVersion", number(r.release)); err != nil {
			errs = append(errs, err)
			continue
		}
		r.result.State = stateAborted
		restored = append(restored, fmt.Sprintf("clients of %s get version %d again", r.name(key), r.base))
	}
	return restored, errors.Join(errs...)
}
