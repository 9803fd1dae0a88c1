package services

import (
	"cmp"
	"context"
	"encoding/json"
	"io"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// WatchCommand returns `rollcall watch`.
func WatchCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "watch [SERVICE]",
		Short: "Follow the changes of a service, or of the list of services",
		Long: `Show the instances of a service, and then print each change as clients receive it, until
interrupted. + marks an added instance, - a removed instance, and ~ a changed instance. This works
with Rollcall and Nacos.

Without SERVICE, the command watches the list of services in a group. The group may contain the
wildcard *.

After a reconnection, the command prints the changes that it missed. With --json, it prints one
object per line. The first object contains the complete list.`,
		Example: `  rollcall watch orders
  rollcall watch --group billing --json`,
		Args:              program.Args(0, 1),
		ValidArgsFunction: program.Completer(p, completeService),
	}
	group := addGroupFlag(cmd)
	filter := addInstanceFilter(cmd)
	return remote.SDKCommand(p, cmd, "auto", func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			return watch(ctx, c, func(v *viewer) error { return v.services(ctx, cmp.Or(group.group, remote.DefaultGroup)) })
		}
		s, err := group.service(args)
		if err != nil {
			return err
		}
		return watch(ctx, c, func(v *viewer) error { return v.instances(ctx, s, filter.options()) })
	})
}

// watch calls show with a connected viewer and reports connection changes meanwhile. The
// end of ctx is not an error.
func watch(ctx context.Context, c *remote.Client, show func(v *viewer) error) error {
	err := c.WithFailoverSDK(ctx, func(sdk *rollcall.Client) error {
		stop := reportStatus(ctx, c, sdk, nil)
		defer stop()
		return show(&viewer{client: c, sdk: sdk, table: *c.Layout(true), known: map[instanceKey]*rollcall.Instance{}})
	})
	if err != nil && ctx.Err() == nil {
		return err
	}
	return nil
}

// viewer prints the changes of a service or of a list of services.
type viewer struct {
	client *remote.Client
	sdk    *rollcall.Client
	table  table.Layout // keeps the column widths of all parts
	begun  bool         // the heading has been printed
	known  map[instanceKey]*rollcall.Instance
}

// The marks of changes.
const (
	added   = "+"
	removed = "-"
	changed = "~"
)

// rows prints table rows. The first call also prints the heading.
func (v *viewer) rows(heading []string, write func(w io.Writer)) error {
	return v.table.Print(v.client.Out, func(w io.Writer) {
		if !v.begun {
			table.Row(w, heading...)
			v.begun = true
		}
		write(w)
	})
}

// line prints one JSON object.
func (v *viewer) line(object any) error {
	enc := json.NewEncoder(v.client.Out)
	enc.SetEscapeHTML(false)
	return enc.Encode(object)
}
