package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/cli/table"
)

// Namespace is a namespace as JSON.
type Namespace struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Described   bool   `json:"-"` // whether the list of the server has descriptions
	Configs     int    `json:"-"`
}

// Namespaces returns the namespaces of the server.
func (c *Client) Namespaces(ctx context.Context) ([]Namespace, error) {
	answer, err := c.CallNacos(ctx, "namespaces",
		Call{Method: http.MethodGet, Path: NamespacesV1, Query: nil},
		Call{Method: http.MethodGet, Path: NamespaceAdminV3 + "/list", Query: nil},
		Call{Method: http.MethodGet, Path: NamespaceConsoleV3 + "/list", Query: nil})
	if err != nil {
		return nil, err
	}
	type listed struct {
		Namespace, NamespaceShowName string
		NamespaceDesc                json.RawMessage // absent, null or a string
		ConfigCount                  int
	}
	var list []listed
	if err := json.Unmarshal(answer, &list); err != nil { // 1.x returns an object with the list in data
		var whole struct{ Data []listed }
		if err := json.Unmarshal(answer, &whole); err != nil {
			return nil, c.ReadError(ctx, err)
		}
		list = whole.Data
	}
	views := []Namespace{}
	for _, n := range list {
		views = append(views, Namespace{cmp.Or(n.Namespace, PublicNamespace), n.NamespaceShowName, table.Plain(n.NamespaceDesc), n.NamespaceDesc != nil, n.ConfigCount})
	}
	return views, nil
}

// The paths for namespaces: of Nacos 1.x and 2.x, of the 3.x server, and of the 3.x
// console, which has its own port and no /nacos prefix.
const (
	NamespacesV1       = "/nacos/v1/console/namespaces"
	NamespaceAdminV3   = "/nacos/v3/admin/core/namespace"
	NamespaceConsoleV3 = "/v3/console/core/namespace"
)

// NamespaceProblem says why id is probably not the namespace that the user means: it is the
// display name of another, or differs from an ID only in case. unknown reports that the
// server lists its namespaces, and id is not among them.
func (c *Client) NamespaceProblem(ctx context.Context, id string) (problem string, unknown bool) {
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
	if problem, _ := c.NamespaceProblem(ctx, c.Namespace); problem != "" {
		fmt.Fprintln(c.Notes, "note: "+problem)
	}
}
