package account

import (
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// isBrowser reports whether a request may come from a browser. [httpd.Exchange.CheckOrigin] is not enough: over plain
// HTTP an image has no Origin, and a page whose name now resolves to this server has the right one.
func isBrowser(x *httpd.Exchange) bool {
	return x.Header("Origin") != "" || x.Header("Sec-Fetch-Site") != "" || strings.HasPrefix(x.UserAgent(), "Mozilla/")
}

// listAnonymous answers GET /rollcall/v1/anonymous.
func (a *API) listAnonymous(x *httpd.Exchange) (any, error) { return a.anonymous(x) }

func (a *API) anonymous(x *httpd.Exchange) (opsv1.Anonymous, error) {
	grants := a.accounts.AnonymousGrants()
	open := append(a.clients.CreatedNamespaces(), registry.NamespaceID(""))
	for _, g := range grants {
		if id, _, hasParts := strings.Cut(g.Resource, ":"); hasParts && !strings.Contains(id, "*") {
			open = append(open, registry.NamespaceID(id))
		}
	}
	open = slices.DeleteFunc(open, func(id string) bool { return !a.accounts.IsOpen(id) })
	list, err := a.clients.AnonymousClients(x.Context(), open)
	list.Enabled, list.Grants = a.authorizer.AllowsAnonymous(), auth.WireGrants(grants)
	for i := range list.Namespaces {
		list.Namespaces[i].Open = a.accounts.IsOpen(list.Namespaces[i].Namespace)
	}
	return list, err
}

// closeAnonymous answers POST /rollcall/v1/anonymous/close. Parameters: namespace or all, force, dryRun.
func (a *API) closeAnonymous(x *httpd.Exchange) (any, error) {
	order := auth.Closing{Namespace: param(x, "namespace"), Created: a.clients.CreatedNamespaces()}
	var isAll bool
	for name, value := range map[string]*bool{"all": &isAll, "force": &order.Force, "dryRun": &order.DryRun} {
		var err error
		if *value, err = opswire.Boolean(x.Params(), name); err != nil {
			return nil, err
		}
	}
	if isAll == (order.Namespace != "") {
		return nil, &auth.Error{Reason: auth.Invalid, Field: "namespace", Text: "send either namespace or all=true"}
	}
	var err error
	if order.Clients, err = a.anonymous(x); err != nil {
		return nil, err
	}
	return a.accounts.CloseAnonymous(x.Context(), cause(x, "close anonymous access"), order)
}
