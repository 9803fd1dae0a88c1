package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// renameNamespace changes the display name of a namespace, and its description unless that
// is empty. It first checks that the namespace exists, because servers report success in any
// case.
func (c *client) renameNamespace(ctx context.Context, id, name, description string) error {
	if name == "" {
		return &usageError{errors.New("name: say the new name with --name")}
	}
	list, err := c.namespaces(ctx)
	if err != nil {
		return err
	}
	n := slices.IndexFunc(list, func(n namespaceView) bool { return n.ID == id })
	if n < 0 {
		return fmt.Errorf("%s has no namespace %s", c.server(), id)
	}
	if description == "" {
		if description, err = c.description(ctx, list[n]); err != nil {
			return err
		}
	}
	v3 := parameters("namespaceId", id, "namespaceName", name, "namespaceDesc", description)
	return c.changeNamespaces(ctx, "renamed", id,
		call{http.MethodPut, namespacesV1, parameters("namespace", id, "namespaceShowName", name, "namespaceDesc", description)},
		call{http.MethodPut, namespaceAdminV3, v3},
		call{http.MethodPut, namespaceConsole3, v3})
}
