package config

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// rollbackToTime undoes all changes since a time in the namespace, in the group of the session, or of
// the one configuration in names.
func (s *session) rollbackToTime(ctx context.Context, f *changeFlags, to string, names []string) (err error) {
	key := opsv1.ConfigKey{Group: s.group}
	if len(names) > 0 {
		if key, err = s.key(ctx, names[0]); err != nil {
			return err
		}
		s.Namespace = key.Namespace
	}
	query := remote.Query("namespace", s.NamespaceID(), "group", key.Group, "dataId", key.DataID, "to", to, "message", f.message)
	if f.ifPlan != "" {
		query.Set("ifPlan", f.ifPlan)
	}
	result := &struct {
		opsv1.ConfigRollback
		delivery
	}{}
	if !f.dryRun {
		if err := s.confirmRollback(ctx, query, names); err != nil {
			return err
		}
	}
	query.Set("dryRun", strconv.FormatBool(f.dryRun))
	query.Set("diff", strconv.FormatBool(f.diff || f.dryRun))
	err = s.withConsent(func(accepted confirm.Accepted) (err error) {
		query["accept"] = accepted
		result.ConfigRollback, err = s.sendRollback(ctx, query)
		return err
	})
	if err != nil {
		return err
	}
	done := &result.ConfigRollback
	if len(done.Outcomes) == 0 {
		if err := s.checkNamespace(ctx, s.NamespaceID()); err != nil {
			return err
		}
	}
	defer s.noteNextStep(f, done, names)
	defer s.noteReturningStep(done, names)
	if err := s.conclude(ctx, f, result, &result.delivery, s.formatRollback(done), done.Outcomes); err != nil {
		return err
	}
	if n := len(done.Unknown) - len(done.Erased); n > 0 {
		return fmt.Errorf("the history of %s does not go back far enough; get the earlier content from a backup", count(n, "configuration"))
	}
	if n := len(done.Erased); n > 0 {
		return fmt.Errorf("the earlier content of %s was erased; roll back to another version", count(n, "configuration"))
	}
	if done.Horizon != 0 {
		return errors.New("the rollback may be incomplete, because the history of deletions does not go back far enough; compare the result with a backup")
	}
	return nil
}

func (s *session) sendRollback(ctx context.Context, query url.Values) (done opsv1.ConfigRollback, err error) {
	err = s.Call(ctx, http.MethodPost, "/configs/rollback", query, nil, &done)
	s.hideSecretsOfAll(ctx, done.Outcomes)
	return done, err
}

// confirmRollback shows a rollback that the server would object to, and then ties query to that preview.
func (s *session) confirmRollback(ctx context.Context, query url.Values, names []string) error {
	query.Set("dryRun", "true")
	plan, err := s.sendRollback(ctx, query)
	if err != nil {
		return err
	}
	if len(plan.Objections) == 0 && plan.Danger != "" { // from a server of v1.4
		plan.Objections = []opsv1.Objection{{Kind: string(confirm.ListenedConfig), Text: plan.Danger}}
		query.Set("confirm", "true")
	}
	found := remote.Objections(plan.Objections)
	if len(s.consent.Accepted().Open(found)) == 0 {
		return nil
	}
	fmt.Fprint(s.Notes, s.formatRollback(&plan))
	s.noteReturningStep(&plan, names)
	// An age would mean another time by now, also in the command that a refusal prints.
	args := slices.Clone(s.process.Args)
	for i, arg := range args {
		switch name, _, hasValue := strings.Cut(arg, "="); {
		case name != "--to" && name != "--at":
		case hasValue:
			args[i] = name + "=" + s.Time(plan.To)
		case i+1 < len(args):
			args[i+1] = s.Time(plan.To)
		}
	}
	s.process.Args = args
	query.Set("to", strconv.FormatInt(plan.To, 10))
	query.Set("ifPlan", plan.Plan)
	return s.withConsent(func(accepted confirm.Accepted) error { return confirm.Check(found, accepted) })
}

func (s *session) formatRollback(done *opsv1.ConfigRollback) string {
	var text strings.Builder
	for i := range done.Outcomes {
		text.WriteString(s.formatOutcome(&done.Outcomes[i], done.DryRun))
	}
	if names := done.RemovedMCPServers; len(names) > 0 {
		verb := "removed"
		if done.DryRun {
			verb = "would remove"
		}
		fmt.Fprintf(&text, "%s %s: %s\n", verb, count(len(names), "MCP server"), table.Printable(strings.Join(names, ", ")))
	}
	for _, key := range done.Unknown {
		why := "history does not go back far enough"
		if slices.Contains(done.Erased, key) {
			why = "earlier content was erased"
		}
		fmt.Fprintf(&text, "not rolled back: %s, whose %s\n", s.name(key), why)
	}
	if n := len(done.Frameworks); n > 0 {
		fmt.Fprintf(&text, "skipped %s with framework metadata, such as %s\n", count(n, "configuration"), s.name(done.Frameworks[0]))
	}
	if done.Horizon != 0 {
		fmt.Fprintf(&text, "unknown: configurations that were deleted before %s may have left the history, and are then not restored\n", s.Time(done.Horizon))
	}
	summary := count(len(done.Outcomes), "change")
	if len(done.Outcomes) == 0 {
		summary = "nothing to change"
	}
	fmt.Fprintf(&text, "namespace %s, back to %s: %s\n", s.NamespaceID(), s.Time(done.To), summary)
	return text.String()
}

// noteReturningStep says how to go back further if a rollback ends within a rollout.
func (s *session) noteReturningStep(done *opsv1.ConfigRollback, names []string) {
	if done.Earlier != 0 {
		s.note("note: that time lies within a rollout, so a part of the clients gets the content of its step; to go back to before the rollout: %s",
			s.rollbackHint(done.Earlier, names, nil))
	}
}

// noteNextStep shows the command that makes the changes of a dry run, or that undoes those of a rollback.
func (s *session) noteNextStep(f *changeFlags, done *opsv1.ConfigRollback, names []string) {
	switch {
	case len(done.Outcomes) == 0:
	case done.DryRun:
		var flags []string
		for _, o := range s.consent.Accepted().Open(remote.Objections(done.Objections)) {
			s.note("warning: %s", o.Why.Text)
			flags = append(flags, "--accept", o.Acceptance())
		}
		s.note("to make these changes: %s", s.rollbackHint(done.To, names, f.given, flags...))
	default:
		s.note("to undo this: %s", s.rollbackHint(done.Before, names, nil))
	}
}

// rollbackHint returns a command line. It has a fixed time, because an age would mean another one by then.
func (s *session) rollbackHint(to int64, names, given []string, more ...string) string {
	flags := slices.Concat(given, more, []string{"--to", s.Time(to)})
	if s.group != "" {
		flags = append(flags, "--group", s.group)
	}
	return s.Hint("config rollback", flags, names...)
}
