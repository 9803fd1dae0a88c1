package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/sleep"
)

// rolloutRelease is the name of the gray release that a rollout uses.
const rolloutRelease = "percent"

func rolloutCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollout NAME FILE",
		Short: "Publish to the clients in steps, and roll back if they fail",
		Long: `Publish FILE to a growing percentage of the gRPC clients. Each step waits until the selected clients
have fetched the content, and then watches them for the --hold time. After the last step, all
clients get the content. The number of selected IP addresses is rounded down, with a minimum of one.
Clients that share an address are selected together, and a step that adds no client is skipped.
"rollcall mirror configs" does not count as a client.
Clients whose instances are all in networks in maintenance do not count, and hold up no step.
Clients there without instances can fail, but each step takes its percentage from the others.

A client fails if it stops listening or loses its instance. Clients are matched to instances by IP
address. The command rolls back if at least half of the updated clients of any application fail. If
fewer clients fail, the rollout continues only after new clients have replaced them. Each step also
updates and watches about the same percentage of clients at follower sites.

Workers and jobs that end as they did before the rollout do not fail. Each step reports the clients
that ended without counting as failed, and why. If updated clients lose their server, the step waits
for them to reconnect, and stops the rollout after --wait-timeout.

An application can also keep running but fail every request. To detect such failures, add a check.
Each check is also tried before the first step. A client's URL is ignored until it has passed once,
so an instance that was already broken does not stop the rollout.
  - --check-url must return a 2xx status. Three failures in a row stop the rollout. {port} requires
    read permission for the services.
  - --check-text specifies a text that the first MiB of the response must contain. Without this
    flag, the "code" field of a JSON response is checked. A code from 400 to 599 fails, and so does
    a change from 0 or 200 to another code. An unfamiliar code such as 1000 before the first step is
    accepted with a warning.
  - --check-command must exit with 0 within --wait-timeout. It receives the addresses of the
    selected clients in $ROLLOUT_ADDRESSES, and the percentage in $ROLLOUT_PERCENT.

After a rollback, the command repeats the failed URLs for up to 15s, and lists those that still fail.
It does not repeat --check-command, which may have side effects. With --json, .recovery.state is:
  recovered  each URL has passed again; correct the content
  failing    restart the clients in .recovery.failures, which still get calls
  unknown    the recovery was not checked; check the clients yourself

If you interrupt this command, the rollout stays at its current step. Run the command again to
continue, or finish with "config promote" or "config abort".`,
		Example: `  rollcall config rollout --steps 10%,50% --hold 2m -m "new pool size" orders.yaml ./orders.yaml
  rollcall config rollout --check-url 'http://{ip}:{port}/orders/1' --check-text '"code":200' orders.yaml ./orders.yaml`,
		Args: program.Args(2, 2),
	}
	f := addMessageFlag(cmd).addForce(cmd)
	options := addStepFlags(cmd, "10%,50%")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) error {
		st, err := s.newStepper(cmd, f, options)
		if err != nil {
			return err
		}
		d, err := s.readDraft(ctx, key, rest)
		if err != nil {
			return err
		}
		instead := fmt.Sprintf("Use `%s` instead, and add --gray addresses=IP to select clients", s.hint("publish", key, []string{"--wait"}, "FILE"))
		return s.newRollout(f, d).runAlone(ctx, st, instead)
	})
}

// The states of a rollout, besides [opsv1.ConfigUnchanged].
const (
	statePromoted   = "promoted"
	stateAborted    = "aborted"
	stateUnfinished = "unfinished" // the gray release remains
)

// rollout is the release of one configuration in steps.
type rollout struct {
	*session
	flags *changeFlags
	draft *draft
	// edited is the version from which the draft was made, or nil for a file. The rollout begins only while that version is
	// the normal one, because the server would not notice that a promotion undoes an earlier publish.
	edited *opsv1.Config

	base         int64 // the normal version at the start, or 0
	release      int64 // the current version of the gray release, or 0
	failureTimer failureTimer
	canaries     canaries
	notedMissing int                // the clients of lost members that a warning has counted
	status       opsv1.ConfigStatus // the last one
	// judgedAtEnd has [opsv1.ConfigSite.Judged] of each site at the end of the current step; nil before that.
	judgedAtEnd map[string]int64
	// watch is the observation of the latest step that was watched, or nil.
	watch           *observation
	hasIgnored      bool // see [rollout.ignoreNetworks]
	warnedAtPercent int  // see [rollout.warnOutOfTraffic]

	result struct {
		opsv1.ConfigKey
		State    string    `json:"state"`
		Percent  int       `json:"percent,omitempty"`  // of the last step
		Version  int64     `json:"version,omitempty"`  // after a promotion
		Recovery *recovery `json:"recovery,omitempty"` // after a rollback
		verdict
		delivery
	}
}

func (s *session) newRollout(f *changeFlags, d *draft) *rollout {
	r := &rollout{session: s, flags: f, draft: d}
	r.result.ConfigKey = d.ConfigKey
	return r
}

// say prints a line about the progress of a rollout. It is the output, unless that is JSON.
func (s *session) say(format string, args ...any) {
	out := s.Out
	if s.JSON {
		out = s.Notes
	}
	fmt.Fprintf(out, "%s %s\n", time.Now().UTC().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// runAlone rolls out one configuration, and prints the result. instead is the advice if no client can test it.
func (r *rollout) runAlone(ctx context.Context, st *stepper, instead string) error {
	err := r.prepareAndRun(ctx, st, instead)
	if r.JSON && r.result.State != "" {
		return cmp.Or(err, r.Show(&r.result, nil))
	}
	return err
}

func (r *rollout) prepareAndRun(ctx context.Context, st *stepper, instead string) error {
	key := r.draft.ConfigKey
	switch err := r.prepare(ctx); {
	case errors.Is(err, errNoTesters):
		return fmt.Errorf("no gRPC client listens to %s, so a rollout would test nothing. "+
			"Mirrors, clients of other gray releases and clients in networks in maintenance are not counted. %s", r.name(key), instead)
	case err != nil:
		return err
	case r.result.State == opsv1.ConfigUnchanged:
		r.say("%s already has this content, as version %d", r.name(key), r.result.Version)
		return nil
	}
	r.noteOwner(r.status.Config)
	st.rollouts = []*rollout{r}
	return st.run(ctx, r.promote)
}

// errNoTesters means that no client could get the content of a step.
var errNoTesters = errors.New("no gRPC client listens")

// releaseName returns the name that promote and abort need if there are several releases, or "".
func (r *rollout) releaseName() string {
	if c := r.status.Config; c != nil && len(c.Releases) > 1 {
		return rolloutRelease
	}
	return ""
}

// releaseFlag returns the flag that passes [rollout.releaseName].
func (r *rollout) releaseFlag() []string { return grayFlag(r.releaseName()) }

// adviceToFinish returns the commands that end an unfinished rollout.
func (r *rollout) adviceToFinish() string {
	key := r.draft.ConfigKey
	if gray := liveVersion(r.status.Config, rolloutRelease); gray != nil && gray.OvertakenBy != 0 {
		return r.overtakenAdvice(key, gray.OvertakenBy, r.releaseName())
	}
	return fmt.Sprintf("to see its state: %s\nto promote it:    %s\nto abort it:      %s",
		r.hint("status", key, nil), r.hint("promote", key, r.releaseFlag()), r.hint("abort", key, r.releaseFlag()))
}

// prepare checks that the rollout can start, or continue one with the same content.
func (r *rollout) prepare(ctx context.Context) error {
	key := r.draft.ConfigKey
	sum := catalog.Sum(r.draft.Content).String()
	if err := r.awaitMembers(ctx); err != nil {
		return err
	}
	c := r.status.Config
	normal := liveVersion(c, "")
	gray := liveVersion(c, rolloutRelease)
	if normal == nil {
		_, err := r.get(ctx, key)
		return fmt.Errorf("%w; a rollout requires an existing configuration", r.withNamesakes(ctx, cmp.Or(err, errors.New("the configuration was created while this command was starting"))))
	}
	if err := r.draft.check(c, r.flags.force); err != nil {
		return err
	}
	r.base = normal.Version
	switch {
	case r.edited != nil && r.edited.Version != normal.Version:
		return fmt.Errorf("nothing was published, because %s has published version %d of %s meanwhile; run the command again",
			table.Printable(formatAuthor(normal.Author)), normal.Version, r.name(key))
	case gray != nil && gray.MD5 != sum:
		return fmt.Errorf("%s has an unfinished rollout with different content; see `%s`", r.name(key), r.hint("status", key, nil))
	case gray != nil && gray.OvertakenBy != 0:
		return fmt.Errorf("the rollout of %s cannot continue, because its promotion would undo version %d, by %s:\n%s",
			r.name(key), normal.Version, table.Printable(formatAuthor(normal.Author)), r.overtakenAdvice(key, normal.Version, rolloutRelease))
	case gray != nil:
		r.say("continuing the rollout of %s at %d%%", r.name(key), gray.Gray.Percent)
		r.release = gray.Version
		r.result.State = stateUnfinished
		r.result.Percent = gray.Gray.Percent
	case normal.MD5 == sum:
		r.result.State = opsv1.ConfigUnchanged
		r.result.Version = normal.Version
		return nil
	case r.status.Total < r.flags.minListeners:
		return fmt.Errorf("nothing was published, because %s has only %s, and --min-listeners is %d", r.name(key), count(r.status.Total, "listener"), r.flags.minListeners)
	case countRefused(r.status.Listeners) > 0:
		return fmt.Errorf("nothing was published, because the server denies access to %d of %s; see `%s`",
			countRefused(r.status.Listeners), count(r.status.Total, "listener"), r.hint("status", key, nil))
	case !slices.ContainsFunc(r.status.Listeners, canTest):
		return errNoTesters
	}
	if err := r.checkJudges(ctx); err != nil {
		return err
	}
	if err := r.checkSites(); err != nil {
		return err
	}
	if addresses := r.testers(); len(addresses) > 1 && len(slices.Compact(addresses)) == 1 {
		r.note("warning: all clients have the address %s, so the first step reaches all of them", addresses[0])
	}
	return nil
}

// checkJudges returns an error unless all members that the rollout waits for can report client failures.
func (r *rollout) checkJudges(ctx context.Context) error {
	// The list of problems may not show yet that a member has just begun to answer.
	const tries = 3
	for try := 1; ; try++ {
		var problems opsv1.Problems
		err := r.ask(ctx, "/problems", remote.Query("limit", "1"), &problems)
		if err != nil {
			return fmt.Errorf("nothing was published, because the server cannot report client failures: %w", err)
		}
		silent := slices.DeleteFunc(problems.Unanswered, r.isExcused)
		if len(silent) == 0 {
			return nil
		}
		if try == tries || !sleep.For(ctx, maxPause/2) {
			return fmt.Errorf("nothing was published, because the member %s cannot tell whether its clients fail: %s; to skip that member, add --ignore-unanswered",
				silent[0].Server, silent[0].Problem)
		}
	}
}

// readStatus sets r.status.
func (r *rollout) readStatus(ctx context.Context) error {
	var status opsv1.ConfigStatus
	if err := r.ask(ctx, "/config/status", keyQuery(r.draft.ConfigKey, "limit", strconv.Itoa(maxPage)), &status); err != nil {
		return err
	}
	r.excuseMembers(&status, r.flags)
	r.status = status
	r.canaries.update(&status)
	r.ignoreNetworks()
	return nil
}

// awaitMembers reads the status until it has the listeners of all members. A rollout that cannot
// see them could not finish, and would leave its content on clients that nobody watches.
func (r *rollout) awaitMembers(ctx context.Context) error {
	deadline := time.Now().Add(r.flags.waitTimeout)
	for {
		if err := r.readStatus(ctx); err != nil || len(r.status.Unanswered) == 0 {
			return err
		}
		r.NoteUnanswered(r.status.Unanswered)
		if time.Now().After(deadline) {
			return fmt.Errorf("nothing was published, because the listeners of %s cannot be checked; to skip these listeners, add --ignore-unanswered", count(len(r.status.Unanswered), "member"))
		}
		if !sleep.For(ctx, maxPause) {
			return context.Cause(ctx)
		}
	}
}

// candidates returns the listeners that have the content of the rollout or can get it.
func (r *rollout) candidates() []opsv1.ConfigListener {
	return slices.DeleteFunc(slices.Clone(r.status.Listeners), func(l opsv1.ConfigListener) bool {
		if isSelected(l) {
			l.Gray = ""
		}
		return !canTest(l)
	})
}

func isSelected(l opsv1.ConfigListener) bool { return l.Gray == rolloutRelease }

// testers returns the address of each listener from which a step takes its percentage.
func (r *rollout) testers() (addresses []string) {
	for _, l := range withoutBystanders(r.candidates()) {
		addresses = append(addresses, l.Address)
	}
	return addresses
}

// ruleOf returns the rule for a step. It selects that share of the present clients, and all that
// the step before has selected.
func (r *rollout) ruleOf(percent int) catalog.Rule {
	rule := catalog.Rule{Percent: percent}
	if len(r.status.Listeners) == r.status.Total { // otherwise there are enough for a plain percentage
		rule = catalog.ShareOf(catalog.Key(r.draft.ConfigKey), r.testers(), percent)
	}
	last := liveVersion(r.status.Config, rolloutRelease)
	switch {
	case last == nil:
		return rule
	case last.Gray.Percent == percent && !r.hasIgnored && !r.selectsOnlyBystanders(): // an interrupted rollout continues with the same canaries
		return catalog.Rule(last.Gray.GrayRule)
	}
	return rule.Including(catalog.Rule(last.Gray.GrayRule))
}

// canTest reports whether a new rollout can give its content to a listener that would use it.
func canTest(l opsv1.ConfigListener) bool {
	return l.Protocol == "grpc" && l.Gray == "" && l.App != remote.AppName && !isInNetwork(l)
}

func (r *rollout) publishStep(ctx context.Context, percent int) error {
	d := *r.draft
	d.Gray = new(opsv1.GrayRule(r.ruleOf(percent)))
	d.IfVersion = new(r.release)
	f := *r.flags
	f.message = cmp.Or(f.message, "rollout")
	done, err := r.publishRelease(ctx, &f, &d)
	if err != nil {
		return err
	}
	r.release = done.Version
	r.result.State = stateUnfinished
	r.result.Percent = percent
	return nil
}

// publishRelease publishes the draft of a step. The first checks can take minutes, so an edited text gets its gray
// release in one request with an unchanged publish of the edited version, whose condition then holds for both.
func (r *rollout) publishRelease(ctx context.Context, f *changeFlags, d *draft) (*opsv1.ConfigOutcome, error) {
	if r.edited == nil || r.release != 0 {
		return r.publish(ctx, f, d, r.status.Config)
	}
	unchanged := &draft{ConfigChange: opsv1.ConfigChange{ConfigKey: d.ConfigKey, Content: r.edited.Content, IfVersion: &r.edited.Version}, file: d.file}
	done, err := r.write(ctx, f.request(), d, unchanged)
	switch {
	case isConflict(err):
		return nil, fmt.Errorf("%w; nothing was published, so run the command again", err)
	case err != nil:
		return nil, err
	case len(done.Outcomes) == 0:
		return nil, r.ReadError(ctx, errors.New("the response contains no result"))
	}
	return &done.Outcomes[0], nil
}

// isDelivered reports whether the selected clients and the follower sites have the content.
func (r *rollout) isDelivered() bool {
	n := r.status.Releases[rolloutRelease]
	return n.Current == n.Total && !slices.ContainsFunc(r.watchedSites(), isBehind)
}

// observe looks at the clients once, and reports whether done is true for an observation of all members. It
// returns a [*harmError] if clients fail. It tolerates servers that do not answer until the deadline.
func (r *rollout) observe(ctx context.Context, deadline time.Time, done func(*rollout) bool) (bool, error) {
	var unanswered []opsv1.Unanswered
	err := r.readStatus(ctx)
	if err == nil {
		unanswered = r.status.Unanswered
		if err := r.checkUndisturbed(); err != nil {
			return false, err
		}
	}
	r.result.verdict = r.judge()
	v := &r.result.verdict
	if v.harmful {
		return false, &harmError{fmt.Sprintf("%d of %s failed with the new content, and %d of %d with the old content", v.Failed, count(v.Fetched, "client"), v.OthersFailed, v.Others)}
	}
	if err := r.siteHarm(); err != nil {
		return false, err
	}
	switch isLate := time.Now().After(deadline); {
	case err == nil && len(unanswered) == 0 && done(r):
		return true, nil
	case err != nil && (isFinal(err) || isLate):
		return false, err
	case isLate:
		return false, r.explainWait(unanswered)
	}
	r.NoteUnanswered(unanswered)
	return false, nil
}

// explainWait returns an error that says what a step still waits for.
func (r *rollout) explainWait(unanswered []opsv1.Unanswered) error {
	if r.watch != nil && len(unanswered) == 0 {
		if err := r.watch.checkDeadline(); err != nil {
			return err
		}
		if r.lacksCanaries() {
			return r.canaries.explain()
		}
	}
	n := r.status.Releases[rolloutRelease]
	switch {
	case len(unanswered) == 0 && r.result.undecided:
		return fmt.Errorf("%d of %s that fetched the content have failed or keep disconnecting. No new clients have replaced them",
			max(r.result.Failed, 1), count(r.result.Fetched, "client"))
	case len(unanswered) == 0 && n.Current == n.Total:
		return errors.New("a follower site has not confirmed that this step succeeded; see `rollcall sites`, or add --skip-sites")
	}
	late := slices.DeleteFunc(behind(&r.status), func(l opsv1.ConfigListener) bool { return l.Gray != rolloutRelease })
	r.result.delivery = delivery{Listeners: &n, Behind: late[:min(len(late), maxBehind)], Unanswered: unanswered}
	return r.explainDelay(&r.result.delivery, r.flags.waitTimeout)
}

// isExcused reports whether the rollout goes on without a member.
func (r *rollout) isExcused(m opsv1.Unanswered) bool {
	return r.flags.ignoreUnanswered || slices.ContainsFunc(r.status.Stopped, func(stopped opsv1.Unanswered) bool { return stopped.ID == m.ID })
}

// checkUndisturbed returns an error if someone else has changed the configuration, so that the
// rollout stops at once. The server would refuse its promotion.
func (r *rollout) checkUndisturbed() error {
	switch gray, normal := liveVersion(r.status.Config, rolloutRelease), liveVersion(r.status.Config, ""); {
	case gray == nil:
		r.result.State = "ended by someone else"
		return fmt.Errorf("someone else has ended the rollout; see `%s`", r.hint("history", r.draft.ConfigKey, nil))
	case gray.Version != r.release:
		return fmt.Errorf("%s has changed the gray release meanwhile", table.Printable(formatAuthor(gray.Author)))
	case normal != nil && normal.Version != r.base:
		return fmt.Errorf("%s has published version %d meanwhile, which a promotion would overwrite", table.Printable(formatAuthor(normal.Author)), normal.Version)
	}
	return nil
}

func (r *rollout) promote(ctx context.Context) error {
	done, err := r.change(ctx, http.MethodPost, "/config/promote", r.draft.ConfigKey, r.flags, "gray", rolloutRelease, "ifVersion", number(r.release), "overwrite", number(r.base))
	if err != nil {
		return err
	}
	r.result.State = statePromoted
	r.result.Version = done.Version
	r.say("%s %s to all clients as version %d", r.paint(green, "promoted"), r.name(done.ConfigKey), done.Version)
	defer r.note("to go back: %s", r.hint("rollback", done.ConfigKey, nil, number(r.base)))
	return r.awaitEverywhere(ctx, []opsv1.ConfigOutcome{done}, r.flags, &r.result.delivery)
}

func failureRows(w io.Writer, failures []opsv1.ClientFailure) {
	table.Row(w, "INSTANCE", "SERVICE", "EVENT", "AFTER", "WHY")
	for i := range failures {
		f := &failures[i]
		service := cmp.Or(f.App, "-")
		if f.Service != nil {
			service = strings.TrimPrefix(f.Service.Group+"@@", remote.DefaultGroup+"@@") + f.Service.Service
		}
		table.Row(w, cmp.Or(f.Instance, f.Address), service, f.Kind, table.Age(new(max(f.Time-f.Fetched, 0))), f.Cause)
	}
}
