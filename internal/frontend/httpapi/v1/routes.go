package v1

import (
	"github.com/rollcall-registry/rollcall/internal/auth"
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
func ServiceTarget(x *httpd.Exchange) auth.Resource {
	p := x.Params()
	group, name, _ := groupedName(p)
	return auth.Resource{Namespace: namespace(p), Group: group, Name: name}
}

// statusesTarget returns the service in key, which GET /instance/statuses reads.
func statusesTarget(x *httpd.Exchange) auth.Resource {
	key, err := statusesKey(x.Params())
	if err != nil { // the handler refuses the request
		return auth.Resource{}
	}
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// The functions below are for calls that return several services. These ignore
// serviceName, so a permission for one service must not be enough.

// namespaceTarget returns the whole namespace in namespaceId.
func namespaceTarget(x *httpd.Exchange) auth.Resource {
	return auth.Resource{Namespace: namespace(x.Params())}
}

// groupTarget returns the group that GET /service/list lists.
func groupTarget(x *httpd.Exchange) auth.Resource {
	p := x.Params()
	group := p.Optional("groupName", registry.DefaultGroup)
	if group == allGroups {
		group = ""
	}
	return auth.Resource{Namespace: namespace(p), Group: group}
}

// namesTarget returns the namespace that GET /service/names lists, or all.
func namesTarget(x *httpd.Exchange) auth.Resource {
	return auth.Resource{Namespace: x.Params().BoundOptional("namespaceId", "")}
}

// withTarget returns route with another Target than ServiceTarget.
func withTarget(target httpd.TargetFunc, route httpd.Route) httpd.Route {
	route.Target = target
	return route
}
