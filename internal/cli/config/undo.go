package config

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// rollbackToTime undoes all changes since a time in the namespace, in the group of the session, or of
// the one configuration in names.
func (s *session) rollbackToTime(ctx context.Context, f *changeFlags, to string, names []string) (err error) {
	key := opsv1.ConfigKey{Group: s.group}
	if len(names) > 0 {
		if key, err = s.key(names[0]); err != nil {
			return err
		}
	}
	query := remote.Query("namespace", s.NamespaceID(), "group", key.Group, "dataId", key.DataID, "to", to,
		"message", f.message, "dryRun", strconv.FormatBool(f.dryRun), "diff", strconv.FormatBool(f.diff || f.dryRun))
	result := &struct {
		opsv1.ConfigRollback
		delivery
	}{}
	err = s.Call(ctx, http.MethodPost, "/configs/rollback", query, nil, &result.ConfigRollback)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.UnknownPath() && s.IsRollcall(ctx) {
		return fmt.Errorf("%s is too old for a rollback to a time; upgrade it, or roll back each configuration to a version", s.Server())
	}
	if err != nil {
		return err
	}
	done := &result.ConfigRollback
	if len(done.Outcomes) == 0 {
		if err := s.checkNamespace(ctx, s.NamespaceID()); err != nil {
			return err
		}
	}
	defer s.noteNextStep(done, names)
	if err := s.conclude(ctx, f, result, &result.delivery, s.formatRollback(done), done.Outcomes); err != nil {
		return err
	}
	if len(done.Unknown) > 0 {
		return fmt.Errorf("the history of %s is too short; a backup has the earlier contents", count(len(done.Unknown), "configuration"))
	}
	return nil
}

func (s *session) formatRollback(done *opsv1.ConfigRollback) string {
	var text strings.Builder
	for i := range done.Outcomes {
		text.WriteString(s.formatOutcome(&done.Outcomes[i], done.DryRun))
	}
	for _, key := range done.Unknown {
		fmt.Fprintf(&text, "not rolled back: %s, whose history does not reach back so far\n", s.name(key))
	}
	if n := len(done.Frameworks); n > 0 {
		fmt.Fprintf(&text, "skipped %s that frameworks write, such as %s\n", count(n, "configuration"), s.name(done.Frameworks[0]))
	}
	if done.Horizon != 0 {
		fmt.Fprintf(&text, "configurations that were deleted before %s have left the history, and do not come back\n", table.Stamp(done.Horizon))
	}
	summary := count(len(done.Outcomes), "change")
	if len(done.Outcomes) == 0 {
		summary = "nothing to change"
	}
	fmt.Fprintf(&text, "namespace %s, back to %s: %s\n", s.NamespaceID(), table.Stamp(done.To), summary)
	return text.String()
}

// noteNextStep shows the command that makes the changes of a dry run, or that undoes those of a rollback.
// It has a fixed time, because an age would mean another one by then.
func (s *session) noteNextStep(done *opsv1.ConfigRollback, names []string) {
	hint := func(to int64) string {
		flags := []string{"--to", table.Stamp(to)}
		if s.group != "" {
			flags = append(flags, "--group", s.group)
		}
		return s.Hint("config rollback", flags, names...)
	}
	switch {
	case len(done.Outcomes) == 0:
	case done.DryRun:
		s.note("to make these changes: %s", hint(done.To))
	default:
		s.note("to undo this: %s", hint(done.Before))
	}
}
