package v1

import (
	"math"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// target returns the service and the address of an instance call, which are required.
// It does not read the cluster, because its parameter differs between calls.
func target(p *httpd.Params) (registry.ServiceKey, registry.InstanceKey, error) {
	key, err := serviceKey(p)
	if err != nil {
		return key, registry.InstanceKey{}, err
	}
	ip, err := p.Required("ip")
	if err != nil {
		return key, registry.InstanceKey{}, err
	}
	port, err := p.RequiredInt("port")
	return key, registry.InstanceKey{IP: ip, Port: int32(port)}, err
}

// registration reads the instance of a POST or PUT. Missing fields have the defaults of
// 1.x.
func (a *API) registration(p *httpd.Params) (naming.Registration, error) {
	key, address, err := target(p)
	if err != nil {
		return naming.Registration{}, err
	}
	i := registry.Instance{
		IP: address.IP, Port: address.Port, Cluster: cluster(p),
		Healthy: p.BoolLenient("healthy", true), Enabled: enabled(p), Ephemeral: a.ephemeral(p),
	}
	if i.Weight, err = weight(p); err != nil {
		return naming.Registration{}, err
	}
	if i.App, err = app(p); err != nil {
		return naming.Registration{}, err
	}
	if i.Metadata, err = registry.ParseMetadata(p.Optional("metadata", "")); err != nil {
		return naming.Registration{}, err
	}
	return naming.Registration{Service: key, Instance: i}, nil
}

// enabled reads both spellings of the parameter: Java clients of 1.4 register with
// enable and update with enabled. enabled takes precedence.
func enabled(p *httpd.Params) bool {
	return p.BoolLenient("enabled", p.BoolLenient("enable", true))
}

// ephemeral returns whether the request is about an ephemeral instance. The default is
// a setting of the server.
func (a *API) ephemeral(p *httpd.Params) bool {
	return p.BoolLenient("ephemeral", a.core.Switches().DefaultInstanceEphemeral)
}

// weight returns the weight, 1 by default. The core checks its range. NaN is refused
// here: 1.4.8 stores it and then sends invalid JSON.
func weight(p *httpd.Params) (float64, error) {
	w, err := p.Float("weight", 1)
	if err != nil {
		return 0, err
	}
	if math.IsNaN(w) {
		return 0, command.Refuse(command.InvalidArgument, "weight", "NaN", "Param 'weight' is illegal, it must be a number.")
	}
	return w, nil
}

// defaultApp is the application of an instance whose client does not name one. Source:
// Nacos InstanceController.
const defaultApp = "DEFAULT"

func app(p *httpd.Params) (string, error) {
	name := p.Optional("app", defaultApp)
	return name, values.CheckApp(name)
}

// statusesKey reads the parameter key: namespace##group@@service, or group@@service in
// the default namespace.
func statusesKey(p *httpd.Params) (registry.ServiceKey, error) {
	text, err := p.Bound("key")
	if err != nil {
		return registry.ServiceKey{}, err
	}
	const separator = "##"
	ns, rest, found := strings.Cut(text, separator)
	if !found {
		ns = registry.DefaultNamespace
		rest = text
	}
	rest, _, _ = strings.Cut(rest, separator) // recorded: statuses-bad
	group, name, grouped := registry.ParseGrouped(rest)
	if !grouped {
		name = ""
	}
	return checkedKey(registry.NamespaceID(ns), group, name)
}
