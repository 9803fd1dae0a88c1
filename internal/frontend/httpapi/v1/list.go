package v1

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func lookupOf(p *httpd.Params) (values.Lookup, error) {
	key, err := serviceKey(p)
	if err != nil {
		return values.Lookup{}, err
	}
	return values.ParseLookup(p, key)
}

// list answers GET /instance/list with the instances of a service. A request with a UDP
// port also subscribes to the service, even if it does not exist yet.
func (a *API) list(x *httpd.Exchange) {
	q, err := lookupOf(x.Params())
	if err != nil {
		a.failInstance(x, err)
		return
	}
	cacheMillis, err := a.cacheMillis(x, &q)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	list, err := a.core.ListFor(q.Key, q.Clusters, false)
	if err != nil {
		a.failInstance(x, err)
		return
	}
	if list.View == nil {
		x.Scratch = appendMissing(x.Scratch[:0], q.Key, q.Clusters, cacheMillis, list.Time)
		x.JSON(200, x.Scratch)
		return
	}
	a.answer(x, list, &q, cacheMillis)
}

func (a *API) answer(x *httpd.Exchange, list registry.List, q *values.Lookup, cacheMillis int64) {
	view := list.View
	f := form{packet: q.UDPPort > 0, modern: a.isModern(), grouped: x.Agent().GroupedNames(), healthyOnly: q.HealthyOnly}
	f.inClusters(view, q.Clusters)
	l := listing{
		view: view, time: list.Time, hosts: a.hostsOf(view, f), grouped: f.grouped,
		cacheMillis: cacheMillis, clusters: q.Clusters, env: q.Env,
	}
	switch {
	case q.IsCheck && !f.modern && l.hosts.array != nil: // recorded: list-ischeck
		x.JSON(200, []byte("{}"))
	case l.hosts.array != nil: // the hosts are shared by all answers with the same form
		x.Scratch = append(x.Scratch[:0], beforeHosts...)
		x.Scratch = l.appendAfterHosts(x.Scratch)
		x.JSONParts(200, x.Scratch[:len(beforeHosts)], l.hosts.array, x.Scratch[len(beforeHosts):])
	default:
		x.Scratch = l.append(x.Scratch[:0])
		x.JSON(200, x.Scratch)
	}
}

// cacheMillis subscribes a client that wants UDP pushes, and returns how long the
// client may use the answer before it polls again: longer if it receives pushes.
func (a *API) cacheMillis(x *httpd.Exchange, q *values.Lookup) (int64, error) {
	outcome, err := q.Subscribe(x, a.core, a.admit, a.subscriberForm, cause(x, "subscribe"))
	if err != nil {
		return 0, err
	}
	switches := a.core.Switches()
	if outcome == values.PacketsPushed {
		return switches.DefaultPushCacheMillis, nil
	}
	return switches.DefaultCacheMillis, nil
}
