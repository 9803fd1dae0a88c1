// Package namespaces has the commands for namespaces.
package namespaces

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

func Command(p *program.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "namespaces [create|rename|delete ID]",
		Short: "List the namespaces, create, rename or delete one",
		Long: `List the namespaces of a server, create, rename or delete one, over the HTTP API of
Nacos 1.x or 3.x. Services can also be registered in namespaces that were not
created.`,
		Example: `  rollcall namespaces
  rollcall namespaces create dev --name Development
  rollcall namespaces rename dev --name "Development and test"
  rollcall namespaces delete dev`,
		Args:              namespaceArguments,
		ValidArgsFunction: program.Completer(p, completeNamespaces),
	}
	name := cmd.Flags().String("name", "", "Display name of the namespace, by default its ID.")
	description := cmd.Flags().String("description", "", "Description of the namespace.")
	return remote.Command(p, cmd, func(ctx context.Context, c *remote.Client, args []string) error {
		switch {
		case len(args) == 0:
			return listNamespaces(ctx, c)
		case args[0] == "create":
			return Create(ctx, c, args[1], cmp.Or(*name, args[1]), *description)
		case args[0] == "rename":
			return renameNamespace(ctx, c, args[1], *name, *description)
		default:
			return deleteNamespace(ctx, c, args[1])
		}
	})
}

// namespaceChanges are the subcommands.
func namespaceChanges() []string { return []string{"create", "rename", "delete"} }

// namespaceArguments accepts no arguments, or a subcommand with a namespace.
func namespaceArguments(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || len(args) == 2 && slices.Contains(namespaceChanges(), args[0]) {
		return nil
	}
	return fmt.Errorf("namespaces: invalid arguments; write `rollcall %s`", cmd.Use)
}

// Description returns the description of a listed namespace. It asks the server if the list
// does not have it, as with 1.x.
func Description(ctx context.Context, c *remote.Client, n remote.Namespace) (string, error) {
	if n.Described || n.ID == remote.PublicNamespace {
		return n.Description, nil
	}
	answer, err := c.Read(ctx, http.MethodGet, remote.NamespacesV1, remote.Query("show", "all", "namespaceId", n.ID))
	if err != nil {
		return "", fmt.Errorf("read the description of namespace %s: %w", n.ID, err)
	}
	var detail struct{ NamespaceDesc string }
	if err := json.Unmarshal(answer, &detail); err != nil {
		return "", c.ReadError(ctx, err)
	}
	return detail.NamespaceDesc, nil
}

func listNamespaces(ctx context.Context, c *remote.Client) error {
	list, err := c.Namespaces(ctx)
	if err != nil {
		return err
	}
	return c.Show(list, func(w io.Writer) {
		table.Row(w, "NAMESPACE", "NAME")
		for _, n := range list {
			table.Row(w, n.ID, n.Name)
		}
	})
}

// Create creates a namespace. It first checks that the namespace does not exist,
// because servers of 1.x then answer only "false".
func Create(ctx context.Context, c *remote.Client, id, name, description string) error {
	there, err := Exists(ctx, c, id)
	if err != nil {
		return err
	}
	if there {
		return fmt.Errorf("%s has a namespace %s already", c.Server(), id)
	}
	parts := func(key string) url.Values {
		return remote.Query(key, id, "namespaceName", name, "namespaceDesc", description)
	}
	return changeNamespaces(ctx, c, "created", id,
		remote.Call{Method: http.MethodPost, Path: remote.NamespacesV1, Query: parts("customNamespaceId")},
		remote.Call{Method: http.MethodPost, Path: remote.NamespaceAdminV3, Query: parts("namespaceId")},
		remote.Call{Method: http.MethodPost, Path: remote.NamespaceConsoleV3, Query: parts("customNamespaceId")})
}

// deleteNamespace deletes a namespace. It first checks that the namespace exists, because
// servers report success in any case.
func deleteNamespace(ctx context.Context, c *remote.Client, id string) error {
	if id == remote.PublicNamespace || id == "" {
		return fmt.Errorf("namespace %s cannot be deleted", remote.PublicNamespace)
	}
	there, err := Exists(ctx, c, id)
	if err != nil {
		return err
	}
	if !there {
		return fmt.Errorf("%s has no namespace %s", c.Server(), id)
	}
	q := remote.Query("namespaceId", id)
	return changeNamespaces(ctx, c, "deleted", id,
		remote.Call{Method: http.MethodDelete, Path: remote.NamespacesV1, Query: q},
		remote.Call{Method: http.MethodDelete, Path: remote.NamespaceAdminV3, Query: q},
		remote.Call{Method: http.MethodDelete, Path: remote.NamespaceConsoleV3, Query: q})
}

func Exists(ctx context.Context, c *remote.Client, id string) (bool, error) {
	list, err := c.Namespaces(ctx)
	return slices.ContainsFunc(list, func(n remote.Namespace) bool { return n.ID == id }), err
}

// changeNamespaces creates or deletes a namespace. The answer is true or false.
func changeNamespaces(ctx context.Context, c *remote.Client, done, id string, calls ...remote.Call) error {
	answer, err := c.CallNacos(ctx, "namespaces", calls...)
	if err != nil {
		return err
	}
	if text := strings.TrimSpace(string(answer)); text != "true" {
		return fmt.Errorf("%s answered %q: namespace %s was not %s; an ID has letters, digits, - and _", c.Server(), text, id, done)
	}
	return c.Show(map[string]string{"done": done, "namespace": id}, func(w io.Writer) {
		fmt.Fprintf(w, "%s namespace %s\n", done, id)
	})
}

// completeNamespaces completes the subcommand, and the namespace to rename or delete.
func completeNamespaces(p *program.Process, cmd *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		return namespaceChanges(), cobra.ShellCompDirectiveNoFileComp
	case len(args) == 1 && args[0] != "create":
		return remote.CompleteNamespaces(p, cmd, args, typed)
	default:
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}
