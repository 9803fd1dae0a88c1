package ops

import (
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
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
	return a.reply(func(x *httpd.Exchange) (any, error) {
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
	change, err := readServiceChange(x.Params())
	if err != nil {
		return err
	}
	info := registry.ServiceInfo{Selector: registry.Selector{Type: registry.SelectorNone}}
	change(&info)
	return a.cfg.Naming.CreateService(x.Context(), cause, key, info, nil)
}

// updateService answers PATCH /rollcall/v1/service. Parameters: protectThreshold,
// selector, disabled, and metadata as for instances. Without a parameter, its setting stays as
// it is.
func (a *API) updateService(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	change, err := readServiceChange(x.Params())
	if err != nil {
		return err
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

func readServiceChange(p *httpd.Params) (func(*registry.ServiceInfo), error) {
	var changes []func(*registry.ServiceInfo)
	if text := p.Optional("protectThreshold", ""); text != "" {
		share, err := strconv.ParseFloat(text, 32)
		if err != nil || !(share >= 0 && share <= 1) {
			return nil, invalid("protectThreshold: %q is no share from 0 to 1", text)
		}
		changes = append(changes, func(i *registry.ServiceInfo) { i.ProtectThreshold = float32(share) })
	}
	if expression, sent := p.Copy("selector"); sent {
		kind := registry.SelectorLabel
		if expression == "" {
			kind = registry.SelectorNone
		}
		selector, err := registry.NewSelector(kind, expression)
		if err != nil {
			return nil, err
		}
		changes = append(changes, func(i *registry.ServiceInfo) { i.Selector = selector })
	}
	if p.Optional("disabled", "") != "" {
		disabled, err := opswire.Boolean(p, "disabled")
		if err != nil {
			return nil, err
		}
		changes = append(changes, func(i *registry.ServiceInfo) { i.Disabled = disabled })
	}
	merge, err := readMerge(p)
	if err != nil {
		return nil, err
	}
	return func(i *registry.ServiceInfo) {
		for _, change := range changes {
			change(i)
		}
		i.Metadata = merge(i.Metadata)
	}, nil
}

// readMerge returns a function that applies the parameter metadata to existing metadata; see
// [entries].
func readMerge(p *httpd.Params) (func(registry.Metadata) registry.Metadata, error) {
	set, removed, err := entries(p, "metadata")
	if err != nil {
		return nil, err
	}
	return func(m registry.Metadata) registry.Metadata {
		return m.With(registry.NewMetadata(set)).Without(removed...)
	}, nil
}

// updateCluster answers PATCH /rollcall/v1/cluster. Parameters: cluster, probe (tcp, http
// or none), port (0 for the port of each instance), path, headers, status and metadata.
// Without a parameter, its setting stays as it is.
func (a *API) updateCluster(x *httpd.Exchange, cause command.Cause, key registry.ServiceKey) error {
	p := x.Params()
	name, _ := p.Copy("cluster")
	if name == "" {
		return invalid("cluster: the name of the cluster is missing")
	}
	merge, err := readMerge(p)
	if err != nil {
		return err
	}
	probe, err := readProbe(p)
	if err != nil {
		return err
	}
	return a.cfg.Naming.SetCluster(x.Context(), cause, key, name, func(c *registry.Cluster) {
		probe(c)
		c.Metadata = merge(c.Metadata)
	})
}

func readProbe(p *httpd.Params) (func(*registry.Cluster), error) {
	kind := registry.CheckType(strings.ToUpper(p.Optional("probe", "")))
	switch kind {
	case "", registry.CheckTCP, registry.CheckHTTP, registry.CheckNone:
	default:
		return nil, invalid("probe: %q is none of tcp, http and none", strings.ToLower(string(kind)))
	}
	port, err := port(p)
	if err != nil {
		return nil, err
	}
	status, err := opswire.Number(p, "status", 599)
	if err != nil {
		return nil, err
	}
	path, pathSent := p.Copy("path")
	headers, headersSent := p.Copy("headers")
	_, portSent := p.Get("port")
	_, statusSent := p.Get("status")
	return func(c *registry.Cluster) {
		if kind != "" && kind != c.Checker.Type {
			c.Checker = registry.HealthCheck{Type: kind}
		}
		if pathSent {
			c.Checker.Path = path
		}
		if headersSent {
			c.Checker.Headers = headers
		}
		if statusSent {
			c.Checker.ExpectedCode = int(status)
		}
		if portSent {
			c.UseInstancePort = port == 0
			if port != 0 {
				c.CheckPort = port
			}
		}
	}, nil
}
