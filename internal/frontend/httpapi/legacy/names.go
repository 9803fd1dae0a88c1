package legacy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// domOf returns the service in the parameter param, which is required.
func domOf(p *httpd.Params, param string) (registry.ServiceKey, error) {
	name, err := p.Required(param)
	if err != nil {
		return registry.ServiceKey{}, err
	}
	return domNamed(registry.NamespaceID(p.Optional("namespaceId", "")), name), nil
}

// domNamed returns the service with that name. 0.9 has no groups: a plain name is in
// the default group, and services of other groups have the name group@@service.
func domNamed(namespace, name string) registry.ServiceKey {
	if group, rest, ok := registry.ParseGrouped(name); ok && group != "" && rest != "" {
		return registry.ServiceKey{Namespace: namespace, Group: group, Name: rest}
	}
	return registry.ServiceKey{Namespace: namespace, Group: registry.DefaultGroup, Name: name}
}

// shown returns the name of a service in this API.
func shown(key registry.ServiceKey) string {
	if key.Group == registry.DefaultGroup {
		return key.Name
	}
	return key.Grouped()
}

// checkName returns an error if 0.9 would refuse to create the service. Its names have
// no @, and so no group.
func checkName(key registry.ServiceKey) error {
	err := registry.CheckServiceV1(key)
	if name := shown(key); name == "" || strings.Contains(name, "@") || command.HasCode(err, command.InvalidServiceName) {
		return command.Refuse(command.InvalidServiceName, "serviceName", name,
			"dom name can only have these characters: 0-9a-zA-Z.:_-; current: %s", name)
	}
	return err
}

// existing returns the view of a service, or the error that absent returns for its
// name.
func (a *API) existing(key registry.ServiceKey, absent func(name string) error) (*registry.View, error) {
	if view := a.core.Service(key); view != nil {
		return view, nil
	}
	return nil, absent(shown(key))
}

// existingDom returns the view of the service in the parameter dom. A service that does
// not exist is an invalid argument, as in most calls of 0.9.
func (a *API) existingDom(p *httpd.Params, absent string) (*registry.View, error) {
	key, err := domOf(p, "dom")
	if err != nil {
		return nil, err
	}
	return a.existing(key, func(string) error { return illegal("%s", absent) })
}

// instancesAt returns the instances with an address and port in all clusters, which 0.9 treats
// as one instance. They share memory with the view.
func instancesAt(view *registry.View, ip string, port int32) []*registry.Instance {
	if view == nil {
		return nil
	}
	ip = registry.CanonicalIP(ip)
	port = max(port, 0)
	compare := func(i *registry.Instance, _ struct{}) int {
		return cmp.Or(strings.Compare(registry.CanonicalIP(i.IP), ip), cmp.Compare(max(i.Port, 0), port))
	}
	start, found := slices.BinarySearchFunc(view.Instances, struct{}{}, compare)
	if !found {
		return nil
	}
	end := start
	for end < len(view.Instances) && compare(view.Instances[end], struct{}{}) == 0 {
		end++
	}
	return view.Instances[start:end]
}
