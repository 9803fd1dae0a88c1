package services

import (
	"context"

	"github.com/spf13/cobra"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// completeService completes the first argument with names of services.
func completeService(p *program.Process, cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return completeServiceNames(p, cmd, typed)
}

// completeInstance completes the second argument with addresses of instances.
func completeInstance(p *program.Process, cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return completeService(p, cmd, args, typed)
	}
	group, _ := cmd.Flags().GetString("group") // "" without the flag
	s, err := (&groupFlag{group}).service(args)
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return remote.Complete(p, cmd, typed, func(ctx context.Context, c *remote.Client) (list []string, err error) {
		err = c.WithSDK(ctx, func(sdk *rollcall.Client) error {
			found, err := sdk.Lookup(ctx, s.sdk(c.Namespace))
			if err != nil {
				return err
			}
			for in := range found.All() {
				list = append(list, in.Addr())
			}
			return nil
		})
		return list, err
	})
}

// completeServiceNames returns the names of services that begin with typed.
func completeServiceNames(p *program.Process, cmd *cobra.Command, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	return remote.Complete(p, cmd, typed, func(ctx context.Context, c *remote.Client) (list []string, err error) {
		all, err := c.Services(ctx, "")
		if remote.NotRollcall(err) {
			return defaultGroupNames(ctx, c)
		}
		for _, s := range all.Services {
			list = append(list, nameOf(s.Service))
		}
		return list, err
	})
}

// defaultGroupNames returns the names of services in the default group.
func defaultGroupNames(ctx context.Context, c *remote.Client) (list []string, err error) {
	err = c.WithSDK(ctx, func(sdk *rollcall.Client) error {
		for s, err := range sdk.Services(ctx, rollcall.ServiceQuery{}) {
			if err != nil {
				return err
			}
			list = append(list, fullName(s))
		}
		return nil
	})
	return list, err
}
