package v1

import (
	"errors"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// checkService checks the name of a new service by the rule of the generation in force.
func (a *API) checkService(key registry.ServiceKey) error {
	if a.isModern() {
		return registry.CheckServiceV2(key)
	}
	return registry.CheckServiceV1(key)
}

// failService answers an error of a call for a service or cluster. A missing service is 500 in
// Nacos 1.4.8, and 400 in 2.5.1.
func (a *API) failService(x *httpd.Exchange, err error) {
	refusal, isRefusal := errors.AsType[*command.Error](err)
	switch {
	case !a.isModern() || command.HasCode(err, command.InvalidSelector):
		a.failAs(x, 500, err, command.InvalidSelector)
	case isRefusal && refusal.Code == command.ServiceNotFound:
		x.Text(400, httpd.ErrorText(refusal.Msg))
	case isRefusal && (refusal.Code == command.ServiceExists || refusal.Code == command.ServiceNotEmpty):
		x.Text(400, httpd.ErrorText(modern.FaultOf(refusal).Data))
	default:
		a.failInstance(x, err)
	}
}

// failCatalog answers an error of the catalog, where a missing service or cluster is 404 in Nacos 2.5.1.
func (a *API) failCatalog(x *httpd.Exchange, err error) {
	refusal, isRefusal := errors.AsType[*command.Error](err)
	if a.isModern() && isRefusal && (refusal.Code == command.ServiceNotFound || refusal.Code == command.ClusterNotFound) {
		x.Text(404, httpd.ErrorText(refusal.Msg))
		return
	}
	a.failInstance(x, err)
}
