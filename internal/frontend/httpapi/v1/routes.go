package v1

import (
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Administrative resources, spelt as in the permissions of 1.4.8. Calls that need no
// permission there need none here.
const (
	resourceSwitches    httpd.Resource = "naming/switches"
	resourceLog         httpd.Resource = "naming/log"
	resourceNamespaces  httpd.Resource = "console/namespaces"
	resourceUsers       httpd.Resource = "console/users"
	resourceRoles       httpd.Resource = "console/roles"
	resourcePermissions httpd.Resource = "console/permissions"
)

// ServiceTarget returns the service that a request names in the parameters
// namespaceId, groupName and serviceName (or dom).
func ServiceTarget(x *httpd.Exchange) httpd.Target {
	p := x.Params()
	group, name, _ := groupedName(p)
	return httpd.Target{Namespace: namespace(p), Group: group, Service: name}
}

// statusesTarget returns the service in key, which GET /instance/statuses reads.
func statusesTarget(x *httpd.Exchange) httpd.Target {
	key, err := statusesKey(x.Params())
	if err != nil { // the handler refuses the request
		return httpd.Target{}
	}
	return httpd.Target{Namespace: key.Namespace, Group: key.Group, Service: key.Name}
}

// The functions below are for calls that return several services. These ignore
// serviceName, so a permission for one service must not be enough.

// namespaceTarget returns the whole namespace in namespaceId.
func namespaceTarget(x *httpd.Exchange) httpd.Target {
	return httpd.Target{Namespace: namespace(x.Params())}
}

// groupTarget returns the group that GET /service/list lists.
func groupTarget(x *httpd.Exchange) httpd.Target {
	p := x.Params()
	group := p.Optional("groupName", registry.DefaultGroup)
	if group == allGroups {
		group = ""
	}
	return httpd.Target{Namespace: namespace(p), Group: group}
}

// namesTarget returns the namespace that GET /service/names lists, or all.
func namesTarget(x *httpd.Exchange) httpd.Target {
	return httpd.Target{Namespace: x.Params().BoundOptional("namespaceId", "")}
}

// withTarget returns route with another Target than ServiceTarget.
func withTarget(target httpd.TargetFunc, route httpd.Route) httpd.Route {
	route.Target = target
	return route
}
