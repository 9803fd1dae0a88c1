package config

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
)

func getCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "get NAME [VERSION]",
		Short: "Print a configuration",
		Long: `Print the content of a configuration, or of an earlier version. Output to a file or pipe is exact,
byte for byte. On a terminal, control characters are escaped. --json adds the attributes.

With --key, print one value of a YAML or properties configuration, without quotes and followed by a
line break. Placeholders such as ${HOST} are not resolved.`,
		Example: `  rollcall config get orders.yaml
  rollcall config get -n prod SHOP/orders.yaml 41 > orders.yaml
  rollcall config get orders.yaml --key spring.redis.host`,
		Args: program.Args(1, 2),
	}
	gray := cmd.Flags().String("gray", "", "Print the gray release with this `name`, such as percent.")
	open := cmd.Flags().Bool("open", false, "Print sealed values as applications get them. This needs the permission secret/, and the audit trail records it.")
	name := addKeyFlag(cmd, "Print only the value of this `key`, such as spring.redis.host.")
	return keyCommand(p, cmd, func(ctx context.Context, s *session, key opsv1.ConfigKey, rest []string) (err error) {
		c := new(opsv1.Config)
		wholeJSON := s.JSON && *name == ""
		switch {
		case len(rest) > 0 && *gray != "":
			return program.Usagef("--gray cannot be combined with a version")
		case len(rest) > 0:
			var version int64
			if version, err = parseVersion(rest[0]); err == nil {
				err = s.ask(ctx, "/config", keyQuery(key, "version", number(version)), c)
			}
		case *gray != "":
			err = s.ask(ctx, "/config", keyQuery(key, "gray", *gray), c)
		default:
			c, err = s.get(ctx, key)
		}
		if err == nil && c.Successor != 0 && !wholeJSON {
			s.noteEnd(&c.ConfigVersion)
			successor := number(c.Successor)
			c = new(opsv1.Config)
			err = s.ask(ctx, "/config", keyQuery(key, "version", successor), c)
		}
		if err == nil && *open {
			err = s.open(ctx, c)
		}
		switch {
		case err != nil:
			return s.withNamesakes(ctx, err)
		case wholeJSON:
			return s.Show(c, nil)
		case c.Change == opsv1.ConfigDeleted && c.Gray != nil:
			return fmt.Errorf("version %d of %s has no content, because it records the end of a gray release", c.Version, s.name(key))
		case c.Change == opsv1.ConfigDeleted:
			return fmt.Errorf("version %d of %s is a deletion and has no content", c.Version, s.name(key))
		case *name != "":
			return s.showKey(c, *name)
		case p.OnTerminal():
			c.Content = strings.TrimSuffix(visible(strings.ReplaceAll(c.Content, "\r\n", "\n")), "\n") + "\n"
		}
		_, err = io.WriteString(s.Out, c.Content)
		return err
	})
}

// noteEnd says what the clients of a gray release get after v, if v is its end.
func (s *session) noteEnd(v *opsv1.ConfigVersion) {
	if v.Successor != 0 && v.Gray != nil {
		s.note("note: version %d records the end of the gray release %s, whose clients switched to version %d", v.Version, v.Gray.Name, v.Successor)
	}
}
