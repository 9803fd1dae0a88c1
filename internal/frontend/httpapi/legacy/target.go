package legacy

import (
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// domTarget returns the TargetFunc of calls that name their service in param.
func domTarget(param string) httpd.TargetFunc {
	return func(x *httpd.Exchange) auth.Resource {
		key, _ := domOf(x.Params(), param)
		return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
	}
}

// beatTarget returns the service of a clientBeat, as the handler for the client's
// version reads it.
func (a *API) beatTarget(x *httpd.Exchange) auth.Resource {
	if isLater(x.Agent()) {
		return a.shared.Target(x)
	}
	return domTarget(beatParam(x.Params()))(x)
}

// lookupTarget returns the service of srvIPXT, as the handler for the client's version
// reads it.
func (a *API) lookupTarget(x *httpd.Exchange) auth.Resource {
	if isLater(x.Agent()) {
		return a.shared.Target(x)
	}
	return domTarget("dom")(x)
}

// ip4Dom2Target returns the service of ip4Dom2, whose name may carry a namespace.
func ip4Dom2Target(x *httpd.Exchange) auth.Resource {
	key := qualifiedDom(x.Params().Optional("dom", ""))
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// namespaceTarget returns the whole namespace in namespaceId.
func namespaceTarget(x *httpd.Exchange) auth.Resource {
	return auth.Resource{Namespace: registry.NamespaceID(x.Params().Optional("namespaceId", ""))}
}

// registryTarget returns the whole registry.
func registryTarget(*httpd.Exchange) auth.Resource { return auth.Resource{} }
