package ops

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/application"
	"github.com/rollcall-registry/rollcall/internal/auth"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/opswire"
	"github.com/rollcall-registry/rollcall/internal/frontend/inspect"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/phrase"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

const (
	// defaultBoxes is what a person can still read on one map, and maxBoxes what a browser can lay out.
	defaultBoxes = 40
	maxBoxes     = 500
	// defaultChanges and maxChanges limit a list of the latest changes.
	defaultChanges = 10
	maxChanges     = 100
)

// applicationRoutes returns the routes for applications and their addresses.
func (a *API) applicationRoutes() []httpd.Route {
	return []httpd.Route{
		listOf(namespaceTarget, "/applications", a.inspecting(applications)),
		listOf(namespaceTarget, "/applications/map", a.inspecting(applicationMap)),
		listOf(namespaceTarget, "/applications/changes", a.inspecting(applicationChanges)),
		listOf(namespaceTarget, "/applications/timeline", a.inspecting(applicationTimeline)),
		listOf(namespaceTarget, "/application", a.inspecting(oneApplication)),
		httpd.Change("POST", base+"/address/{action}", httpd.LoggedIn, opswire.Serve(a.log, a.changeAddress)),
	}
}

// namespaceTarget returns the namespace of a list, or the whole registry.
func namespaceTarget(x *httpd.Exchange) auth.Resource {
	return auth.Resource{Namespace: listedNamespace(x.Params())}
}

// inspecting returns a handler that calls h with the inspector for the user.
func (a *API) inspecting(h func(*httpd.Exchange, *inspect.Inspector) (any, error)) httpd.Handler {
	return opswire.Serve(a.log, func(x *httpd.Exchange) (any, error) {
		in, err := a.inspector(x)
		if err != nil {
			return nil, err
		}
		return h(x, in)
	})
}

// applicationKey reads the parameters namespace, group and application. All fields may be empty.
func applicationKey(p *httpd.Params) application.Key {
	return application.Key{Namespace: listedNamespace(p), Group: p.Optional("group", ""), Name: p.Optional("application", "")}
}

// found returns the answer about an application, or the refusal if there is none.
func found(key application.Key, answer any, ok bool, err error) (any, error) {
	if err == nil && !ok {
		return nil, opswire.NewRefusal(404, phrase.New("no-application", "there is no application %{name}.200q in namespace %{namespace}.200s", key.Name, cmp.Or(key.Namespace, "*")))
	}
	return answer, err
}

// applications answers GET /rollcall/v1/applications. Parameters: namespace (* for all), group, search,
// problems, offset, limit.
func applications(x *httpd.Exchange, in *inspect.Inspector) (any, error) {
	p := x.Params()
	q := inspect.ApplicationQuery{Namespace: listedNamespace(p), Group: p.Optional("group", ""), Search: p.Optional("search", "")}
	var err error
	if q.Offset, q.Limit, err = window(p); err != nil {
		return nil, err
	}
	if q.Problems, err = opswire.Boolean(p, "problems"); err != nil {
		return nil, err
	}
	return in.Applications(x.Context(), q)
}

// oneApplication answers GET /rollcall/v1/application. Parameters: application, group, namespace, limit.
func oneApplication(x *httpd.Exchange, in *inspect.Inspector) (any, error) {
	key := applicationKey(x.Params())
	if key.Name == "" {
		return nil, invalid("application: the name of the application is missing")
	}
	limit, err := opswire.Limit(x.Params(), defaultPage)
	if err != nil {
		return nil, err
	}
	answer, ok, err := in.Application(x.Context(), key, limit)
	return found(key, answer, ok, err)
}

// applicationMap answers GET /rollcall/v1/applications/map. Parameters: namespace (* for all), limit, and
// application, group and selectedNamespace for the selection.
func applicationMap(x *httpd.Exchange, in *inspect.Inspector) (any, error) {
	p := x.Params()
	limit, err := opswire.Number(p, "limit", maxBoxes)
	if err != nil {
		return nil, err
	}
	selected := applicationKey(p)
	selected.Namespace = p.Optional("selectedNamespace", selected.Namespace)
	return in.Map(x.Context(), inspect.MapQuery{Namespace: listedNamespace(p), Selected: selected, Limit: cmp.Or(int(limit), defaultBoxes)})
}

// applicationChanges answers GET /rollcall/v1/applications/changes. Parameters: namespace (* for all),
// application, group, limit.
func applicationChanges(x *httpd.Exchange, in *inspect.Inspector) (any, error) {
	limit, err := opswire.Number(x.Params(), "limit", maxChanges)
	if err != nil {
		return nil, err
	}
	key := applicationKey(x.Params())
	answer, ok, err := in.LatestChanges(x.Context(), key, cmp.Or(int(limit), defaultChanges))
	return found(key, answer, ok, err)
}

// applicationTimeline answers GET /rollcall/v1/applications/timeline. Parameters: namespace (* for all),
// application, group, since (an hour ago by default).
func applicationTimeline(x *httpd.Exchange, in *inspect.Inspector) (any, error) {
	since, err := instant(x.Params(), "since", x.Received())
	if err != nil {
		return nil, err
	}
	if since.IsZero() {
		since = x.Received().Add(-time.Hour)
	}
	key := applicationKey(x.Params())
	answer, ok, err := in.Timeline(x.Context(), key, since)
	return found(key, answer, ok, err)
}

// changeAddress answers POST /rollcall/v1/address/{action}. Parameters: address (IP or IP:PORT), namespace
// (all by default), dryRun, confirm.
func (a *API) changeAddress(x *httpd.Exchange) (any, error) {
	p := x.Params()
	request, err := readAddressRequest(x)
	dryRun, dryRunErr := opswire.Boolean(p, "dryRun")
	confirmed, confirmErr := opswire.Boolean(p, "confirm")
	if err = cmp.Or(err, dryRunErr, confirmErr); err != nil {
		return nil, err
	}
	if err := a.cfg.Naming.Sync(x.Context()); err != nil {
		return nil, opswire.During("change the instances", err)
	}
	plan := a.cfg.Naming.PlanAddress(request)
	// The answer is the same if the user may change none, so that it tells nothing about the others.
	if len(plan.Steps)+plan.Unchanged == 0 {
		return nil, opswire.NewRefusal(404, phrase.New("nothing-at-address", "no instance that you may change is registered at %{address}.200s", p.Optional("address", "")))
	}
	answer := wireAddressPlan(&plan)
	answer.DryRun = dryRun
	if dryRun {
		return answer, nil
	}
	err = a.cfg.Naming.ChangeAddress(x.Context(), cause(x, request.Action.Op()), &plan, confirmed)
	if _, ok := errors.AsType[*naming.LastInstancesError](err); ok {
		return nil, err
	}
	if err != nil {
		status := opswire.Explain(x, a.log, err).Status
		return nil, opswire.NewRefusal(status, phrase.New("address-incomplete", "some instances may not have been changed, so repeat the action: %{cause}v", err))
	}
	return answer, nil
}

func readAddressRequest(x *httpd.Exchange) (naming.AddressRequest, error) {
	p := x.Params()
	rights := x.Caller().Rights()
	r := naming.AddressRequest{
		Action: naming.AddressAction(x.PathValue("action")), Namespace: selection(p).Namespace,
		MayChange: func(key registry.ServiceKey) bool {
			return rights.Allow(auth.Write, auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name})
		},
	}
	if !r.Action.IsValid() {
		return r, invalid("action: %.64q is none of drain, undrain, disable and enable", r.Action)
	}
	text := strings.TrimSpace(p.Optional("address", ""))
	r.IP = strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if _, err := netip.ParseAddr(r.IP); err == nil || r.IP != "" && !strings.Contains(text, ":") {
		return r, nil
	}
	host, digits, err := net.SplitHostPort(text)
	port, portErr := strconv.ParseUint(digits, 10, 16)
	if err != nil || portErr != nil || host == "" || port == 0 {
		return r, invalid("address: %.64q is not an address; write 10.0.0.7 for a machine, or 10.0.0.7:8080 for a process", text)
	}
	r.IP = host
	r.Port = int32(port)
	return r, nil
}

func wireAddressPlan(plan *naming.AddressPlan) opsv1.AddressChange {
	out := opsv1.AddressChange{Instances: []opsv1.AddressInstance{}, Unchanged: plan.Unchanged, Forbidden: plan.Forbidden}
	for _, step := range plan.Steps {
		service := opsv1.Service{Namespace: step.Service.Namespace, Group: step.Service.Group, Service: step.Service.Name}
		i := step.Instance
		out.Instances = append(out.Instances, opsv1.AddressInstance{
			ClientInstance: opsv1.ClientInstance{Service: service, IP: i.IP, Port: i.Port, Cluster: i.Cluster},
			Application:    application.OfInstance(step.Service, i).Name, Last: step.IsLast,
		})
	}
	return out
}
