package ops

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// resourceBackup is the resource of backups, restores and exports.
const resourceBackup httpd.Resource = "rollcall/backup"

// on returns r with a target: the part of the registry for which the caller needs a permission.
func on(target httpd.TargetFunc, r httpd.Route) httpd.Route {
	r.Target = target
	return r
}

// serviceTarget returns the service in the parameters of a request.
func serviceTarget(x *httpd.Exchange) httpd.Target {
	key := service(x.Params())
	return httpd.Target{Namespace: key.Namespace, Group: key.Group, Service: key.Name}
}

// groupTarget returns the group whose services a request lists, or the namespace, or the whole
// registry.
func groupTarget(x *httpd.Exchange) httpd.Target {
	p := x.Params()
	return httpd.Target{Namespace: listedNamespace(p), Group: p.Optional("group", "")}
}

// historyTarget returns the service, group or namespace whose history a request reads, by the
// rules of [API.commonFilter]. The history of all namespaces is for administrators, because it
// contains refused logins and changes of users.
func historyTarget(x *httpd.Exchange) httpd.Target {
	p := x.Params()
	key := service(p)
	if key.Name == "" {
		key.Namespace = p.Optional("namespace", "")
	}
	if key.Namespace == "" {
		return httpd.Target{Admin: true}
	}
	return httpd.Target{Namespace: key.Namespace, Group: key.Group, Service: key.Name}
}

// within returns the only namespace that an answer may tell of; empty for all.
func within(p *httpd.Params) string { return p.Optional("within", "") }

// withinTarget returns the namespace to which a request limits the answer, or the whole registry.
// Clients can have instances and subscriptions in all namespaces.
func withinTarget(x *httpd.Exchange) httpd.Target {
	return httpd.Target{Namespace: within(x.Params())}
}

// everything returns the whole registry.
func everything(*httpd.Exchange) httpd.Target { return httpd.Target{} }

// cause returns the cause of a change that a request to this API makes.
func cause(x *httpd.Exchange, op string) command.Cause {
	return command.Cause{Kind: command.CauseRequest, API: "operator", Op: op, From: x.Client(), Actor: x.User()}
}
