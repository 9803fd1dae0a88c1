package access

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// RolesCommand returns `rollcall roles`.
func RolesCommand(p *program.Process) *cobra.Command {
	var consent *remote.Consent
	add := remote.Command(p, &cobra.Command{
		Use:     "add ROLE USER",
		Short:   "Give a user a role",
		Example: `  rollcall roles add ROLE_ADMIN alice`,
		Args:    program.Args(2, 2),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		form := url.Values{"role": {args[0]}, "user": {args[1]}}
		return change{method: http.MethodPost, path: "/roles", form: form, done: "gave " + args[1] + " the role " + args[0]}.submit(ctx, p, c, consent)
	})
	consent = remote.NewConsent(p, add, "roles add")
	return listing(p, &cobra.Command{
		Use:   "roles",
		Short: "List, add and delete the roles of users",
		Long: `List, add and delete the roles of users. ROLE_ADMIN has all permissions; "rollcall
permissions" lists the permissions of the other roles.`,
		Example: `  rollcall roles
  rollcall roles add dev bob`,
	}, "List the roles of all users", listUsers, add, deleteRoleCommand(p))
}

func deleteRoleCommand(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete ROLE USER",
		Short: "Remove a role from a user, or delete it",
		Long: `Remove a role from a user. The role keeps its permissions, even if no user has it. With --all in place
of USER, delete the role with its permissions.`,
		Example: `  rollcall roles delete dev bob
  rollcall roles delete dev --all`,
		Args: program.NonEmptyArgs(1, 2),
	}
	all := cmd.Flags().Bool("all", false, "Take the role from all users, and delete its permissions.")
	credentials := credentialsFlag(cmd)
	consent := remote.NewConsent(p, cmd, "roles delete")
	return remote.Guard(remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		if *all == (len(args) == 2) {
			return program.Usagef("name one user, or give --all")
		}
		ch := change{method: http.MethodDelete, path: "/roles", form: url.Values{"role": {args[0]}}, done: "deleted the role " + args[0]}
		if !*all {
			ch.form.Set("user", args[1])
			ch.done = "took the role " + args[0] + " from " + args[1]
			ch = ch.withFate(*credentials, "of", "delete-role", "role", args[0], "user", args[1])
		}
		return ch.revoke(ctx, p, c, consent)
	}))
}

// PermissionsCommand returns `rollcall permissions`.
func PermissionsCommand(p *program.Process) *cobra.Command {
	var consent *remote.Consent
	changeOf := func(method, done string, args []string) change {
		form := url.Values{"role": {args[0]}, "action": {args[1]}, "resource": {args[2]}}
		return change{method: method, path: "/permissions", form: form, done: fmt.Sprintf("%s %s %s on %s", done, args[0], args[1], args[2])}
	}
	add := remote.Command(p, &cobra.Command{
		Use:   "add ROLE r|w|rw RESOURCE",
		Short: "Give a role a permission",
		Long: `Give a role a permission. A resource is NAMESPACE:GROUP:naming/SERVICE or
NAMESPACE:GROUP:config/NAME, where * is a wildcard. NAMESPACE:*:* covers both services and
configurations. NAMESPACE is the ID, not the display name.`,
		Example: `  rollcall permissions add dev rw 'dev:*:*'
  rollcall permissions add billing r public:DEFAULT_GROUP:naming/orders`,
		Args: program.Args(3, 3),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		ch := changeOf(http.MethodPost, "allowed", args)
		if err := submitChange(ctx, c, ch.method, ch.path, ch.form, ch.done); err != nil {
			return err
		}
		if strings.ContainsAny(args[2], "(|[") {
			fmt.Fprintln(c.Notes, "warning: the resource looks like a regular expression, but Rollcall supports only the wildcard *; add one permission for each name")
		}
		warnOfUnknownNamespace(ctx, c, args[2])
		return nil
	})
	remove := remote.Command(p, &cobra.Command{
		Use:     "delete ROLE r|w|rw RESOURCE",
		Short:   "Remove a permission from a role",
		Example: `  rollcall permissions delete dev rw 'dev:*:*'`,
		Args:    program.Args(3, 3),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return changeOf(http.MethodDelete, "no longer allowed:", args).revoke(ctx, p, c, consent)
	})
	consent = remote.NewConsent(p, remove, "permissions delete")
	remote.Guard(remove)
	return listing(p, &cobra.Command{
		Use:   "permissions",
		Short: "List, add and delete the permissions of roles",
		Example: `  rollcall permissions
  rollcall permissions add dev rw 'dev:*:*'`,
	}, "List the permissions of all roles", listPermissions, add, remove)
}

// warnOfUnknownNamespace warns if the namespace of a resource was not created. Clients can use
// such a namespace, so it is no error.
func warnOfUnknownNamespace(ctx context.Context, c *remote.Client, resource string) {
	id, _, inNamespace := strings.Cut(resource, ":")
	if !inNamespace {
		return // * or follow
	}
	if why, unknown := c.WhyNoNamespace(ctx, id); unknown {
		fmt.Fprintln(c.Notes, "warning: "+cmp.Or(why, fmt.Sprintf("there is no namespace with the ID %q; see `rollcall namespaces`", id)))
	}
}

func listPermissions(ctx context.Context, c *remote.Client) error {
	var list opsv1.Permissions
	if err := c.Get(ctx, "/permissions", nil, &list); err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "ROLE", "ACTION", "RESOURCE")
		for _, p := range list.Permissions {
			table.Row(w, p.Role, p.Action, p.Resource)
		}
	})
}
