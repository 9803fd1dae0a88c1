package config

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

func historyCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "history NAME",
		Short: "List the versions of a configuration",
		Long: `List the versions of a configuration with their authors and messages, oldest first. A star marks the
versions that clients currently receive. "config diff NAME VERSION" shows what a version changed.`,
		Example: `  rollcall config history orders.yaml`,
		Args:    program.Args(1, 1),
	}
	limit := cmd.Flags().Int("limit", 20, "Maximum number of versions to show.")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, _ []string) error {
		if err := program.CheckLimit(*limit); err != nil {
			return err
		}
		var all opsv1.ConfigVersions
		if err := s.ask(ctx, "/config/versions", keyQuery(key, "limit", strconv.Itoa(min(*limit, maxPage))), &all); err != nil {
			return s.withNamesakes(ctx, err)
		}
		if n := all.Total - len(all.Versions); n > 0 {
			s.note("%s not shown; see --limit", count(n, "older version"))
		}
		return s.Show(all, func(w io.Writer) {
			table.Row(w, "VERSION", "TIME", "CHANGE", "SIZE", "BY", "WHY")
			for i := range slices.Backward(all.Versions) {
				v := &all.Versions[i]
				version := number(v.Version)
				if v.Live {
					version += " *"
				}
				size := formatSize(v.Size)
				if v.Erased {
					size = "erased"
				}
				table.Row(w, version, table.Stamp(v.Time), changeOf(v), size, v.Author.Name(), reasonOf(v))
			}
		})
	})
}

// changeOf says in a word or two what a version did.
func changeOf(v *opsv1.ConfigVersion) string {
	switch {
	case v.Gray == nil:
		return v.Change
	case v.Change == opsv1.ConfigDeleted:
		return "gray ended"
	case v.Gray.Percent > 0:
		return fmt.Sprintf("gray %d%%", v.Gray.Percent)
	}
	return "gray " + v.Gray.Name
}

// reasonOf returns the message of a version and where it came from.
func reasonOf(v *opsv1.ConfigVersion) string {
	texts := []string{v.Message}
	if plan, _ := catalog.PlanIn(v.Message, phrase.CodeOf(v.MessageCode)); plan.Message != "" {
		texts = []string{plan.Message, plan.Describe()}
	}
	if v.CopyOf != 0 {
		texts = append(texts, "copy of version "+number(v.CopyOf))
	}
	if v.Successor != 0 {
		texts = append(texts, "its clients get version "+number(v.Successor))
	}
	if v.Author.Source != "" {
		texts = append(texts, "from "+v.Author.Source)
	}
	if a := v.Author; a.Imported != 0 {
		texts = append(texts, "imported at "+table.Stamp(a.Imported)+" from "+a.From)
	}
	if v.Unencrypted {
		texts = append(texts, noDataKey)
	}
	return joined(append(texts, v.Warning)...)
}
