package config

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

const remainingCopies = `  - in older backups and exports, and in git
  - in clients and their caches
  - in a mirrored Nacos`

func eraseCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "erase NAME VERSION...",
		Short: "Erase the contents of old versions, such as a leaked password",
		Long: `Erase the contents of old versions from all members, their files, follower sites and later backups.
This needs an administrator, and cannot be undone. Author, time, message and attributes stay, and
the history records the erasure. A member or follower that is down erases when it returns.
A rollback to an erased version is refused. A version that is being served is refused.
Versions without content, such as the end of a gray release, are skipped.

The command first shows a preview, which names other versions with equal content. Afterwards, it
names the servers that may still have the contents, and their automatic backups. Change a leaked
password first, because copies also remain:
` + remainingCopies,
		Example: `  rollcall config erase db.yaml 2 3
  rollcall config erase db.yaml 2 3 --accept erases -m "password published by mistake"`,
		Args: program.NonEmptyArgs(2, math.MaxInt),
	}
	consent := remote.NewConsent(p, cmd, "config erase")
	dryRun := cmd.Flags().Bool("dry-run", false, "Show the preview, and change nothing.")
	message := cmd.Flags().StringP("message", "m", "", "The `reason`, for the history.")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) error {
		var versions []string
		for _, text := range rest {
			version, err := parseVersion(text)
			if err != nil {
				return err
			}
			versions = append(versions, number(version))
		}
		erase := func(dryRun bool) (e opsv1.ConfigErasure, err error) {
			query := keyQuery(key, "versions", strings.Join(versions, ","), "message", *message, "dryRun", strconv.FormatBool(dryRun))
			err = s.Call(ctx, http.MethodPost, "/config/erase", query, nil, &e)
			return e, s.withNamesakes(ctx, err)
		}
		erasure, err := erase(true)
		if err != nil {
			return err
		}
		show := func() error { return s.Show(erasure, func(w io.Writer) { s.writeErasure(w, &erasure) }) }
		objections := s.objectionsToErasure(&erasure)
		if *dryRun || len(consent.Accepted().Open(objections)) > 0 {
			if err := show(); err != nil || *dryRun {
				return err
			}
		}
		err = consent.Change(func(accepted confirm.Accepted) (err error) {
			if err = confirm.Check(objections, accepted); err == nil {
				erasure, err = erase(false)
			}
			return err
		})
		if err != nil {
			return err
		}
		if err := show(); err != nil {
			return err
		}
		s.noteRemains(erasure.Remains, "Change a leaked password, because copies remain:")
		return nil
	})
}

func (s *session) objectionsToErasure(e *opsv1.ConfigErasure) (found []confirm.Objection) {
	name := s.name(e.ConfigKey)
	for i := range e.Versions {
		if v := &e.Versions[i]; !v.Erased {
			why := fmt.Sprintf("the content of version %d of %s would be erased for good", v.Version, name)
			found = append(found, confirm.Objection{Kind: confirm.Erases, Subject: subjectOf(e.ConfigKey) + "@" + number(v.Version), Why: phrase.Plain(why)})
		}
	}
	return found
}

// noteRemains says where a content may still be after an erasure or a sealing.
func (s *session) noteRemains(remains []opsv1.ContentRemains, title string) {
	fmt.Fprintln(s.Notes, "\n"+title)
	for _, r := range remains {
		for _, path := range r.Copies {
			s.note("  - in the automatic backup %s at %s; delete it when you no longer need it", path, cmp.Or(r.Server, "the server"))
		}
	}
	fmt.Fprintln(s.Notes, remainingCopies)
	for _, r := range remains {
		if r.Unpurged != "" {
			s.note("warning: the files of %s may still have the content, because %s. It removes the content as soon as it can; see `rollcall problems`",
				cmp.Or(r.Server, "the server"), r.Unpurged)
		}
	}
}

func (s *session) writeDuplicates(w io.Writer, title string, duplicates []opsv1.ConfigDuplicate, total int) {
	if len(duplicates) > 0 {
		fmt.Fprintln(w, "\n"+title)
	}
	for _, d := range duplicates {
		remark := ""
		if d.Live {
			remark = " (being served)"
		}
		fmt.Fprintf(w, "  %s %d%s\n", s.name(d.ConfigKey), d.Version, remark)
	}
	if unlisted := total - len(duplicates); unlisted > 0 {
		fmt.Fprintf(w, "  and %d more\n", unlisted)
	}
}

func (s *session) writeErasure(w io.Writer, e *opsv1.ConfigErasure) {
	fmt.Fprintf(w, "%s in namespace %s:\n", table.Printable(e.Group+"/"+e.DataID), table.Printable(e.Namespace))
	table.Row(w, "VERSION", "CONTENT", "TIME", "CHANGE", "BY", "WHY")
	for i := range e.Versions {
		v := &e.Versions[i]
		state := "erased"
		if v.Erased {
			state = "already erased"
		} else if e.DryRun {
			state = "would be erased"
		}
		table.Row(w, number(v.Version), state, table.Stamp(v.Time), changeOf(v), v.Author.Name(), reasonOf(v))
	}
	s.writeDuplicates(w, "These versions have equal content, and keep it:", e.Duplicates, e.TotalDuplicates)
	fmt.Fprintln(w, "\nVersions with different content may contain the same password.")
	if len(e.Sites) > 0 {
		fmt.Fprintf(w, "The primary site %s keeps its copies. Run the command there too, with that site's version numbers.\n",
			table.Printable(strings.Join(e.Sites, ", ")))
	}
}
