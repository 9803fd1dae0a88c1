package account

import (
	"context"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// isBrowser reports whether a request may come from a browser, which is never anonymous: beyond loopback, a page whose
// name now resolves to this server has the right origin. To be safe, a browser's User-Agent counts too, unless
// it names one of the programs that imitate it.
func isBrowser(x *httpd.Exchange) bool {
	agent := x.UserAgent()
	return x.IsBrowser() || strings.HasPrefix(agent, "Mozilla/") && !httpd.IsImitator(agent)
}

// listAnonymous answers GET /rollcall/v1/anonymous.
func (a *API) listAnonymous(x *httpd.Exchange) (any, error) {
	return runningClients{a}.Anonymous(x.Context())
}

// runningClients implements [auth.Clients].
type runningClients struct{ *API }

func (a runningClients) Uses(ctx context.Context, keys []string) (auth.Uses, error) {
	return a.clients.Uses(ctx, keys)
}

func (a runningClients) Anonymous(ctx context.Context) (opsv1.Anonymous, error) {
	grants := a.accounts.AnonymousGrants()
	listed := append(a.clients.CreatedNamespaces(), registry.NamespaceID(""))
	for _, g := range grants {
		if id, _, hasParts := strings.Cut(g.Resource, ":"); hasParts && !strings.Contains(id, "*") {
			listed = append(listed, registry.NamespaceID(id))
		}
	}
	if len(grants) == 0 && !a.authorizer.AllowsAnonymous() {
		listed = nil
	}
	list, err := a.clients.AnonymousClients(ctx, listed)
	list.Enabled, list.Grants = a.authorizer.AllowsAnonymous(), auth.WireGrants(grants)
	for i := range list.Namespaces {
		list.Namespaces[i].Open = a.accounts.IsOpen(list.Namespaces[i].Namespace)
	}
	return list, err
}

// closeAnonymous answers POST /rollcall/v1/anonymous/close. Parameters: namespace or all, and the terms.
func (a *API) closeAnonymous(x *httpd.Exchange) (any, error) {
	if err := a.accounts.CatchUp(x.Context()); err != nil { // otherwise the list could lack a new namespace
		return nil, err
	}
	terms, err := opswire.ReadTerms(x.Params(), force())
	if err != nil {
		return nil, err
	}
	order := auth.Closing{
		Namespace: param(x, "namespace"), Created: a.clients.CreatedNamespaces(), Accepted: terms.Accepted, DryRun: terms.IsDryRun, IfPlan: terms.IfPlan,
	}
	isAll, err := opswire.Boolean(x.Params(), "all")
	if err != nil {
		return nil, err
	}
	if isAll == (order.Namespace != "") {
		return nil, &auth.Error{Reason: auth.Invalid, Field: "namespace", Text: "send either namespace or all=true"}
	}
	if order.Clients, err = (runningClients{a}).Anonymous(x.Context()); err != nil {
		return nil, err
	}
	result, err := a.accounts.CloseAnonymous(x.Context(), cause(x, "close anonymous access"), order)
	if order.DryRun {
		result.Objections = opswire.Objections(result.Found)
	}
	return result.AnonymousClosing, err
}

// force is the shorthand of the routes that take permissions from the clients without a login.
func force() opswire.Shorthand {
	return opswire.Accepts(opsv1.NeedsForce, confirm.AnonymousClients, confirm.UnknownClients)
}
