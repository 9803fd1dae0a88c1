package legacy

import (
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// addIP4Dom registers several instances of an existing service. Its other instances
// stay.
func (a *API) addIP4Dom(x *httpd.Exchange) {
	p := x.Params()
	view, list, err := a.domAndIPs(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	if err := a.checkIPs(view, list, p.BoolStrict("updateOnly", false)); err != nil {
		a.fail(x, err)
		return
	}
	by := cause(x, "addIP4Dom")
	for _, i := range list {
		if err := a.registerAt(x.Context(), by, view.Key, i); err != nil {
			a.fail(x, err)
			return
		}
	}
	x.OK()
}

// remvIP4Dom deregisters several instances of a service. Unknown instances are ignored.
func (a *API) remvIP4Dom(x *httpd.Exchange) {
	p := x.Params()
	if _, err := p.Required("dom"); err != nil {
		a.fail(x, err)
		return
	}
	view, list, err := a.domAndIPs(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	addresses := make([]registry.InstanceKey, len(list))
	for n, gone := range list {
		addresses[n] = registry.InstanceKey{IP: gone.IP, Port: max(gone.Port, 0), Cluster: gone.Cluster}
	}
	if err := a.core.DeregisterAddressesOfAnyKind(x.Context(), cause(x, "remvIP4Dom"), view.Key, addresses...); err != nil {
		a.fail(x, err)
		return
	}
	x.OK()
}

// domAndIPs returns the existing service of a request and its list of instances, which must not be empty.
func (a *API) domAndIPs(p *httpd.Params) (*registry.View, []registry.Instance, error) {
	list, err := ipListOf(p)
	if err != nil {
		return nil, nil, err
	}
	key, err := domOf(p, "dom")
	if err != nil {
		return nil, nil, err
	}
	view, err := a.existing(key, func(name string) error { return impossible("dom doesn't exist: %s", name) })
	if err != nil {
		return nil, nil, err
	}
	if len(list) == 0 {
		return nil, nil, illegal("Empty ip list")
	}
	setPorts(view, list)
	return view, list, nil
}

// setPorts sets the port of instances that have none to the default port of their
// cluster.
func setPorts(view *registry.View, list []registry.Instance) {
	for n := range list {
		if list[n].Port != 0 {
			continue
		}
		list[n].Port = defaultIPPort
		if c := view.Cluster(list[n].Cluster); c != nil && c.DefaultPort > 0 {
			list[n].Port = c.DefaultPort
		}
	}
}

// checkIPs checks a list before any of it is registered, so that an invalid instance
// refuses the whole list. With updateOnly it also refuses instances that do not exist.
func (a *API) checkIPs(view *registry.View, list []registry.Instance, updateOnly bool) error {
	checked := a.core.CheckInstances(view.Key, list)
	if command.HasCode(checked, command.InvalidArgument) || command.HasCode(checked, command.InvalidClusterName) {
		return checked // a malformed instance is reported as such, and not as unknown
	}
	var unknown []string
	for _, i := range list {
		if updateOnly && len(instancesAt(view, i.IP, i.Port)) == 0 {
			unknown = append(unknown, describe(&i))
		}
	}
	if len(unknown) > 0 {
		return illegal("these IPs are not present: [%s], if you want to add them, remove updateOnly flag",
			strings.Join(unknown, ", "))
	}
	return checked
}
