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

// Command returns `rollcall namespaces`.
func Command(p *program.Process) *cobra.Command {
	var name, description string
	add := remote.Command(p, &cobra.Command{
		Use:     "add ID",
		Short:   "Create a namespace",
		Long:    `Create a namespace. Clients, permissions and --namespace use its ID, not its display name.`,
		Example: `  rollcall namespaces add --name Development dev`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return Create(ctx, c, args[0], cmp.Or(name, args[0]), description)
	})
	rename := remote.Command(p, &cobra.Command{
		Use:     "rename ID",
		Short:   "Change the display name and the description of a namespace",
		Example: `  rollcall namespaces rename --name "Development and test" dev`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return renameNamespace(ctx, c, args[0], name, description)
	})
	remove := remote.Command(p, &cobra.Command{
		Use:     "delete ID",
		Short:   "Delete a namespace that has no configurations",
		Example: `  rollcall namespaces delete dev`,
		Args:    program.Args(1, 1),
	}, func(ctx context.Context, c *remote.Client, args []string) error {
		return deleteNamespace(ctx, c, args[0])
	})
	for _, cmd := range []*cobra.Command{add, rename} {
		cmd.Flags().StringVar(&name, "name", "", "The display name; that of a new namespace is its ID by default.")
		cmd.Flags().StringVar(&description, "description", "", "The description.")
	}
	rename.ValidArgsFunction = program.Completer(p, remote.CompleteNamespaces)
	remove.ValidArgsFunction = rename.ValidArgsFunction
	return program.ShareFlags(remote.ListCommand(p, &cobra.Command{
		Use:   "namespaces",
		Short: "List, add, rename and delete namespaces",
		Long: `List, add, rename and delete namespaces. This works with Rollcall and Nacos. Services can also
be registered in namespaces that were not created.`,
		Example: `  rollcall namespaces
  rollcall namespaces add dev`,
	}, "List the namespaces", listNamespaces, add, rename, remove))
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
	if err := checkNoConfigs(ctx, c, id); err != nil {
		return err
	}
	q := remote.Query("namespaceId", id)
	return changeNamespaces(ctx, c, "deleted", id,
		remote.Call{Method: http.MethodDelete, Path: remote.NamespacesV1, Query: q},
		remote.Call{Method: http.MethodDelete, Path: remote.NamespaceAdminV3, Query: q},
		remote.Call{Method: http.MethodDelete, Path: remote.NamespaceConsoleV3, Query: q})
}

// checkNoConfigs returns an error if a namespace has configurations. The routes of Nacos would
// delete it and keep them, where no console shows them.
func checkNoConfigs(ctx context.Context, c *remote.Client, id string) error {
	list, err := c.Namespaces(ctx)
	if i := slices.IndexFunc(list, func(n remote.Namespace) bool { return n.ID == id }); i >= 0 && list[i].Configs > 0 {
		return fmt.Errorf("namespace %s has configurations (%d); delete them first, or keep it; `%s` shows them",
			id, list[i].Configs, program.CommandLine("config list", []string{"-n", id}))
	}
	return err
}

// Exists reports whether the server lists a namespace.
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

// renameNamespace changes the display name of a namespace, and its description unless that
// is empty. It first checks that the namespace exists, because servers report success in any
// case.
func renameNamespace(ctx context.Context, c *remote.Client, id, name, description string) error {
	if name == "" {
		return program.Usagef("name: give the new name with --name")
	}
	list, err := c.Namespaces(ctx)
	if err != nil {
		return err
	}
	n := slices.IndexFunc(list, func(n remote.Namespace) bool { return n.ID == id })
	if n < 0 {
		return fmt.Errorf("%s has no namespace %s", c.Server(), id)
	}
	if description == "" {
		if description, err = Description(ctx, c, list[n]); err != nil {
			return err
		}
	}
	v3 := remote.Query("namespaceId", id, "namespaceName", name, "namespaceDesc", description)
	return changeNamespaces(ctx, c, "renamed", id,
		remote.Call{Method: http.MethodPut, Path: remote.NamespacesV1, Query: remote.Query("namespace", id, "namespaceShowName", name, "namespaceDesc", description)},
		remote.Call{Method: http.MethodPut, Path: remote.NamespaceAdminV3, Query: v3},
		remote.Call{Method: http.MethodPut, Path: remote.NamespaceConsoleV3, Query: v3})
}
