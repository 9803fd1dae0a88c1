package v1

import (
	"errors"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// fail answers err in the form of 1.4.8: "caused: <sentence>;". Unexpected errors are
// logged, and the client gets a generic 500.
func (a *API) fail(x *httpd.Exchange, err error) {
	if x.RefuseParam(err) {
		return
	}
	if refusal, ok := errors.AsType[*registry.Error](err); ok {
		x.Caused(status(refusal.Code), httpd.ErrorText(refusal.Msg))
		return
	}
	a.log.Error("request failed", "method", x.Method(), "path", x.Path(), "err", err)
	x.Caused(500, "internal error, see the server's log")
}

// failAs works like fail, but answers errors of the core that have one of codes with
// status. The status of the same error differs between the calls of 1.4.8.
func (a *API) failAs(x *httpd.Exchange, status int, err error, codes ...registry.Code) {
	if refusal, ok := errors.AsType[*registry.Error](err); ok && slices.Contains(codes, refusal.Code) {
		x.Caused(status, httpd.ErrorText(refusal.Msg))
		return
	}
	a.fail(x, err)
}

// isRefusal reports whether err is a [registry.Error] with that code.
func isRefusal(err error, code registry.Code) bool {
	refusal, ok := errors.AsType[*registry.Error](err)
	return ok && refusal.Code == code
}

// status returns the HTTP status for an error of the core. 1.4.8 answers 400 to an
// IllegalArgumentException and 500 to a NacosException, which also reports objects that
// do not exist.
func status(code registry.Code) int {
	switch code {
	case registry.InvalidArgument, registry.InvalidServiceName, registry.InvalidClusterName,
		registry.MetadataTooLarge, registry.InvalidSelector, registry.ServiceExists,
		registry.ServiceNotEmpty, registry.KindMismatch, registry.HealthChecked,
		registry.RegistrationDisabled, registry.NamespaceExists, registry.NamespaceNotFound, registry.NamespaceNotEmpty,
		registry.InvalidSwitch, registry.UnknownSwitch, registry.LimitExceeded:
		return 400
	case registry.InvalidWeight, registry.InvalidMetadata, registry.ServiceNotFound,
		registry.Unavailable, registry.ServiceDisabled, registry.ClusterNotFound, registry.InstanceNotFound,
		registry.ClientClosed, registry.MalformedSwitch:
		return 500
	default:
		return 500
	}
}
