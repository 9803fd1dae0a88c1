package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
)

// Namespace is a namespace.
type Namespace struct {
	ID, Name, Description string
	// Listed is false for a namespace that nobody has created. Clients can use it all the same.
	Listed bool
}

// The paths for namespaces: of Nacos 1.x and 2.x, of the 3.x server, and of the 3.x console, which
// has its own port and no /nacos prefix.
const (
	NamespacesV1       = "/nacos/v1/console/namespaces"
	namespaceAdminV3   = "/nacos/v3/admin/core/namespace"
	namespaceConsoleV3 = "/v3/console/core/namespace"
)

// ListedNamespace is an entry in the list of namespaces that consoles show.
type ListedNamespace struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Configs     int    `json:"-"`

	described bool // the list has descriptions; that of 1.x has none
}

// namespaceRow is a namespace in the answers of Nacos.
type namespaceRow struct {
	Namespace, NamespaceShowName string
	NamespaceDesc                json.RawMessage // absent, null or a string
	ConfigCount                  int
}

func (r *namespaceRow) listed() ListedNamespace {
	n := ListedNamespace{ID: cmp.Or(r.Namespace, Public), Name: r.NamespaceShowName, Configs: r.ConfigCount, described: r.NamespaceDesc != nil}
	_ = json.Unmarshal(r.NamespaceDesc, &n.Description) // it may be missing
	return n
}

// ListedNamespaces returns the namespaces that were created, in the server's order.
func (s *Server) ListedNamespaces(ctx context.Context) ([]ListedNamespace, error) {
	answer, err := s.first(ctx, "namespaces",
		request(http.MethodGet, NamespacesV1, nil),
		request(http.MethodGet, namespaceAdminV3+"/list", nil),
		request(http.MethodGet, namespaceConsoleV3+"/list", nil))
	if err != nil {
		return nil, err
	}
	var whole struct{ Data []namespaceRow }
	if json.Unmarshal(answer, &whole.Data) != nil { // 1.x returns an object with the list in data
		err = s.decode(answer, &whole)
	}
	all := []ListedNamespace{}
	for _, row := range whole.Data {
		all = append(all, row.listed())
	}
	return all, err
}

// NamespaceDescription returns the description of a namespace. It asks the server if the list does
// not have it.
func (s *Server) NamespaceDescription(ctx context.Context, n ListedNamespace) (string, error) {
	if n.described || n.ID == Public {
		return n.Description, nil
	}
	var detail namespaceRow
	if err := s.get(ctx, NamespacesV1, values("show", "all", "namespaceId", n.ID), &detail); err != nil {
		return "", fmt.Errorf("read the description of namespace %s: %w", n.ID, err)
	}
	return detail.listed().Description, nil
}

// Namespaces returns the namespaces, including the unlisted ones with services if the server names
// them.
func (s *Server) Namespaces(ctx context.Context) ([]Namespace, error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	if d == rollcall {
		var answer opsv1.Namespaces
		err := s.get(ctx, operatorAPI+"/namespaces", nil, &answer)
		var all []Namespace
		for _, n := range answer.Namespaces {
			all = append(all, Namespace{n.ID, n.Name, n.Description, n.Listed})
		}
		return all, err
	}
	var answer struct{ Data []namespaceRow }
	if d == nacos3 {
		err = s.get(ctx, namespaceAdminV3+"/list", nil, &answer.Data)
	} else {
		err = s.get(ctx, NamespacesV1, nil, &answer)
	}
	if err != nil {
		return nil, err
	}
	all := map[string]Namespace{Public: {ID: Public, Name: Public, Listed: true}}
	for _, row := range answer.Data {
		n := row.listed()
		if d == nacos1 {
			n.Description, err = s.NamespaceDescription(ctx, n)
			if err != nil {
				return nil, err
			}
		}
		all[n.ID] = Namespace{n.ID, n.Name, n.Description, true}
	}
	if d == nacos1 {
		var names struct {
			Services map[string]json.RawMessage
			Renamed  map[string]json.RawMessage `json:"META-INF/services"` // in 2.x
		}
		if err := s.get(ctx, "/nacos/v1/ns/service/names", nil, &names); err != nil && !Refused(err) {
			return nil, err
		}
		for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(names.Services)), maps.Keys(names.Renamed)) {
			if _, listed := all[id]; !listed && id != "" {
				all[id] = Namespace{ID: id}
			}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Namespace) int { return cmp.Compare(a.ID, b.ID) }), nil
}

// WouldInherit reports whether Rollcall has permissions or old contents of a deleted namespace with an ID.
func (s *Server) WouldInherit(ctx context.Context, id string) (bool, error) {
	var preview opsv1.Consequences
	err := s.get(ctx, operatorAPI+"/consequences/namespace", values("of", "create", "namespace", id), &preview)
	if Refused(err) {
		return false, nil // the creation gets the same refusal
	}
	return preview.Needs != "" || len(preview.Objections) > 0, err
}

// PutNamespace creates or changes a namespace in Rollcall.
func (s *Server) PutNamespace(ctx context.Context, n Namespace, exists bool) error {
	form := values("name", cmp.Or(n.Name, n.ID), "description", n.Description)
	if exists {
		return s.submit(ctx, http.MethodPut, operatorAPI+"/namespaces/"+url.PathEscape(n.ID), form)
	}
	return s.submit(ctx, http.MethodPost, operatorAPI+"/namespaces", with(form, "id", n.ID))
}

// CreateNamespace creates a namespace.
func (s *Server) CreateNamespace(ctx context.Context, n Namespace) error {
	query := func(id string) url.Values {
		return nonEmpty(id, n.ID, "namespaceName", n.Name, "namespaceDesc", n.Description)
	}
	return s.changeNamespace(ctx, n.ID, "created",
		request(http.MethodPost, NamespacesV1, query("customNamespaceId")),
		request(http.MethodPost, namespaceAdminV3, query("namespaceId")),
		request(http.MethodPost, namespaceConsoleV3, query("customNamespaceId")))
}

// RenameNamespace replaces the name and the description of a namespace. Servers report success even
// if there is no such namespace.
func (s *Server) RenameNamespace(ctx context.Context, n Namespace) error {
	v3 := nonEmpty("namespaceId", n.ID, "namespaceName", n.Name, "namespaceDesc", n.Description)
	return s.changeNamespace(ctx, n.ID, "renamed",
		request(http.MethodPut, NamespacesV1, nonEmpty("namespace", n.ID, "namespaceShowName", n.Name, "namespaceDesc", n.Description)),
		request(http.MethodPut, namespaceAdminV3, v3),
		request(http.MethodPut, namespaceConsoleV3, v3))
}

// DeleteNamespace deletes a namespace. Servers report success even if there is no such namespace.
func (s *Server) DeleteNamespace(ctx context.Context, id string) error {
	query := values("namespaceId", id)
	return s.changeNamespace(ctx, id, "deleted",
		request(http.MethodDelete, NamespacesV1, query),
		request(http.MethodDelete, namespaceAdminV3, query),
		request(http.MethodDelete, namespaceConsoleV3, query))
}

// changeNamespace sends a change whose answer is true or false.
func (s *Server) changeNamespace(ctx context.Context, id, done string, requests ...Request) error {
	answer, err := s.first(ctx, "namespaces", requests...)
	if text := strings.TrimSpace(string(answer)); err == nil && text != "true" {
		return fmt.Errorf("%s answered %q: namespace %s was not %s; an ID may contain only letters, digits, - and _, and at most 64 of them", s.Name, text, id, done)
	}
	return err
}

// asJSON encodes a value that was decoded from JSON, or consists of strings. Keys are sorted.
func asJSON(v any) string {
	text, _ := json.Marshal(v) //nolint:errchkjson // such values can be encoded
	return string(text)
}
