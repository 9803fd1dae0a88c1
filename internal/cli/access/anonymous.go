package access

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/confirm"
)

// AnonymousCommand returns `rollcall anonymous`.
func AnonymousCommand(p *program.Process) *cobra.Command {
	return listing(p, &cobra.Command{
		Use:   "anonymous",
		Short: "List the clients without a login, and close namespaces to them",
		Long: `List which namespaces are open to clients without a login, and those clients at all members. Servers
admit them only with --auth=anonymous. A client is listed while its gRPC connection is open, and for two
minutes after an HTTP request. The namespace * has the calls about all namespaces, such as /prometheus.

Clients are unknown for two minutes after a member's start, while a member does not answer, and at
follower sites. A job that has not run since the last start is not seen.`,
		Example: `  rollcall anonymous
  rollcall anonymous close prod`,
	}, "List the clients without a login", listAnonymous, closeCommand(p))
}

func listAnonymous(ctx context.Context, c *remote.Client) error {
	var list opsv1.Anonymous
	if err := c.Get(ctx, "/anonymous", nil, &list); err != nil {
		return err
	}
	err := c.Show(list, func(w io.Writer) {
		table.Row(w, "NAMESPACE", "ACCESS", "LAST USE", "CLIENTS")
		for _, n := range list.Namespaces {
			access := "closed"
			if n.Open {
				access = "open"
			}
			table.Row(w, n.Namespace, access, describeUse(c, &n.Use), nameAnonymous(&n.Use))
		}
	})
	if c.JSON {
		return err
	}
	switch {
	case len(list.Grants) == 0:
		fmt.Fprintf(c.Notes, "note: all clients must log in, because the role %s gives them no permissions\n", opsv1.AnonymousRole)
	case !list.Enabled:
		fmt.Fprintln(c.Notes, "note: this server admits nobody without a login, because it lacks --auth=anonymous. The table shows what that setting opens")
	}
	c.PrintNotices(list.Notices)
	return err
}

// nameAnonymous names all clients with their addresses, because an application's name does not say where to add
// credentials. The table shortens the cell to the width of a terminal.
func nameAnonymous(use *opsv1.KeyUse) string {
	text := strings.Join(keyClientNames(use), ", ")
	if use.MoreClients {
		text += " and more, which are listed when these have left"
	}
	if use.Total > maxNamed {
		return countKeyClients(use, maxNamed) + ": " + text
	}
	return text
}

func closeCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "close NAMESPACE | --all",
		Short: "Require a login in one namespace, or in all",
		Long: `Take the permissions in a namespace from the role ROLE_ANONYMOUS, without a restart. If the role has
permissions in all namespaces (*), it gets them for each other namespace that has been created. So
namespaces that are created later are closed, and so are those that clients merely use.

The server objects while clients would lose a permission, or may be unknown. Providers that use gRPC would
stay registered until their next reconnection, and then vanish.

To open a namespace again, run the commands that this one prints.`,
		Example: `  rollcall anonymous close prod --dry-run
  rollcall anonymous close prod
  rollcall anonymous close --all`,
		Args: program.Args(0, 1),
	}
	all := cmd.Flags().Bool("all", false, "Close all namespaces, by deleting the role.")
	consent := remote.NewConsent(p, cmd, "anonymous close")
	dryRun := cmd.Flags().Bool("dry-run", false, "Name the clients that would lose a permission, and change nothing.")
	return remote.Guard(remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) (err error) {
		if *all == (len(args) == 1) || len(args) == 1 && args[0] == "" {
			return program.Usagef("name one namespace, or give --all")
		}
		namespace, what := "", "all namespaces"
		if !*all {
			if namespace, err = c.ResolveNamespace(ctx, args[0]); err != nil {
				return err
			}
			what = "the namespace " + table.Printable(namespace)
		}
		var result opsv1.AnonymousClosing
		form := remote.Query("namespace", namespace, "all", strconv.FormatBool(*all), "dryRun", strconv.FormatBool(*dryRun))
		err = consent.Change(func(accepted confirm.Accepted) error {
			form["accept"] = accepted
			return c.Submit(ctx, http.MethodPost, "/anonymous/close", form, &result)
		})
		if err != nil {
			return err
		}
		if result.Done {
			defer noteSites(ctx, c)
		}
		defer consent.Preview(remote.Objections(result.Objections))
		return showClosing(c, &result, what)
	}))
}

func showClosing(c *remote.Client, result *opsv1.AnonymousClosing, what string) error {
	err := c.Show(result, func(w io.Writer) {
		switch {
		case len(result.Removed) == 0:
			fmt.Fprintf(w, "clients must log in for %s already\n", what)
			return
		case result.Done:
			fmt.Fprintf(w, "closed %s\n", what)
		case len(result.Breaks) == 0:
			fmt.Fprintf(w, "closing %s would break no known client\n", what)
		}
		if len(result.Breaks) > 0 {
			fmt.Fprintf(w, "These clients have no login, and %s their access:\n", map[bool]string{true: "have lost", false: "would lose"}[result.Done])
			table.Row(w, "NAMESPACE", "CLIENTS")
			for _, n := range result.Breaks {
				table.Row(w, n.Namespace, nameAnonymous(&n.Use))
			}
		}
		if result.Done {
			fmt.Fprintf(w, "%s no longer has: %s\nTo open %s again:\n", opsv1.AnonymousRole, table.Printable(listGrants(result.Removed)), what)
			for _, g := range result.Reopen {
				fmt.Fprintln(w, "  "+program.CommandLine("permissions add", nil, opsv1.AnonymousRole, g.Action, g.Resource))
			}
		}
	})
	if !c.JSON && len(result.Removed) > 0 {
		c.PrintNotices(result.Notices)
	}
	return err
}

func listGrants(grants []opsv1.Grant) string {
	texts := make([]string, len(grants))
	for i, g := range grants {
		texts[i] = g.Action + " " + g.Resource
	}
	return strings.Join(texts, ", ")
}
