package ops

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/base/textvalue"
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/confirm"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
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
// server if absent), name (the ID if absent), description, startClean, and the [opswire.Terms].
func (a *API) createNamespace(x *httpd.Exchange) (any, error) {
	id, _ := x.Params().Get("id")
	n := readNamespace(x.Params(), cmp.Or(id, values.NewNamespaceID()))
	terms, err := opswire.ReadTerms(x.Params(), opswire.Accepts(opsv1.NeedsKeepPermissions, confirm.LeftOverPermission))
	if err != nil {
		return nil, err
	}
	startsClean, err := opswire.Boolean(x.Params(), "startClean")
	if err != nil {
		return nil, err
	}
	if err := naming.CheckNewNamespace(n); err != nil {
		return nil, refuseNamespace("create the namespace", err)
	}
	forecast, err := a.foreseeNamespace(x, n.ID, false)
	if err = cmp.Or(err, a.cfg.Naming.CheckNamespaceWritable(n.ID)); err != nil {
		return nil, duringChange("create the namespace", err)
	}
	var inherited []confirm.Objection
	if startsClean {
		inherited, forecast.Objections = forecast.Objections, nil
	}
	if terms.IsDryRun {
		return a.previewNamespace(a.cfg.Inspector.Consequences(x.Context(), forecast), forecast), nil
	}
	if err := forecast.Check(terms.IfPlan, terms.Accepted); err != nil {
		return nil, err
	}
	if len(inherited) > 0 { // this comes first, so that the request can be repeated after an interruption
		if err := a.startClean(x, n.ID); err != nil {
			return nil, duringChange("clean the namespace", err)
		}
		forecast.Notes = append(forecast.Notes, phrase.New("namespace-cleaned",
			"the permissions and the old contents that a deleted namespace had left under this ID are gone", "已删除的同 ID 命名空间留下的权限和旧内容已清除。"))
	}
	if err := a.cfg.Naming.ImportNamespace(x.Context(), cause(x, "create namespace"), n); err != nil {
		return nil, refuseNamespace("create the namespace", err)
	}
	if a.cfg.IsOpen(n.ID) {
		forecast.Warnings = append(forecast.Warnings, phrase.New("namespace-open",
			"the namespace %{namespace}s is open to clients without a login; to require one, run `rollcall anonymous close %s`",
			"命名空间 {namespace} 对没有登录的客户端开放。要求登录请运行 `rollcall anonymous close {namespace}`。", n.ID, n.ID))
	}
	list := a.cfg.Inspector.Namespaces()
	list.Notices = a.cfg.Inspector.Consequences(x.Context(), forecast).Notices
	return list, nil
}

// startClean removes what a deleted namespace has left behind.
func (a *API) startClean(x *httpd.Exchange, id string) error {
	if err := a.cfg.DropLeftOvers(x.Context(), cause(x, "start clean"), id); err != nil || a.cfg.Configs == nil {
		return err
	}
	return a.cfg.Configs.EraseOldContents(x.Context(), id, catalog.Author{User: x.User(), From: x.Client(), API: "operator"})
}

// foreseeNamespace catches up, and returns the forecast for a creation or a deletion.
func (a *API) foreseeNamespace(x *httpd.Exchange, id string, isDeletion bool) (auth.Forecast, error) {
	if err := a.cfg.Naming.Sync(x.Context()); err != nil {
		return auth.Forecast{}, err
	}
	f := a.cfg.ForeseeNamespace(id, isDeletion)
	_, isListed := a.cfg.Naming.NamespaceByID(id)
	switch {
	case isDeletion:
	case isListed || id == registry.DefaultNamespace:
		f = auth.Forecast{Plan: f.Plan} // the creation fails for another reason
	case a.cfg.Configs != nil:
		for _, o := range a.cfg.Configs.ObjectToNamespace(id) {
			f.Objections = append(f.Objections, o)
			f.Plan = confirm.PlanOf(f.Plan, o.Acceptance())
		}
	}
	return f, nil
}

// previewNamespace returns the answer to a dry run.
func (a *API) previewNamespace(shown opsv1.Consequences, f auth.Forecast) opsv1.Namespaces {
	list := a.cfg.Inspector.Namespaces()
	list.Notices = shown.Notices
	list.Objections = opswire.Objections(f.Objections)
	list.Plan = f.Plan
	return list
}

// namespaceConsequences answers GET /rollcall/v1/consequences/namespace. Parameters: namespace, of.
func (a *API) namespaceConsequences(x *httpd.Exchange) (any, error) {
	id, of := x.Params().Optional("namespace", ""), x.Params().Optional("of", "")
	if id == "" || of != "create" && of != "delete" {
		return nil, invalid("send namespace, and of=create or of=delete")
	}
	forecast, err := a.foreseeNamespace(x, id, of == "delete")
	if err != nil || of == "create" {
		return opswire.WithObjections(a.cfg.Inspector.Consequences(x.Context(), forecast), forecast), err
	}
	return a.consequencesOfDeletion(x, id, forecast)
}

func (a *API) consequencesOfDeletion(x *httpd.Exchange, id string, forecast auth.Forecast) (opsv1.Consequences, error) {
	obstacles, err := a.obstaclesToDeletion(x, id)
	if err != nil {
		return opsv1.Consequences{}, err
	}
	forecast.Warnings = append(obstacles, forecast.Warnings...)
	if a.cfg.Configs != nil && len(a.cfg.Configs.ObjectToNamespace(id)) > 0 {
		forecast.Notes = append(forecast.Notes, phrase.New("history-stays", "the history of the deleted configurations will stay, with their contents",
			"已删除配置的历史及其内容会保留。"))
	}
	answer := a.cfg.Inspector.Consequences(x.Context(), forecast)
	clients, err := a.cfg.Inspector.ClientsOfNamespace(x.Context(), id)
	answer.Notices, answer.Blocked = append(answer.Notices, clients...), len(obstacles) > 0
	return answer, err
}

// obstaclesToDeletion returns a sentence each about the configurations and the services of a namespace.
func (a *API) obstaclesToDeletion(x *httpd.Exchange, id string) (obstacles []phrase.Phrase, err error) {
	var ofConfigs error
	if a.cfg.Configs != nil {
		ofConfigs = a.cfg.Configs.CheckNamespaceDeletion(x.Context(), id)
	}
	for _, err := range []error{ofConfigs, a.cfg.Naming.CheckNamespaceEmpty(id)} {
		if command.HasCode(err, command.NamespaceNotEmpty) {
			obstacles = append(obstacles, phrase.Of(err))
		} else if err != nil {
			return nil, err
		}
	}
	return obstacles, nil
}

// updateNamespace answers PUT /rollcall/v1/namespaces/{id}. Parameters: name, description.
func (a *API) updateNamespace(x *httpd.Exchange) (any, error) {
	n := readNamespace(x.Params(), x.PathValue("id"))
	if err := a.cfg.Naming.UpdateNamespace(x.Context(), cause(x, "update namespace"), n); err != nil {
		return nil, refuseNamespace("change the namespace", err)
	}
	return a.namespaces(x)
}

// deleteNamespace answers DELETE /rollcall/v1/namespaces/{id}. Parameters: the [opswire.Terms].
func (a *API) deleteNamespace(x *httpd.Exchange) (any, error) {
	id := x.PathValue("id")
	terms, err := opswire.ReadTerms(x.Params())
	if err != nil {
		return nil, err
	}
	forecast, err := a.foreseeNamespace(x, id, true)
	if err = cmp.Or(err, forecast.Check(terms.IfPlan, terms.Accepted)); err != nil {
		return nil, err
	}
	obstacles, err := a.obstaclesToDeletion(x, id)
	if len(obstacles) > 0 {
		why := obstacles[0]
		if len(obstacles) > 1 {
			why = phrase.New("two-obstacles", "%{cause}s. Also, %s", "{cause}该命名空间还有服务，也请先删除。", obstacles[0], obstacles[1].Text)
		}
		err = command.Refusal(command.NamespaceNotEmpty, "namespace", id, why)
	}
	if err != nil {
		return nil, duringChange("delete the namespace", err)
	}
	if terms.IsDryRun {
		shown, err := a.consequencesOfDeletion(x, id, forecast)
		return a.previewNamespace(shown, forecast), err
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
