package remote

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/table"
	"github.com/rollcall-registry/rollcall/internal/tools/admin"
)

// Namespace is a namespace as JSON.
type Namespace = admin.ListedNamespace

// Namespaces returns the namespaces of the server.
func (c *Client) Namespaces(ctx context.Context) ([]Namespace, error) {
	return c.Nacos().ListedNamespaces(ctx)
}

// WhyNoNamespace says why id is probably not the namespace that the user means: it is the
// display name of another, or differs from an ID only in case. unknown is true if no such
// namespace exists; false if that cannot be checked.
func (c *Client) WhyNoNamespace(ctx context.Context, id string) (why string, unknown bool) {
	if id == "" || id == PublicNamespace || strings.Contains(id, "*") {
		return "", false
	}
	list, err := c.Namespaces(ctx)
	if err != nil || slices.ContainsFunc(list, func(n Namespace) bool { return n.ID == id }) {
		return "", false
	}
	for _, n := range list {
		switch {
		case strings.EqualFold(n.ID, id):
			return table.Printable(fmt.Sprintf("namespace IDs are case-sensitive: %s is not %s", id, n.ID)), true
		case strings.EqualFold(n.Name, id):
			return table.Printable(fmt.Sprintf("%s is the display name of a namespace; its ID is %s", id, n.ID)), true
		}
	}
	return "", true
}

// NoteNamespace tells the user if the namespace of the command is probably not the intended one.
func (c *Client) NoteNamespace(ctx context.Context) {
	if why, _ := c.WhyNoNamespace(ctx, c.Namespace); why != "" {
		fmt.Fprintln(c.Notes, "note: "+why)
	}
}
