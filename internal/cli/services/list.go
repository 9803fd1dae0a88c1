// Package services has the commands that show and change services and instances, and those
// that explain their history.
package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func ListCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list [SERVICE]",
		Short: "List the services, or the instances of one",
		Long: `List the services of a namespace with their numbers of instances, or the instances of
one service with their health, last heartbeat and owner. Write group@@service for a
service outside DEFAULT_GROUP. With a Nacos server, the output is that of
"rollcall services" and "rollcall instances".`,
		Args:              program.Args(0, 1),
		ValidArgsFunction: program.Completer(p, completeService),
	}
	group := cmd.Flags().String("group", "", "List only the services of this group.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if len(args) == 0 {
			err := listServices(ctx, c, *group)
			return orThroughSDK(ctx, c, err, func(sdk *rollcall.Client) error {
				return showNames(ctx, c, sdk, cmp.Or(*group, remote.DefaultGroup))
			})
		}
		if *group != "" {
			return program.Usagef("group: it only filters the list of services; write the service as %s@@%s", *group, args[0])
		}
		s, err := parseService(args[0])
		if err != nil {
			return err
		}
		err = listInstances(ctx, c, s)
		return orThroughSDK(ctx, c, err, func(sdk *rollcall.Client) error {
			return showInstances(ctx, c, sdk, s, nil)
		})
	})
}

// orThroughSDK repeats a query through the SDK if err says that the server is not Rollcall.
// If the SDK cannot answer either, it returns err.
func orThroughSDK(ctx context.Context, c *remote.Client, err error, ask func(*rollcall.Client) error) error {
	if !remote.NotRollcall(err) {
		return err
	}
	c.Via = rollcall.HTTP
	second := c.WithSDK(ctx, ask)
	if second == nil || errors.Is(second, rollcall.ErrUnauthorized) || errors.Is(second, rollcall.ErrForbidden) {
		return second
	}
	return err
}

func listServices(ctx context.Context, c *remote.Client, group string) error {
	all, err := c.Services(ctx, group)
	if err != nil {
		return err
	}
	return c.Show(all, func(w io.Writer) {
		if len(all.Services) == 0 {
			fmt.Fprintf(w, "there are no services in namespace %s\n", c.NamespaceID())
			return
		}
		table.Row(w, "SERVICE", "HEALTHY", "INSTANCES", "SUBSCRIBERS", "REMARKS")
		for _, s := range all.Services {
			table.Row(w, nameOf(s.Service), strconv.Itoa(s.Healthy), strconv.Itoa(s.Instances), strconv.Itoa(s.Subscribers), held(s.Held))
		}
	})
}

// held returns a remark if the expiry brake is active for a service.
func held(held bool) string {
	if held {
		return "expiry held"
	}
	return ""
}

func listInstances(ctx context.Context, c *remote.Client, s serviceName) error {
	all, err := fetchInstances(ctx, c, s)
	if refused, ok := errors.AsType[*remote.StatusError](err); ok && refused.NotFound() {
		return fmt.Errorf("%w%s", err, namesakeHint(ctx, c, s))
	}
	if err != nil {
		return err
	}
	return c.Show(all, func(w io.Writer) {
		if len(all.Instances) == 0 {
			fmt.Fprintf(w, "%s has no instances\n", s)
			return
		}
		table.Row(w, "INSTANCE", "CLUSTER", "HEALTH", "WEIGHT", "KIND", "LAST BEAT", "OWNER", "REMARKS")
		for i := range all.Instances {
			instanceRow(w, &all.Instances[i], remarks(&all.Instances[i]))
		}
	})
}

func instanceRow(w io.Writer, i *opsv1.InstanceState, last ...string) {
	table.Row(w, append([]string{
		table.HostPort(i.IP, i.Port), i.Cluster, health(i.Healthy), weight(i.Weight), kind(i.Ephemeral),
		table.Age(i.SinceBeat), owners(i.Owners),
	}, last...)...)
}

// fetchInstances returns the instances of a service.
func fetchInstances(ctx context.Context, c *remote.Client, s serviceName) (opsv1.Instances, error) {
	var all opsv1.Instances
	for offset := 0; offset == 0 || offset < all.Total; offset += remote.PageSize {
		var page opsv1.Instances
		err := c.Get(ctx, "/instances", remote.Query(
			"namespace", c.Namespace, "group", s.group, "service", s.name, "offset", strconv.Itoa(offset), "limit", strconv.Itoa(remote.PageSize),
		), &page)
		if err != nil {
			return all, err
		}
		c.NoteUnanswered(page.Unanswered)
		page.Instances = append(all.Instances, page.Instances...)
		all = page
	}
	return all, nil
}
