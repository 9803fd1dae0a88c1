package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

func (a *app) servicesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "services",
		Short: "List the names of services; works with any server",
		Long: `List the names of the services in a group. This works with Rollcall and Nacos.
` + "`rollcall list`" + ` also shows the numbers of instances and subscribers.`,
		Args: arguments(0, 0),
	}
	group := cmd.Flags().String("group", defaultGroup, "The group.")
	return a.sdkCommand(cmd, "http", func(ctx context.Context, c *client, _ []string) error {
		list := func(sdk *rollcall.Client) error { return c.showNames(ctx, sdk, *group) }
		err := c.withSDK(ctx, list)
		if cmd.Flags().Changed(flagVia) || !errors.Is(err, rollcall.ErrUnauthorized) && !errors.Is(err, rollcall.ErrForbidden) {
			return err
		}
		// Over HTTP, Nacos 3.x lists services to administrators only; over gRPC to all clients.
		c.via = rollcall.GRPC
		if c.withSDK(ctx, list) != nil {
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

func (c *client) showNames(ctx context.Context, sdk *rollcall.Client, group string) error {
	ctx, cancel := c.requestContext(ctx)
	defer cancel()
	all := serviceNames{Namespace: c.space(), Group: group, Services: []string{}}
	for s, err := range sdk.Services(ctx, rollcall.ServiceQuery{Group: group}) {
		if err != nil {
			return err
		}
		all.Services = append(all.Services, s.Name)
	}
	return c.show(all, func(w io.Writer) {
		if len(all.Services) == 0 {
			fmt.Fprintf(w, "there are no services in group %s of namespace %s\n", group, c.space())
			return
		}
		row(w, "SERVICE")
		for _, name := range all.Services {
			row(w, serviceName{group, name}.String())
		}
	})
}
