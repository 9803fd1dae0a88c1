package v1

import (
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// This file has the calls for instances that Nacos 2.5.1 answers differently from 1.4.8. They read the parameters of
// v1, and call the same functions of the core as v2.

// isModern reports whether the rules of generation 2 apply.
func (a *API) isModern() bool { return a.generation() == registry.Generation2 }

// byGeneration returns a handler that calls the handler of the generation in force.
func (a *API) byGeneration(first, second httpd.Handler) httpd.Handler {
	return func(x *httpd.Exchange) {
		if a.isModern() {
			second(x)
		} else {
			first(x)
		}
	}
}

// version returns the release of Nacos that the state of the server reports.
func (a *API) version() string {
	if a.isModern() {
		return "2.5.1"
	}
	return Version
}

// markState lets the Go SDK tell the state of this server from that of Nacos, whose updates reset what they do not send.
func (a *API) markState(x *httpd.Exchange) {
	x.SetHeader("X-Rollcall-Generation", strconv.Itoa(int(a.generation())))
}

// withRules returns r with the rules of the generation in force.
func (a *API) withRules(r naming.Registration) naming.Registration {
	if !a.isModern() {
		return r
	}
	return r.ModernV1()
}

// deregisterAddress answers DELETE /instance, whatever the cluster of the instance.
func (a *API) deregisterAddress(x *httpd.Exchange) {
	p := x.Params()
	key, instance, err := target(p)
	if err == nil {
		instance.Cluster = cluster(p)
		err = a.core.DeregisterInAnyCluster(x.Context(), cause(x, "deregister"), key, instance, a.ephemeral(p))
	}
	a.done(x, err)
}

// overlay answers PUT /instance. The service must exist, but the instance need not.
// Unlike Nacos 2.5.1, it also accepts the registrations of the earliest SDKs.
func (a *API) overlay(x *httpd.Exchange) {
	if x.Agent().RegistersWithPUT() {
		a.register(x)
		return
	}
	p := x.Params()
	r, err := a.registration(p)
	if err == nil {
		err = a.core.Overlay(x.Context(), cause(x, "update"), r.ModernV1(), asOverlay(sentFields(p, &r.Instance)))
	}
	if command.HasCode(err, command.ServiceNotFound) {
		err = modern.NoServiceForUpdate(&r)
	}
	a.done(x, err)
}

// overlayFields answers PATCH /instance. It ignores the parameter healthy.
func (a *API) overlayFields(x *httpd.Exchange) {
	patch, err := a.patchOf(x.Params())
	if err == nil {
		patch.Change = asOverlay(patch.Change)
		patch.Healthy = nil
		err = a.core.Patch(x.Context(), cause(x, "patch"), patch)
	}
	a.done(x, err)
}

// asOverlay returns a change that keeps the registered metadata. It also keeps the application, which is the sender's
// own in the requests of SDKs.
func asOverlay(c naming.Change) naming.Change {
	c.App = nil
	if c.MetadataOp == naming.ReplaceMetadata {
		c.MetadataOp = naming.OverlayMetadata
	}
	return c
}

// restoreMetadata answers DELETE /instance/metadata/batch. It removes only entries that operators have set.
func (a *API) restoreMetadata(x *httpd.Exchange) { a.batch(x, naming.RestoreMetadata) }

// find returns an instance and its service, or the refusal of the generation in force.
func (a *API) find(key registry.ServiceKey, instance registry.InstanceKey) (*registry.View, *registry.Instance, error) {
	if a.isModern() {
		return modern.FindInstance(a.core, key, instance)
	}
	return a.core.Find(key, instance)
}

// done answers a change of an instance with "ok" or with its error.
func (a *API) done(x *httpd.Exchange, err error) {
	if err != nil {
		a.failInstance(x, err)
		return
	}
	x.OK()
}

// failInstance answers an error of a call for instances, and the general errors of calls for services. Nacos 2.5.1 sends a refusal as a bare sentence.
func (a *API) failInstance(x *httpd.Exchange, err error) {
	fault, isFault := errors.AsType[*modern.Fault](err)
	param, isParam := errors.AsType[*httpd.ParamError](err)
	refusal, isRefusal := errors.AsType[*command.Error](err)
	switch {
	case isFault:
		x.Text(fault.Status, httpd.ErrorText(fault.Data))
	case a.isModern() && isParam:
		x.Text(400, param.Error())
	case a.isModern() && isRefusal && modernStatus(refusal.Code) != 500:
		x.Text(modernStatus(refusal.Code), httpd.ErrorText(refusal.Msg))
	default:
		a.fail(x, err)
	}
}

// modernStatus is [status] for Nacos 2.5.1.
func modernStatus(code command.Code) int {
	switch code {
	case command.InvalidWeight, command.RefusedName:
		return 400
	case command.InstanceNotFound:
		return 404
	default:
		return status(code)
	}
}
