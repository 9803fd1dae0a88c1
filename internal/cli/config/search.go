package config

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/secretmask"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func searchCommand(p *program.Process) *cobra.Command {
	var f filter
	cmd := &cobra.Command{
		Use:   "search {TEXT | --key KEY}",
		Short: "Find configurations that contain a text or a key",
		Long: `Search the configurations of a namespace for a text, ignoring case. Use -n '*' for all namespaces.
Gray releases are searched too. The output shows up to three matching lines per configuration,
without their secrets.

With --key, search YAML and properties for a key and the keys below it, however they are nested.
Case, - and _ are ignored. The output shows the configuration, line and key, but no value. The exit
code is 1 if a YAML or properties configuration cannot be read.`,
		Example: `  rollcall config search -n '*' db-1.internal
  rollcall config search -n '*' --key spring.redis.host`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("key") {
				return program.Args(0, 0)(cmd, args)
			}
			return program.Args(1, 1)(cmd, args)
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	addFilterFlags(cmd, &f)
	addShowSecrets(cmd)
	name := addKeyFlag(cmd, "Search for this `key` instead of a text.")
	return command(p, cmd, func(ctx context.Context, s *session, args []string) error {
		if *name != "" {
			return s.searchKey(ctx, f, *name)
		}
		f.text = args[0]
		if f.text == "" || strings.Contains(f.text, "\n") {
			return program.Usagef("search: the text must be one line and not empty")
		}
		f.content = s.masks != nil
		found, err := s.list(ctx, f)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			s.noteNoMatch(ctx, f)
		}
		var b strings.Builder
		for i := range found {
			s.hideSecretsOfMatches(&found[i])
			for _, m := range found[i].Matches {
				b.WriteString(s.formatMatch(found[i].ConfigKey, m))
			}
		}
		return s.print(opsv1.Configs{Configs: found, Total: len(found)}, b.String())
	})
}

// formatMatch returns the line for one result of a search.
func (s *session) formatMatch(key opsv1.ConfigKey, m opsv1.ConfigMatch) string {
	name := s.name(key)
	if m.Gray != "" {
		name += " (gray release " + table.Printable(m.Gray) + ")"
	}
	return fmt.Sprintf("%s:%d: %s\n", s.paint(cyan, name), m.Line, visible(m.Text))
}

// hideSecretsOfMatches hides the secrets in the lines that a search has found, and drops the contents of c. It needs these,
// because the key of a secret can be far above its line.
func (s *session) hideSecretsOfMatches(c *opsv1.Config) {
	if s.masks == nil {
		return
	}
	contents := map[string]string{} // by the name of the gray release
	take := func(v *opsv1.ConfigVersion) {
		contents[cmp.Or(v.Gray, &opsv1.GrayRelease{}).Name] = v.Content
		v.Content, v.DataKey = "", ""
	}
	take(&c.ConfigVersion)
	for i := range c.Releases {
		take(&c.Releases[i])
	}
	for i, m := range c.Matches {
		c.Matches[i].Text = s.masks.Excerpt(c.DataID, contents[m.Gray], m.Line, m.Text)
		s.printedMask = s.printedMask || strings.Contains(c.Matches[i].Text, secretmask.Mask)
	}
}
