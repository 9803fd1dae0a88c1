package ops

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// settings answers GET /rollcall/v1/service. Parameters: service, group, namespace.
func (a *API) settings(x *httpd.Exchange) (any, error) {
	key, err := requiredService(x.Params())
	if err != nil {
		return nil, err
	}
	return a.settingsOf(x, key)
}

func (a *API) settingsOf(x *httpd.Exchange, key registry.ServiceKey) (any, error) {
	out, ok := a.cfg.Inspector.Settings(key)
	if !ok {
		return nil, a.noService(x, key)
	}
	return out, nil
}

// changeService returns a handler that changes a service, and answers with its new settings.
func (a *API) changeService(action string, change func(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error) httpd.Handler {
	return a.serve(func(x *httpd.Exchange) (any, error) {
		key, err := requiredService(x.Params())
		if err != nil {
			return nil, err
		}
		key = key.Clone()
		if err := change(x, cause(x, action), key); err != nil {
			return nil, duringChange(action, err)
		}
		if x.Method() == "DELETE" {
			return opsv1.Service{Namespace: key.Namespace, Group: key.Group, Service: key.Name}, nil
		}
		return a.settingsOf(x, key)
	})
}

// createService answers POST /rollcall/v1/service with the parameters of updateService.
func (a *API) createService(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	change, err := readServiceChange(x.Params(), "")
	if err != nil {
		return err
	}
	info := registry.ServiceInfo{Selector: registry.Selector{Type: registry.SelectorNone}}
	change.Apply(&info)
	return a.cfg.Naming.CreateService(x.Context(), cause, key, info, checkNewService)
}

// checkNewService accepts the names of all generations of Nacos, each of which refuses some of the others'.
func checkNewService(key registry.ServiceKey) error {
	errV1, errV2 := registry.CheckServiceV1(key), registry.CheckServiceV2(key)
	switch {
	case errV1 == nil || errV2 == nil:
		return nil
	case !command.HasCode(errV1, command.InvalidServiceName): // it is too long
		return errV1
	case registry.CheckServiceNameV2(key.Name) != nil:
		return opswire.NewRefusal(400, phrase.New("new-service-invalid",
			"the service name %{name}q must not have blanks, invisible characters or @@, begin with @, or exceed 512 characters",
			"服务名“{name}”不能包含空格、不可见字符或 @@，不能以 @ 开头，也不能超过 512 个字符。", key.Name))
	case registry.CheckGroupV2(key.Group) != nil:
		return opswire.NewRefusal(400, phrase.New("new-group-invalid", "the group %{name}q may have up to 128 letters of any script, digits and -_:.",
			"分组“{name}”只能包含文字、数字和 -_:.，且不能超过 128 个字符。", key.Group))
	}
	return errV2
}

// updateService answers PATCH /rollcall/v1/service. Parameters: protectThreshold,
// selector, disabled, and metadata as for instances. Without a parameter, its setting stays as
// it is.
func (a *API) updateService(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	view := a.cfg.Naming.Service(key)
	var metadata registry.Metadata
	if view != nil {
		metadata = view.Info.Metadata
	}
	change, err := readServiceChange(x.Params(), metadata)
	if err != nil {
		return err
	}
	if view == nil {
		return a.noService(x, key)
	}
	return a.cfg.Naming.UpdateService(x.Context(), cause, key, change)
}

// deleteService answers DELETE /rollcall/v1/service. A service that is down is still listed after the
// registry has removed it. It is created again first, so that all members see the deletion and end
// its problem.
func (a *API) deleteService(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	if a.cfg.Naming.Service(key) == nil && a.cfg.Inspector.ProblemOf(key) != nil {
		info := registry.ServiceInfo{Selector: registry.Selector{Type: registry.SelectorNone}}
		wasAccepted := func(registry.ServiceKey) error { return nil }
		if err := a.cfg.Naming.CreateService(x.Context(), cause, key, info, wasAccepted); err != nil {
			return err
		}
	}
	return a.cfg.Naming.DeleteService(x.Context(), cause, key)
}

// readServiceChange reads the settings of a service that has metadata.
func readServiceChange(p *httpd.Params, metadata registry.Metadata) (change registry.ServiceChange, err error) {
	if text := p.Optional("protectThreshold", ""); text != "" {
		share, err := strconv.ParseFloat(text, 32)
		if err != nil || !(share >= 0 && share <= 1) {
			return change, invalid("protectThreshold: %q is not a number from 0 to 1", text)
		}
		change.ProtectThreshold = new(float32(share))
	}
	if expression, sent := p.Get("selector"); sent {
		kind := registry.SelectorLabel
		if expression == "" {
			kind = registry.SelectorNone
		}
		selector, err := registry.NewSelector(kind, expression)
		if err != nil {
			return change, err
		}
		change.Selector = &selector
	}
	if p.Optional("disabled", "") != "" {
		disabled, err := opswire.Boolean(p, "disabled")
		if err != nil {
			return change, err
		}
		change.Disabled = &disabled
	}
	change.Metadata, err = mergeMetadata(p, metadata)
	return change, err
}

// mergeMetadata applies the parameter metadata to existing metadata; see [entries]. It returns nil
// if the parameter has no entries.
func mergeMetadata(p *httpd.Params, existing registry.Metadata) (merged *registry.Metadata, err error) {
	set, removed, err := entries(p, "metadata")
	if len(set)+len(removed) > 0 {
		merged = new(existing.With(registry.NewMetadata(set)).Without(removed...))
	}
	return merged, err
}

// updateCluster answers PATCH /rollcall/v1/cluster. Parameters: cluster, probe (tcp, http
// or none), port (0 for the port of each instance), path, headers, status and metadata.
// Without a parameter, its setting stays as it is.
func (a *API) updateCluster(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	p := x.Params()
	name, _ := p.Get("cluster")
	if name == "" {
		return invalid("cluster: the name of the cluster is missing")
	}
	view := a.cfg.Naming.Service(key)
	cluster := registry.NewCluster(name)
	if view != nil {
		cluster = cmp.Or(view.Cluster(name), cluster)
	}
	metadata, err := mergeMetadata(p, cluster.Metadata)
	if err != nil {
		return err
	}
	change, err := readProbe(p, cluster.Checker)
	if err != nil {
		return err
	}
	if view == nil {
		return a.noService(x, key)
	}
	change.Metadata = metadata
	return a.cfg.Naming.SetCluster(x.Context(), cause, key, name, change)
}

// readProbe reads the changes to the probe of a cluster that has checker.
func readProbe(p *httpd.Params, checker registry.HealthCheck) (change registry.ClusterChange, err error) {
	kind := registry.CheckType(strings.ToUpper(p.Optional("probe", "")))
	switch kind {
	case "", registry.CheckTCP, registry.CheckHTTP, registry.CheckNone:
	default:
		return change, invalid("probe: %q must be tcp, http or none", strings.ToLower(string(kind)))
	}
	port, err := port(p)
	if err != nil {
		return change, err
	}
	status, err := opswire.Number(p, "status", 599)
	if err != nil {
		return change, err
	}
	path, pathSent := p.Get("path")
	headers, headersSent := p.Get("headers")
	_, portSent := p.Get("port")
	_, statusSent := p.Get("status")
	if kind != "" && kind != checker.Type {
		checker = registry.HealthCheck{Type: kind}
	}
	if pathSent {
		checker.Path = path
	}
	if headersSent {
		checker.Headers = headers
	}
	if statusSent {
		checker.ExpectedCode = int(status)
	}
	if kind != "" || pathSent || headersSent || statusSent {
		change.Checker = &checker
	}
	if portSent {
		change.UseInstancePort = new(port == 0)
	}
	if port != 0 {
		change.CheckPort = &port
	}
	return change, nil
}
