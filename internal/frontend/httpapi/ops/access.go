package ops

import (
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourceExport is the durable data without the accounts.
const resourceExport httpd.Resource = "rollcall/export"

// on returns r with a target: the part of the registry for which the caller needs a permission.
func on(target httpd.TargetFunc, r httpd.Route) httpd.Route {
	r.Target = target
	return r
}

// listOf returns a GET route whose answer has the part of target that the caller may read.
func listOf(target httpd.TargetFunc, path string, h httpd.Handler) httpd.Route {
	r := on(target, httpd.Get(base+path, httpd.Naming, h))
	r.Partial = true
	return r
}

// serviceTarget returns the service in the parameters of a request.
func serviceTarget(x *httpd.Exchange) auth.Resource {
	key := service(x.Params())
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// groupTarget returns the group whose services a request lists, or the namespace, or the whole
// registry.
func groupTarget(x *httpd.Exchange) auth.Resource {
	p := x.Params()
	return auth.Resource{Namespace: listedNamespace(p), Group: p.Optional("group", "")}
}

// historyTarget returns the service, group or namespace whose history a request reads, by the
// rules of [API.commonFilter].
func historyTarget(x *httpd.Exchange) auth.Resource {
	p := x.Params()
	key := selection(p)
	if dataID := p.Optional("dataId", ""); dataID != "" && key.Name == "" {
		return auth.Resource{Kind: auth.KindConfig, Namespace: key.Namespace, Group: key.Group, Name: dataID}
	}
	return auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}
}

// within returns the only namespace that an answer may tell of; empty for all.
func within(p *httpd.Params) string { return p.Optional("within", "") }

// withinTarget returns the namespace to which a request limits the answer, or the whole registry.
// Clients can have instances and subscriptions in all namespaces.
func withinTarget(x *httpd.Exchange) auth.Resource {
	return auth.Resource{Namespace: within(x.Params())}
}

// everything returns the whole registry.
func everything(*httpd.Exchange) auth.Resource { return auth.Resource{} }

// cause returns the cause of a change that a request to this API makes.
func cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "operator", Op: op, From: x.Client(), Actor: x.User()}
}
