package account

import (
	"slices"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// consequences answers GET /rollcall/v1/consequences/accounts. Parameters: of, and those of that change.
//
// The console and the commands ask here instead of making a dry run, because a member of v1.4 would ignore dryRun and make the change.
func (a *API) consequences(x *httpd.Exchange) (any, error) {
	user, role := param(x, "user"), param(x, "role")
	change, ok := map[string]auth.Command{
		"delete-user":       &auth.RemoveUser{Name: user},
		"add-role":          &auth.AddRole{Role: role, User: user},
		"delete-role":       roleDeletion(role, user),
		"delete-permission": &auth.DropPermission{Permission: permissionOf(x)},
		"delete-key":        &auth.DropAccessKey{ID: param(x, "id")},
		"delete-token":      &auth.DropToken{Name: param(x, "name")},
	}[param(x, "of")]
	if !ok {
		return nil, opswire.Refusef(400, "of: %.64q is not delete-user, add-role, delete-role, delete-permission, delete-key or delete-token", param(x, "of"))
	}
	forecast, err := a.foresee(x, change)
	if err != nil {
		return nil, err
	}
	forecast = forecast.WithUses(x.Context(), runningClients{a})
	return opswire.WithObjections(a.clients.Consequences(x.Context(), forecast), forecast), nil
}

func roleDeletion(role, user string) auth.Command {
	if user == "" {
		return &auth.DropRole{Role: role}
	}
	return &auth.LeaveRole{Role: role, User: user}
}

func (a *API) foresee(x *httpd.Exchange, change auth.Command) (auth.Forecast, error) {
	return a.accounts.Foresee(x.Context(), change, auth.Fate(param(x, "credentials")), runningClients{a})
}

// review answers a request for a change that may meet objections. Unless one stops it, or it is a dry run, carry makes the change.
func (a *API) review(x *httpd.Exchange, change auth.Command, carry func(confirm.Accepted) (opsv1.Revoked, error),
	shorthands ...opswire.Shorthand,
) (any, error) {
	terms, err := opswire.ReadTerms(x.Params(), shorthands...)
	if err != nil {
		return nil, err
	}
	forecast, err := a.foresee(x, change)
	if err != nil {
		return nil, err
	}
	asksFirst := terms.IsDryRun || terms.IfPlan != ""
	if asksFirst {
		forecast = forecast.WithUses(x.Context(), runningClients{a})
	}
	refusal := forecast.Check(terms.IfPlan, terms.Accepted)
	if terms.IsDryRun || refusal != nil {
		if err := a.accounts.Try(change); err != nil { // nobody is asked about a change that fails anyway
			return nil, err
		}
	}
	if terms.IsDryRun {
		found := opswire.Objections(slices.Concat(forecast.Objections, forecast.Cautions))
		return opsv1.Revoked{Notices: a.clients.Consequences(x.Context(), forecast).Notices, Objections: found, Plan: forecast.Plan}, nil
	}
	if refusal != nil {
		return nil, refusal
	}
	answer, err := carry(terms.Accepted)
	if err != nil {
		return nil, err
	}
	if !asksFirst {
		forecast = forecast.WithUses(x.Context(), runningClients{a})
	}
	answer.Notices = slices.Concat(opswire.Warnings(opswire.Objections(forecast.Cautions)), answer.Notices)
	switch change.(type) {
	case *auth.DropAccessKey, *auth.DropToken: // what is known about their use
		answer.Notices = append(answer.Notices, a.clients.Consequences(x.Context(), forecast).Notices...)
	}
	return answer, nil
}

// revocation answers GET /rollcall/v1/revocation. Parameters: user; or role and user; or role, action and resource.
func (a *API) revocation(x *httpd.Exchange) (any, error) {
	var change auth.Command
	switch user, p := param(x, "user"), permissionOf(x); {
	case user != "" && p == auth.Permission{}:
		change = &auth.CreateUser{Name: user}
	case user != "" && p == auth.Permission{Role: p.Role}:
		change = &auth.AddRole{Role: p.Role, User: user}
	case user == "" && p.Role != "" && p.Action != "" && p.Resource != "":
		change = &auth.AddPermission{Permission: p}
	default:
		return nil, opswire.Refusef(400, "send user, or role and user, or role, action and resource")
	}
	wasRevoked, isKnown, err := a.accounts.WasRevoked(x.Context(), change)
	return opsv1.Revocation{Revoked: wasRevoked, Known: isKnown}, err
}
