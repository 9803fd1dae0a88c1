package legacy

import (
	"strconv"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ip4Dom lists the instances of a service with their actual health.
func (a *API) ip4Dom(x *httpd.Exchange) {
	p := x.Params()
	key, err := domOf(p, "dom")
	if err != nil {
		a.fail(x, err)
		return
	}
	view, err := a.existing(key, func(name string) error { return illegal("dom: %s not found!", name) })
	if err != nil {
		a.fail(x, err)
		return
	}
	clusters, err := clustersOf(view, p.Optional("clusters", ""))
	if err != nil {
		a.fail(x, err)
		return
	}
	agent := httpd.ParseAgent(p.Optional("header:Client-Version", ""), "")
	whole := agent.Version.Less(httpd.Version{Major: 1, Minor: 5})
	sel := registry.Select(view, registry.Query{Clusters: clusters, WithDisabled: true})
	b := append(x.Scratch[:0], `{"ips":[`...)
	for n, i := range sel.Instances {
		if n > 0 {
			b = append(b, ',')
		}
		b = appendIP(b, i, whole)
	}
	x.Scratch = append(b, "]}"...)
	x.JSON(200, x.Scratch)
}

// noCheckRT is the duration of an instance's health check, which 0.9 does not measure
// (recorded: api-ip4dom).
const noCheckRT = "-1"

// appendIP appends an instance. If whole is set, for clients before 1.5.0, the weight
// is an integer: it is rounded down, but a weight between 0 and 1 becomes 1.
func appendIP(b []byte, i *registry.Instance, whole bool) []byte {
	b = append(b, `{"valid":`...)
	b = strconv.AppendBool(b, i.Healthy)
	b = append(b, `,"marked":`...)
	b = strconv.AppendBool(b, i.Marked)
	b = append(b, `,"app":`...)
	b = registry.AppendJSONString(b, i.App)
	b = append(b, `,"cluster":`...)
	b = registry.AppendJSONString(b, i.Cluster)
	b = append(b, `,"checkRT":`+noCheckRT+`,"port":`...)
	b = strconv.AppendInt(b, int64(i.Port), 10)
	b = append(b, `,"ip":`...)
	b = registry.AppendJSONString(b, i.IP)
	b = append(b, `,"weight":`...)
	switch {
	case !whole:
		b = javajson.AppendDouble(b, i.Weight)
	case i.Weight > 0 && i.Weight < 1:
		b = append(b, '1')
	default:
		b = strconv.AppendInt(b, int64(i.Weight), 10)
	}
	return append(b, '}')
}

// ip4Dom2 lists the addresses and the health of a service's instances. The service is
// named as name or namespace##name.
func (a *API) ip4Dom2(x *httpd.Exchange) {
	text, err := x.Params().Required("dom")
	if err != nil {
		a.fail(x, err)
		return
	}
	view, err := a.existing(qualifiedDom(text), func(name string) error { return missing("dom: %s not found.", name) })
	if err != nil {
		a.fail(x, err)
		return
	}
	b := append(x.Scratch[:0], `{"ips":[`...)
	for n, i := range view.Instances {
		if n > 0 {
			b = append(b, ',')
		}
		b = registry.AppendJSONString(b, i.IP+":"+portText(i.Port)+"_"+strconv.FormatBool(i.Healthy))
	}
	x.Scratch = append(b, "]}"...)
	x.JSON(200, x.Scratch)
}

// namespaceSeparator joins namespace and service.
const namespaceSeparator = "##"

// qualifiedDom returns the service with the name namespace##name, or name in the
// default namespace.
func qualifiedDom(text string) registry.ServiceKey {
	namespace, name, found := strings.Cut(text, namespaceSeparator)
	if !found {
		namespace, name = "", text
	}
	return domNamed(registry.NamespaceID(namespace), name)
}

// domCount answers with the number of services.
func (a *API) domCount(x *httpd.Exchange) {
	b := append(x.Scratch[:0], `{"count":`...)
	b = strconv.AppendInt(b, a.core.ReadServices().Counts().Services, 10)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

// lastListDNS is the last version of the DNS client that expects only the services of
// the default namespace, in one list.
var lastListDNS = httpd.Version{Major: 1, Minor: 0, Patch: 1}

// allDomNames lists the services of all namespaces.
func (a *API) allDomNames(x *httpd.Exchange) {
	agent := x.Agent()
	if agent.Kind == httpd.UnknownAgent { // clients of 0.9 use this header
		agent = httpd.ParseAgent("", x.Header("Client-Version"))
	}
	count, b := 0, append(x.Scratch[:0], `{"doms":`...)
	if agent.Kind == httpd.DNSAgent && !lastListDNS.Less(agent.Version) {
		b, count = a.appendNames(b, registry.DefaultNamespace)
	} else {
		b = append(b, '{')
		for i, namespace := range a.core.ReadServices().ServiceNamespaces() {
			if i > 0 {
				b = append(b, ',')
			}
			var n int
			b = append(registry.AppendJSONString(b, namespace), ':')
			b, n = a.appendNames(b, namespace)
			count += n
		}
		b = append(b, '}')
	}
	b = append(b, `,"count":`...)
	b = strconv.AppendInt(b, int64(count), 10)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

func (a *API) appendNames(b []byte, namespace string) (_ []byte, count int) {
	keys, _ := a.core.ReadServices().Services(namespace, "", 0, -1)
	b = append(b, '[')
	for n, key := range keys {
		if n > 0 {
			b = append(b, ',')
		}
		b = registry.AppendJSONString(b, shown(key))
	}
	return append(b, ']'), len(keys)
}

// getDomsByIP lists the services of all namespaces that have an instance at an address.
// The port is optional.
func (a *API) getDomsByIP(x *httpd.Exchange) {
	text, err := x.Params().Required("ip")
	if err != nil {
		a.fail(x, err)
		return
	}
	host, port, ok := splitAddress(text)
	doms := []string{}
	if ok {
		host = registry.CanonicalIP(host)
		doms = a.domsAt(host, port)
	}
	b := append(x.Scratch[:0], `{"doms":`...)
	x.Scratch = append(javajson.AppendStrings(b, doms), '}')
	x.JSON(200, x.Scratch)
}

// domsAt returns the services with an instance at an address. Port 0 matches any port.
// It visits every instance of the server.
func (a *API) domsAt(host string, port int32) []string {
	store := a.core.ReadServices()
	doms := []string{}
	for _, namespace := range store.ServiceNamespaces() {
		keys, _ := store.Services(namespace, "", 0, -1)
		for _, key := range keys {
			if hasAddress(store.View(key), host, port) {
				doms = append(doms, namespace+namespaceSeparator+shown(key))
			}
		}
	}
	return doms
}

// hasAddress reports whether a view has an instance at a canonical address. view
// may be nil.
func hasAddress(view *registry.View, host string, port int32) bool {
	if view == nil {
		return false
	}
	for _, i := range view.Instances {
		if registry.CanonicalIP(i.IP) == host && (port == 0 || i.Port == port) {
			return true
		}
	}
	return false
}
