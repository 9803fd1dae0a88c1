package v1

import (
	"cmp"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) serviceRoutes() []httpd.Route {
	const base = "/v1/ns/service"
	return []httpd.Route{
		httpd.Change("POST", base, httpd.Naming, a.createService),
		httpd.Change("PUT", base, httpd.Naming, a.updateService),
		httpd.Change("DELETE", base, httpd.Naming, a.deleteService),
		httpd.Get(base, httpd.Naming, a.service),
		httpd.SDK(lists.PageOfNames.Mark(withTarget(groupTarget, httpd.Get(base+"/list", httpd.Naming, a.serviceList)))),
		lists.AllNames.Mark(withTarget(namesTarget, httpd.Get(base+"/names", httpd.Naming, a.serviceNames))),
		lists.AllClients.Mark(withTarget(namespaceTarget, httpd.Get(base+"/subscribers", httpd.Naming, a.subscribers))),
		httpd.Get(base+"/selector/types", httpd.Naming, a.selectorTypes),
		{Methods: []string{"PUT"}, Path: base + "/checksum", Resource: httpd.Naming, Action: httpd.Read, Handler: a.checksum},
		httpd.Change("POST", base+"/status", httpd.Open, a.peerOnly),
	}
}

// boundService reads a service whose name is required but may be blank; a blank name
// gives the zero key, which no service has. A missing one is answered 500, see
// [httpd.ParamError].
func boundService(p *httpd.Params) (registry.ServiceKey, error) {
	group, name, found := groupedName(p)
	if !found {
		_, err := p.Bound("serviceName")
		return registry.ServiceKey{}, err
	}
	return registry.ServiceKey{Namespace: namespace(p), Group: group, Name: name}, nil
}

// shown returns the grouped name of a service for error texts, or "" for the zero key.
func shown(key registry.ServiceKey) string {
	if key.Name == "" && key.Group == "" {
		return ""
	}
	return key.Grouped()
}

// createService answers POST /service. A service that exists because of a registration
// is an error, too.
func (a *API) createService(x *httpd.Exchange) {
	p := x.Params()
	key, err := newService(p)
	if err != nil {
		a.failService(x, err)
		return
	}
	info, err := a.settingsToCreate(p, key)
	if err == nil {
		err = a.core.CreateService(x.Context(), cause(x, "create service"), key, info, a.checkService)
	}
	if err != nil {
		a.failService(x, err)
		return
	}
	x.OK()
}

// settingsToCreate reads the settings of a new service. As in 1.4.8, "already exists" comes before errors in
// the metadata and the selector.
func (a *API) settingsToCreate(p *httpd.Params, key registry.ServiceKey) (info registry.ServiceInfo, err error) {
	if info.ProtectThreshold, err = boundThreshold(p); err != nil {
		return info, err
	}
	if a.core.Service(key) != nil {
		return info, cmp.Or(a.checkService(key), registry.ServiceExists(key.Grouped()))
	}
	err = serviceSettings(p, &info)
	return info, err
}

// newService reads the name of a service to create. Unlike 1.4.8 it refuses an empty
// group or name, because such a service breaks the lists of 1.4.8.
func newService(p *httpd.Params) (registry.ServiceKey, error) {
	key, err := boundService(p)
	if err != nil {
		return key, err
	}
	if shown(key) == "" {
		return key, command.Refuse(command.InvalidServiceName, "serviceName", "",
			"dom name can only have these characters: 0-9a-zA-Z-._:, current: ")
	}
	return checkedKey(key.Namespace, key.Group, key.Name)
}

// updateService answers PUT /service. It replaces threshold, metadata and selector;
// missing ones become empty.
func (a *API) updateService(x *httpd.Exchange) {
	p := x.Params()
	key, err := namedService(p)
	if err != nil {
		a.failService(x, err)
		return
	}
	next, err := a.settingsToUpdate(p, key)
	if err == nil {
		err = a.core.UpdateService(x.Context(), cause(x, "update service"), key, registry.ServiceChange{
			ProtectThreshold: &next.ProtectThreshold, Metadata: &next.Metadata, Selector: &next.Selector,
		})
	}
	if err != nil {
		a.failService(x, err)
		return
	}
	x.OK()
}

// settingsToUpdate reads the new settings of a service. As in 1.4.8, "not found" comes before errors in their values.
func (a *API) settingsToUpdate(p *httpd.Params, key registry.ServiceKey) (next registry.ServiceInfo, err error) {
	if _, err = p.Required("protectThreshold"); err != nil {
		return next, err
	}
	if a.core.Service(key) == nil {
		return next, naming.NoServiceToUpdate(key)
	}
	if next.ProtectThreshold, err = requiredThreshold(p); err != nil {
		return next, err
	}
	err = serviceSettings(p, &next)
	return next, err
}

// namedService reads a service whose name is required, without validating it: a
// malformed name is answered like a service that does not exist.
func namedService(p *httpd.Params) (registry.ServiceKey, error) {
	group, name, found := groupedName(p)
	if !found {
		if _, err := p.Required("serviceName"); err != nil {
			return registry.ServiceKey{}, err
		}
	}
	return registry.ServiceKey{Namespace: namespace(p), Group: group, Name: name}, nil
}

// deleteService answers DELETE /service.
func (a *API) deleteService(x *httpd.Exchange) {
	key, err := boundService(x.Params())
	if err == nil && shown(key) == "" {
		err = command.Refuse(command.ServiceNotFound, "serviceName", "", "specified service not exist, serviceName : ")
	}
	if err == nil {
		err = a.core.DeleteService(x.Context(), cause(x, "delete service"), key)
	}
	switch {
	case err == nil:
		x.OK()
	case !command.HasCode(err, command.ServiceNotFound):
		a.failService(x, err)
	case a.isModern():
		a.failService(x, naming.NoServiceToUpdate(key))
	default:
		a.failAs(x, 400, err, command.ServiceNotFound)
	}
}

// service answers GET /service.
func (a *API) service(x *httpd.Exchange) {
	view, err := a.boundView(x.Params())
	if err != nil {
		a.failService(x, err)
		return
	}
	type cluster struct {
		Name     string            `json:"name"`
		Checker  values.Checker    `json:"healthChecker"`
		Metadata registry.Metadata `json:"metadata"`
	}
	key := view.Key
	info := view.Info
	clusters := javajson.List(view.Clusters, func(c *registry.Cluster) cluster {
		return cluster{c.Name, values.ShowChecker(c.Checker), c.Metadata}
	})
	values.Answer(x, 200, struct {
		Name      string               `json:"name"`
		Namespace string               `json:"namespaceId"`
		Threshold javajson.Float       `json:"protectThreshold"`
		Metadata  registry.Metadata    `json:"metadata"`
		Selector  values.ShownSelector `json:"selector"`
		Group     string               `json:"groupName"`
		Clusters  []cluster            `json:"clusters"`
	}{plainName(key), key.Namespace, javajson.Float(info.ProtectThreshold), info.Metadata, values.ShowSelector(info.Selector), key.Group, clusters})
}

// existing returns the view of a service, or an error if the service does not exist. Tools search
// its text for the words of 1.4.8 or for those of 2.x, so the text has both.
func (a *API) existing(key registry.ServiceKey) (*registry.View, error) {
	view := a.core.Service(key)
	if view == nil {
		return nil, command.Refuse(command.ServiceNotFound, "serviceName", shown(key),
			"service %s is not found! (service not found, namespace: %s)", shown(key), key.Namespace)
	}
	return view, nil
}

// boundView returns the view of the service that [boundService] reads.
func (a *API) boundView(p *httpd.Params) (*registry.View, error) {
	key, err := boundService(p)
	if err != nil {
		return nil, err
	}
	return a.existing(key)
}

// checksum answers PUT /service/checksum with the checksum that lists show. In Nacos
// the call also recomputes it; here it is always current.
func (a *API) checksum(x *httpd.Exchange) {
	key, err := namedService(x.Params())
	if err != nil {
		a.fail(x, err)
		return
	}
	view := a.core.Service(key)
	if view == nil {
		a.fail(x, command.Refuse(command.ServiceNotFound, "serviceName", shown(key), "serviceName not found: %s", shown(key)))
		return
	}
	values.Answer(x, 200, map[string]string{"checksum": string(appendChecksum(nil, view))})
}

// selectorTypes answers GET /service/selector/types, which Nacos has since 2.x.
func (a *API) selectorTypes(x *httpd.Exchange) {
	values.AnswerRest(x, []string{registry.SelectorNone, registry.SelectorLabel})
}

// serviceSettings reads the metadata and the selector of a POST or PUT. Missing ones
// are empty.
func serviceSettings(p *httpd.Params, info *registry.ServiceInfo) (err error) {
	if info.Metadata, err = registry.ParseMetadata(p.Optional("metadata", "")); err != nil {
		return err
	}
	text := p.Optional("selector", "")
	if strings.TrimSpace(text) == "" {
		info.Selector, err = registry.NewSelector(registry.SelectorNone, "")
		return err
	}
	s, err := values.ParseEscapedSelector(text)
	if err != nil {
		return err
	}
	info.Selector, err = registry.NewSelector(s.Kind, s.Expression)
	return err
}
