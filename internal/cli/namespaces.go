package cli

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
)

// The paths for namespaces: of Nacos 1.x and 2.x, of the 3.x server, and of the 3.x
// console, which has its own port and no /nacos prefix.
const (
	namespacesV1      = "/nacos/v1/console/namespaces"
	namespaceAdminV3  = "/nacos/v3/admin/core/namespace"
	namespaceConsole3 = "/v3/console/core/namespace"
)

func (a *app) namespacesCommand() *cobra.Command {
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
		ValidArgsFunction: a.completeNamespaces,
	}
	name := cmd.Flags().String("name", "", "Display name of the namespace, by default its ID.")
	description := cmd.Flags().String("description", "", "Description of the namespace.")
	return a.clientCommand(cmd, func(ctx context.Context, c *client, args []string) error {
		switch {
		case len(args) == 0:
			return c.listNamespaces(ctx)
		case args[0] == "create":
			return c.createNamespace(ctx, args[1], cmp.Or(*name, args[1]), *description)
		case args[0] == "rename":
			return c.renameNamespace(ctx, args[1], *name, *description)
		default:
			return c.deleteNamespace(ctx, args[1])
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

// namespaceView is a namespace as JSON.
type namespaceView struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	described   bool   // whether the list of the server has descriptions
}

// namespaces returns the namespaces of the server.
func (c *client) namespaces(ctx context.Context) ([]namespaceView, error) {
	answer, err := c.either(ctx, "namespaces",
		call{http.MethodGet, namespacesV1, nil},
		call{http.MethodGet, namespaceAdminV3 + "/list", nil},
		call{http.MethodGet, namespaceConsole3 + "/list", nil})
	if err != nil {
		return nil, err
	}
	type listed struct {
		Namespace, NamespaceShowName string
		NamespaceDesc                json.RawMessage // absent, null or a string
	}
	var list []listed
	if err := json.Unmarshal(answer, &list); err != nil { // 1.x returns an object with the list in data
		var whole struct{ Data []listed }
		if err := json.Unmarshal(answer, &whole); err != nil {
			return nil, c.broken(ctx, err)
		}
		list = whole.Data
	}
	views := []namespaceView{}
	for _, n := range list {
		views = append(views, namespaceView{cmp.Or(n.Namespace, publicNamespace), n.NamespaceShowName, plain(n.NamespaceDesc), n.NamespaceDesc != nil})
	}
	return views, nil
}

// description returns the description of a listed namespace. It asks the server if the list
// does not have it, as with 1.x.
func (c *client) description(ctx context.Context, n namespaceView) (string, error) {
	if n.described || n.ID == publicNamespace {
		return n.Description, nil
	}
	answer, err := c.read(ctx, http.MethodGet, namespacesV1, parameters("show", "all", "namespaceId", n.ID))
	if err != nil {
		return "", fmt.Errorf("read the description of namespace %s: %w", n.ID, err)
	}
	var detail struct{ NamespaceDesc string }
	if err := json.Unmarshal(answer, &detail); err != nil {
		return "", c.broken(ctx, err)
	}
	return detail.NamespaceDesc, nil
}

func (c *client) listNamespaces(ctx context.Context) error {
	list, err := c.namespaces(ctx)
	if err != nil {
		return err
	}
	return c.show(list, func(w io.Writer) {
		row(w, "NAMESPACE", "NAME")
		for _, n := range list {
			row(w, n.ID, n.Name)
		}
	})
}

// createNamespace creates a namespace. It first checks that the namespace does not exist,
// because servers of 1.x then answer only "false".
func (c *client) createNamespace(ctx context.Context, id, name, description string) error {
	there, err := c.hasNamespace(ctx, id)
	if err != nil {
		return err
	}
	if there {
		return fmt.Errorf("%s has a namespace %s already", c.server(), id)
	}
	parts := func(key string) url.Values {
		return parameters(key, id, "namespaceName", name, "namespaceDesc", description)
	}
	return c.changeNamespaces(ctx, "created", id,
		call{http.MethodPost, namespacesV1, parts("customNamespaceId")},
		call{http.MethodPost, namespaceAdminV3, parts("namespaceId")},
		call{http.MethodPost, namespaceConsole3, parts("customNamespaceId")})
}

// deleteNamespace deletes a namespace. It first checks that the namespace exists, because
// servers report success in any case.
func (c *client) deleteNamespace(ctx context.Context, id string) error {
	if id == publicNamespace || id == "" {
		return fmt.Errorf("namespace %s cannot be deleted", publicNamespace)
	}
	there, err := c.hasNamespace(ctx, id)
	if err != nil {
		return err
	}
	if !there {
		return fmt.Errorf("%s has no namespace %s", c.server(), id)
	}
	q := parameters("namespaceId", id)
	return c.changeNamespaces(ctx, "deleted", id,
		call{http.MethodDelete, namespacesV1, q},
		call{http.MethodDelete, namespaceAdminV3, q},
		call{http.MethodDelete, namespaceConsole3, q})
}

func (c *client) hasNamespace(ctx context.Context, id string) (bool, error) {
	list, err := c.namespaces(ctx)
	return slices.ContainsFunc(list, func(n namespaceView) bool { return n.ID == id }), err
}

// changeNamespaces creates or deletes a namespace. The answer is true or false.
func (c *client) changeNamespaces(ctx context.Context, done, id string, calls ...call) error {
	answer, err := c.either(ctx, "namespaces", calls...)
	if err != nil {
		return err
	}
	if text := strings.TrimSpace(string(answer)); text != "true" {
		return fmt.Errorf("%s answered %q: namespace %s was not %s; an ID has letters, digits, - and _", c.server(), text, id, done)
	}
	return c.show(map[string]string{"done": done, "namespace": id}, func(w io.Writer) {
		fmt.Fprintf(w, "%s namespace %s\n", done, id)
	})
}
