package services

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func ServicesCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "services",
		Short: "List the names of services; works with any server",
		Long: `List the names of the services in a group. This works with Rollcall and Nacos.
` + "`rollcall list`" + ` also shows the numbers of instances and subscribers.`,
		Args: program.Args(0, 0),
	}
	group := cmd.Flags().String("group", remote.DefaultGroup, "The group.")
	return remote.SDKCommand(p, cmd, "http", func(ctx context.Context, c *remote.Client, _ []string) error {
		list := func(sdk *rollcall.Client) error { return showNames(ctx, c, sdk, *group) }
		err := c.WithSDK(ctx, list)
		if cmd.Flags().Changed(remote.FlagVia) || !errors.Is(err, rollcall.ErrUnauthorized) && !errors.Is(err, rollcall.ErrForbidden) {
			return err
		}
		// Over HTTP, Nacos 3.x lists services to administrators only; over gRPC to all clients.
		c.Via = rollcall.GRPC
		if c.WithSDK(ctx, list) != nil {
			return err
		}
		return nil
	})
}

// serviceNames is the JSON output of `rollcall services`.
type serviceNames struct {
	Namespace string   `json:"namespace"`
	Group     string   `json:"group"`
	Services  []string `json:"services"`
}

func showNames(ctx context.Context, c *remote.Client, sdk *rollcall.Client, group string) error {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	all := serviceNames{Namespace: c.NamespaceID(), Group: group, Services: []string{}}
	for s, err := range sdk.Services(ctx, rollcall.ServiceQuery{Group: group}) {
		if err != nil {
			return err
		}
		all.Services = append(all.Services, s.Name)
	}
	return c.Show(all, func(w io.Writer) {
		if len(all.Services) == 0 {
			fmt.Fprintf(w, "there are no services in group %s of namespace %s\n", group, c.NamespaceID())
			return
		}
		table.Row(w, "SERVICE")
		for _, name := range all.Services {
			table.Row(w, serviceName{group, name}.String())
		}
	})
}
