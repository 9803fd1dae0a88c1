package namespaces

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/cli/program"
	"github.com/rollcall-registry/rollcall/internal/cli/remote"
)

// renameNamespace changes the display name of a namespace, and its description unless that
// is empty. It first checks that the namespace exists, because servers report success in any
// case.
func renameNamespace(ctx context.Context, c *remote.Client, id, name, description string) error {
	if name == "" {
		return program.Usagef("name: say the new name with --name")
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
