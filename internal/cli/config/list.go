package config

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func addFilterFlags(cmd *cobra.Command, f *filter) {
	cmd.Flags().StringVar(&f.app, "app", "", "Only configurations of this `application`.")
	cmd.Flags().StringVar(&f.tag, "tag", "", "Only configurations with this `tag`.")
	cmd.Flags().StringVar(&f.typ, "type", "", "Only configurations of this `type`, such as yaml.")
}

func listCommand(p *program.Process) *cobra.Command {
	var f filter
	cmd := &cobra.Command{
		Use:   "list [PATTERN]",
		Short: "List configurations",
		Long: `List the configurations of a namespace. Use -n '*' for all namespaces. PATTERN matches any part of a
data ID or group. A PATTERN with the wildcard * must match the whole NAME.`,
		Example: `  rollcall config list -n prod
  rollcall config list orders
  rollcall config list 'SHOP/*.yaml'`,
		Args:              program.Args(0, 1),
		ValidArgsFunction: completeName(p, false),
	}
	addFilterFlags(cmd, &f)
	cmd.Flags().BoolVar(&f.gray, "gray", false, "Only configurations with a gray release, such as an unfinished rollout.")
	cmd.Flags().BoolVar(&f.deleted, "deleted", false, "Include deleted configurations that a rollback can restore.")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		pattern := strings.Join(args, "")
		if group, dataID, ok := strings.Cut(pattern, "/"); ok {
			f.group = group
			f.dataID = dataID
		} else if strings.Contains(pattern, "*") {
			f.dataID = pattern
		} else {
			f.search = pattern
		}
		return s.showList(ctx, f)
	})
}

func (s *session) showList(ctx context.Context, f filter) error {
	found, err := s.list(ctx, f)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		s.noteNoMatch(ctx, f)
	}
	return s.Show(opsv1.Configs{Configs: found, Total: len(found)}, func(w io.Writer) {
		if len(found) > 0 && s.nacos {
			table.Row(w, "CONFIGURATION", "TYPE", "APP")
		} else if len(found) > 0 {
			table.Row(w, "CONFIGURATION", "TYPE", "VERSION", "SIZE", "TIME", "BY", "REMARKS")
		}
		for i := range found {
			c := &found[i]
			if s.nacos {
				table.Row(w, s.name(c.ConfigKey), c.Type, c.App)
				continue
			}
			var remarks []string
			if c.Change == opsv1.ConfigDeleted {
				remarks = append(remarks, "deleted")
			}
			if c.OnlyHere {
				remarks = append(remarks, onlyHere)
			}
			if c.Unencrypted {
				remarks = append(remarks, noDataKey)
			}
			for j := range c.Releases {
				remarks = append(remarks, "gray release for "+formatRule(c.Releases[j].Gray))
			}
			table.Row(w, s.name(c.ConfigKey), c.Type, number(c.Version), formatSize(c.Size), table.Stamp(c.Time), c.Author.Name(),
				joined(append(remarks, c.Warning)...))
		}
	})
}

func (s *session) noteNoMatch(ctx context.Context, f filter) {
	if s.Login == nil {
		s.note("no configurations match in namespace %s", s.NamespaceID())
	} else {
		s.note("no configurations match in namespace %s, or you may not read them", s.NamespaceID())
	}
	s.NoteMatchesElsewhere(ctx, func(everywhere *remote.Client) (ids []string) {
		other := *s
		other.Client = everywhere
		found, _ := other.list(ctx, f) // they are only a hint
		for i := range found {
			ids = append(ids, found[i].Namespace)
		}
		return ids
	})
}
