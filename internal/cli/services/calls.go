package services

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// CallsCommand returns `rollcall calls`.
func CallsCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "calls [SERVICE]",
		Short: "Show which applications subscribe to which services",
		Long: `Show the callers of a service, and the services that it calls. Rollcall infers calls from
subscriptions. Without a service, the command lists the services with the most subscribers.

A caller is shown under the name of the service that it provides. Other callers are shown by the
application name that they report, or by their address.`,
		Example: `  rollcall calls
  rollcall calls orders`,
		Args:              program.Args(0, 1),
		ValidArgsFunction: program.Completer(p, completeService),
	}
	limit := cmd.Flags().Int("limit", 50, "Maximum number of services, or of callers, to show.")
	group := addGroupFlag(cmd)
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if err := program.CheckLimit(*limit); err != nil {
			return err
		}
		s, err := group.service(args)
		if err != nil {
			return err
		}
		if s.name != "" {
			if err := c.RefuseAllNamespaces(); err != nil {
				return err
			}
		}
		q := remote.Query("namespace", c.Within(), "within", c.Within(), "group", s.group, "service", s.name, "limit", strconv.Itoa(*limit))
		var all opsv1.Calls
		if err := c.Get(ctx, "/calls", q, &all); err != nil {
			return err
		}
		c.NoteUnanswered(all.Unanswered)
		isPartial := len(args) == 1 && (len(all.Callers) == 0 || len(all.Callees) == 0) && mayHide(ctx, c)
		err = c.Show(all, func(w io.Writer) {
			if len(args) == 1 {
				callRows(w, s.String(), &all, isPartial)
			} else {
				callCounts(w, all.Services)
				printRest(w, all.Total-len(all.Services))
			}
		})
		if err != nil || len(all.Callers)+len(all.Callees) > 0 {
			return err
		}
		noteIfUnknown(ctx, c, s)
		if s.name == "" && len(all.Services) == 0 {
			noteCallsElsewhere(ctx, c)
		}
		return nil
	})
}

// noteCallsElsewhere names the other namespaces with services that call or are called.
func noteCallsElsewhere(ctx context.Context, c *remote.Client) {
	c.NoteMatchesElsewhere(ctx, func(everywhere *remote.Client) []string {
		var found opsv1.Calls
		_ = everywhere.Get(ctx, "/calls", remote.Query("limit", strconv.Itoa(longestPage)), &found) // they are only a hint
		return namespacesOf(found.Services, func(s opsv1.CallsSummary) string { return s.Namespace })
	})
}

func callCounts(w io.Writer, list []opsv1.CallsSummary) {
	if len(list) == 0 {
		fmt.Fprintln(w, "no client subscribes to a service")
		return
	}
	table.Row(w, "SERVICE", "NAMESPACE", "CALLED BY", "CALLS")
	for i := range list {
		table.Row(w, nameOf(list[i].Service), list[i].Namespace, strconv.Itoa(list[i].Callers), strconv.Itoa(list[i].Callees))
	}
}

// mayHide reports whether the server may leave out services because of the user's permissions.
func mayHide(ctx context.Context, c *remote.Client) bool {
	var self opsv1.Self
	return c.Login != nil && (c.Get(ctx, "/self", nil, &self) != nil || self.Auth && !self.Admin)
}

// callRows prints the callers and callees of a service. isPartial is true if some may be hidden.
func callRows(w io.Writer, service string, all *opsv1.Calls, isPartial bool) {
	readable := ""
	if isPartial {
		readable = " that you may read"
	}
	if len(all.Callers) == 0 {
		fmt.Fprintf(w, "nobody%s subscribes to %s\n", readable, table.Printable(service))
	} else {
		table.Row(w, "CALLED BY", "CLIENTS")
		for _, c := range all.Callers {
			table.Row(w, c.Name, strconv.Itoa(c.Clients))
		}
		printRest(w, all.TotalCallers-len(all.Callers))
	}
	fmt.Fprintln(w)
	if len(all.Callees) == 0 {
		fmt.Fprintf(w, "%s subscribes to nothing%s\n", table.Printable(service), readable)
		return
	}
	table.Row(w, "CALLS", "NAMESPACE", "CLIENTS", "INSTANCES", "HEALTHY")
	for i := range all.Callees {
		c := &all.Callees[i]
		table.Row(w, nameOf(c.Service), c.Namespace, strconv.Itoa(c.Clients), strconv.Itoa(c.Instances), strconv.Itoa(c.Healthy))
	}
	printRest(w, all.TotalCallees-len(all.Callees))
}
