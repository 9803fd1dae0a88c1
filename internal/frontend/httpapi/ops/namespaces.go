package ops

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/textvalue"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	resourceNamespaces httpd.Resource = "rollcall/namespaces"
	resourceSwitches   httpd.Resource = "rollcall/switches"
)

// namespaces answers GET /rollcall/v1/namespaces. With the parameter current, a member catches up first.
func (a *API) namespaces(x *httpd.Exchange) (any, error) {
	current, err := opswire.Boolean(x.Params(), "current")
	if err != nil {
		return nil, err
	}
	if current {
		if err := a.cfg.Naming.Sync(x.Context()); err != nil {
			return nil, err
		}
	}
	return a.cfg.Inspector.Namespaces(), nil
}

// createNamespace answers POST /rollcall/v1/namespaces. Parameters: id (chosen by the
// server if absent), name (the ID if absent), description.
func (a *API) createNamespace(x *httpd.Exchange) (any, error) {
	id, _ := x.Params().Get("id")
	n := readNamespace(x.Params(), cmp.Or(id, values.NewNamespaceID()))
	if err := a.cfg.Naming.CreateNamespace(x.Context(), cause(x, "create namespace"), n); err != nil {
		return nil, refuseNamespace("create the namespace", err)
	}
	return a.namespaces(x)
}

// updateNamespace answers PUT /rollcall/v1/namespaces/{id}. Parameters: name, description.
func (a *API) updateNamespace(x *httpd.Exchange) (any, error) {
	n := readNamespace(x.Params(), x.PathValue("id"))
	if err := a.cfg.Naming.UpdateNamespace(x.Context(), cause(x, "update namespace"), n); err != nil {
		return nil, refuseNamespace("change the namespace", err)
	}
	return a.namespaces(x)
}

// deleteNamespace answers DELETE /rollcall/v1/namespaces/{id}.
func (a *API) deleteNamespace(x *httpd.Exchange) (any, error) {
	id := x.PathValue("id")
	if a.cfg.Configs != nil {
		if err := a.cfg.Configs.CheckNamespaceDeletion(x.Context(), id); err != nil {
			return nil, duringChange("delete the namespace", err)
		}
	}
	if err := a.cfg.Naming.DeleteNamespace(x.Context(), cause(x, "delete namespace"), id); err != nil {
		return nil, duringChange("delete the namespace", err)
	}
	return a.namespaces(x)
}

// readNamespace reads the parameters name and description.
func readNamespace(p *httpd.Params, id string) registry.Namespace {
	name, _ := p.Get("name")
	n := registry.Namespace{ID: id, Name: cmp.Or(name, id)}
	if description, sent := p.Get("description"); sent {
		n.Description = &description
	}
	return n
}

// refuseNamespace is like [duringChange], but names the parameter with an invalid name or description.
func refuseNamespace(action string, err error) error {
	faults, ok := errors.AsType[*naming.InvalidNamespace](err)
	switch {
	case !ok || faults.ID != nil:
		return duringChange(action, err)
	case faults.Name != nil:
		return opswire.NewRefusal(400, values.LabelError("name", faults.Name))
	default:
		return opswire.NewRefusal(400, values.LabelError("description", faults.Description))
	}
}

// switches answers GET /rollcall/v1/switches.
func (a *API) switches(x *httpd.Exchange) (any, error) { return a.cfg.Naming.Switches(), nil }

// setSwitch answers PUT /rollcall/v1/switches/{name}. Parameter: value.
func (a *API) setSwitch(x *httpd.Exchange) (any, error) {
	name := x.PathValue("name")
	value, _ := x.Params().Get("value")
	entry, value := switchEntry(name, value)
	if registry.IsFlag(entry) { // the core follows Nacos, which takes almost any text for false
		on, err := textvalue.ParseSwitch(value)
		if err != nil {
			return nil, invalid("value: %q %v", value, err)
		}
		value = strconv.FormatBool(on)
	}
	if err := a.cfg.Naming.SetSwitch(x.Context(), cause(x, "set switch"), entry, value, false); err != nil {
		return nil, duringChange("set the switch", err)
	}
	return a.switches(x)
}

// switchEntry converts a switch from its name in [API.switches] to the name and the value format
// of [naming.Core.SetSwitch].
func switchEntry(name, value string) (entry, text string) {
	switch name {
	case "healthCheckEnabled":
		return "check", value
	case "checkTimes":
		return "healthCheckTimes", value
	case "distroEnabled":
		return "distro", value
	case "defaultPushCacheMillis":
		return "pushCacheMillis", value
	case "pushJavaVersion":
		return "pushVersion", "java:" + value
	case "pushGoVersion":
		return "pushVersion", "go:" + value
	case "pushPythonVersion":
		return "pushVersion", "python:" + value
	case "pushCVersion":
		return "pushVersion", "c:" + value
	}
	return name, value
}
