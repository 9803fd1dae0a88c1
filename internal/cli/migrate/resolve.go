package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
	"github.com/rollcall-registry/rollcall/internal/migrate/mirror"
)

// sideNames returns the values of --keep, in the order of [registries].
func sideNames() []string { return []string{"nacos", "rollcall"} }

func resolveCommand(p *program.Process) *cobra.Command {
	f := &sourceFlags{}
	var keep string
	cmd := &cobra.Command{
		Use:   "resolve NAMESPACE/GROUP/DATAID --from SERVER",
		Short: "Resolve a configuration conflict by keeping one side",
		Long: `Resolve a configuration conflict. --keep selects the side to keep. Its content, attributes and gray
releases are copied to the other side. If the configuration does not exist on the kept side, it is
deleted on the other side. A running mirror then resumes mirroring the configuration.

Without --keep, the command only shows who changed each side.`,
		Example: `  rollcall mirror resolve public/DEFAULT_GROUP/app.yaml --from nacos://10.0.0.1:8848
  rollcall mirror resolve public/DEFAULT_GROUP/app.yaml --from nacos://10.0.0.1:8848 --keep nacos`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) != 1 || strings.Count(args[0], "/") < 2:
				return errors.New("mirror resolve: specify one configuration as NAMESPACE/GROUP/DATAID, such as public/DEFAULT_GROUP/app.yaml")
			case f.from == "":
				return errors.New("mirror resolve: specify the other registry with --from")
			case keep != "" && !slices.Contains(sideNames(), keep):
				return fmt.Errorf(`--keep must be "nacos" or "rollcall", got %q`, keep)
			default:
				return nil
			}
		},
	}
	f.addLogin(cmd.Flags())
	cmd.Flags().StringVar(&keep, "keep", "", "The `side` to keep: nacos for --from, or rollcall for --server.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		parts := strings.SplitN(args[0], "/", 3)
		key := admin.Key{Namespace: cmp.Or(parts[0], admin.Public), Group: parts[1], DataID: parts[2]}
		return resolve(ctx, c, f, key, slices.Index(sideNames(), keep))
	})
}

// resolution is the result of `rollcall mirror resolve` as JSON.
type resolution struct {
	Name        string   `json:"name"`
	Differences []string `json:"differences"`
	Kept        string   `json:"kept,omitempty"`
}

// resolve ends a conflict in favor of the side keep. It only describes the conflict if keep is negative.
func resolve(ctx context.Context, c *remote.Client, f *sourceFlags, key admin.Key, keep int) error {
	servers, err := f.open(ctx, c)
	if err != nil {
		return err
	}
	defer servers.close()
	conflict, err := mirror.ReadConflict(ctx, key, servers.configSides(nil))
	if err != nil {
		return err
	}
	result := resolution{Name: key.String(), Differences: admin.Differences(conflict.Configs[0], conflict.Configs[1])}
	name := table.Printable(result.Name)
	switch {
	case !conflict.Configs[0].Exists() && !conflict.Configs[1].Exists():
		return fmt.Errorf("neither %s nor %s has %s", conflict.Sides[0].Name, conflict.Sides[1].Name, name)
	case len(result.Differences) == 0:
		return c.Show(result, func(w io.Writer) { fmt.Fprintln(w, name+" is the same on both sides") })
	case keep < 0:
		return c.Show(result, func(w io.Writer) {
			printSides(w, &conflict)
			fmt.Fprintf(w, "%s differs in %s; add --keep nacos or --keep rollcall\n", name, table.Printable(strings.Join(result.Differences, ", ")))
		})
	}
	if err := conflict.Resolve(ctx, keep); err != nil {
		return err
	}
	result.Kept = sideNames()[keep]
	return c.Show(result, func(w io.Writer) {
		if conflict.Configs[keep].Exists() {
			fmt.Fprintf(w, "copied %s from %s to %s\n", name, conflict.Sides[keep].Name, conflict.Sides[1-keep].Name)
		} else {
			fmt.Fprintf(w, "deleted %s in %s\n", name, conflict.Sides[1-keep].Name)
		}
	})
}

func printSides(w io.Writer, conflict *mirror.Conflict) {
	table.Row(w, "SIDE", "SERVER", "CHANGED", "BY", "BYTES")
	for side, config := range conflict.Configs {
		v, exists := config.Versions[""]
		if !exists {
			table.Row(w, sideNames()[side], conflict.Sides[side].Name, "does not exist", "", "")
			continue
		}
		changed := time.UnixMilli(v.Original.Time).Format(time.DateTime)
		table.Row(w, sideNames()[side], conflict.Sides[side].Name, changed, cmp.Or(v.Original.By, v.Original.From), fmt.Sprint(len(v.Content)))
	}
}
