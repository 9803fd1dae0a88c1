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
)

// rollbackToTime undoes all changes since a time in the namespace, in the group of the session, or of
// the one configuration in names.
func (s *session) rollbackToTime(ctx context.Context, f *changeFlags, to string, confirmed bool, names []string) (err error) {
	key := opsv1.ConfigKey{Group: s.group}
	if len(names) > 0 {
		if key, err = s.key(ctx, names[0]); err != nil {
			return err
		}
		s.Namespace = key.Namespace
	}
	query := remote.Query("namespace", s.NamespaceID(), "group", key.Group, "dataId", key.DataID, "to", to, "message", f.message)
	if !confirmed && !f.dryRun {
		query.Set("dryRun", "true")
		plan, err := s.sendRollback(ctx, query)
		if err != nil {
			return err
		}
		if plan.Danger != "" {
			if err := s.confirmRollback(f, &plan, names); err != nil {
				return err
			}
			confirmed = true
			query.Set("to", strconv.FormatInt(plan.To, 10)) // an age would mean another time by now
			query.Set("ifPlan", plan.Plan)
		}
	}
	query.Set("confirm", strconv.FormatBool(confirmed))
	query.Set("dryRun", strconv.FormatBool(f.dryRun))
	query.Set("diff", strconv.FormatBool(f.diff || f.dryRun))
	result := &struct {
		opsv1.ConfigRollback
		delivery
	}{}
	result.ConfigRollback, err = s.sendRollback(ctx, query)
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

// confirmRollback shows a dangerous plan, and returns an error unless the user at the terminal accepts it.
func (s *session) confirmRollback(f *changeFlags, plan *opsv1.ConfigRollback, names []string) error {
	fmt.Fprint(s.Notes, s.formatRollback(plan))
	s.noteReturningStep(plan, names)
	danger := table.Printable(plan.Danger)
	if !s.inputIsTerminal() {
		return fmt.Errorf("nothing was changed, because %s; to continue anyway, run `%s`", danger, s.rollbackHint(plan.To, names, f.given, "--yes"))
	}
	s.note("warning: %s", danger)
	answer, err := s.process.Ask("Type yes to continue: ")
	if err == nil && strings.TrimSpace(answer) != "yes" {
		return errors.New("nothing was changed")
	}
	return err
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
	case done.DryRun && done.Danger != "":
		s.note("warning: %s", done.Danger)
		s.note("to make these changes: %s", s.rollbackHint(done.To, names, f.given, "--yes"))
	case done.DryRun:
		s.note("to make these changes: %s", s.rollbackHint(done.To, names, f.given))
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
