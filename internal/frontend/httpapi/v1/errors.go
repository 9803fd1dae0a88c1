package v1

import (
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// fail answers err in the form of 1.4.8: "caused: <sentence>;". Unexpected errors are
// logged, and the client gets a generic 500.
func (a *API) fail(x *httpd.Exchange, err error) {
	if x.RefuseParam(err) {
		return
	}
	if refusal, ok := errors.AsType[*command.Error](err); ok {
		x.Caused(status(refusal.Code), httpd.ErrorText(refusal.Msg))
		return
	}
	x.LogInternalError(a.log, err)
	x.Caused(500, httpd.InternalErrorText)
}

// failAs works like fail, but answers errors of the core that have one of codes with
// status. The status of the same error differs between the calls of 1.4.8.
func (a *API) failAs(x *httpd.Exchange, status int, err error, codes ...command.Code) {
	if refusal, ok := errors.AsType[*command.Error](err); ok && slices.Contains(codes, refusal.Code) {
		x.Caused(status, httpd.ErrorText(refusal.Msg))
		return
	}
	a.fail(x, err)
}

// failGet works like fail for calls that read instances. They answer 404 if the service, the
// cluster or the instance does not exist.
func (a *API) failGet(x *httpd.Exchange, err error) {
	if a.isModern() {
		a.failCatalog(x, err)
		return
	}
	a.failAs(x, 404, err, command.ServiceNotFound, command.ClusterNotFound, command.InstanceNotFound)
}

// status returns the HTTP status for an error of the core. 1.4.8 answers 400 to an
// IllegalArgumentException and 500 to a NacosException, which also reports objects that
// do not exist.
func status(code command.Code) int {
	switch code {
	case command.InvalidArgument, command.InvalidServiceName, command.InvalidClusterName,
		command.MetadataTooLarge, command.InvalidSelector, command.ServiceExists,
		command.ServiceNotEmpty, command.KindMismatch, command.HealthChecked,
		command.RegistrationDisabled, command.NamespaceExists, command.NamespaceNotFound, command.NamespaceNotEmpty,
		command.InvalidSwitch, command.UnknownSwitch, command.LimitExceeded:
		return 400
	case command.InvalidWeight, command.InvalidMetadata, command.ServiceNotFound,
		command.Unavailable, command.ServiceDisabled, command.ClusterNotFound, command.InstanceNotFound,
		command.ClientClosed, command.MalformedSwitch:
		return 500
	default:
		return 500
	}
}
