// Package lists makes the routes that list services, instances, clients or history records reserve
// their memory. Their answers grow with the registry, and each request builds its own.
//
// The routes of all API generations are in one table, because they differ only in their names. A
// look-up is not in it: all its callers share one encoded answer.
package lists

import (
	"slices"

	"github.com/rollcall-registry/rollcall/internal/budget"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// list describes the routes that read the same data.
type list struct {
	// memory returns the bytes to reserve for a request.
	memory func(*naming.Core, *httpd.Exchange) int64
	// waits is set if the handler may wait for the disk or for other members. Other handlers only
	// compute, and take turns on the processors.
	waits bool
	paths []string
}

var table = []list{
	{memory: oneService, paths: []string{
		"/v1/ns/api/ip4Dom", "/v1/ns/api/ip4Dom2", "/v1/ns/api/statuses", "/v1/ns/instance/statuses", "/v1/ns/catalog/instances",
		"/v2/ns/instance/statuses/{key}", "/v2/ns/catalog/instances", "/v3/admin/ns/instance/list", "/v3/console/ns/instance/list",
		"/rollcall/v1/instances/counts",
	}},
	{memory: oneService, waits: true, paths: []string{
		"/v3/admin/ns/service/subscribers", "/v3/console/ns/service/subscribers", "/rollcall/v1/instances", "/rollcall/v1/subscribers",
	}},
	{memory: pageOfNames, paths: []string{"/v1/ns/service/list", "/v2/ns/service/list"}},
	{memory: pageOfServices, paths: []string{"/v1/ns/catalog/services", "/v3/admin/ns/service/list", "/v3/console/ns/service/list"}},
	{memory: allInstances, paths: []string{
		"/prometheus", "/prometheus/namespaceId/{namespace}", "/prometheus/namespaceId/{namespace}/service/{service}",
	}},
	{memory: allNames, paths: []string{
		"/v1/ns/api/allDomNames", "/v1/ns/api/searchDom", "/v1/ns/api/getDomsByIP", "/v1/ns/service/names", "/rollcall/v1/addresses",
	}},
	{memory: allNames, waits: true, paths: []string{"/rollcall/v1/services"}},
	{memory: allClients, waits: true, paths: []string{
		"/v1/ns/service/subscribers",
		"/v2/ns/client/list", "/v2/ns/client/publish/list", "/v2/ns/client/subscribe/list",
		"/v2/ns/client/service/publisher/list", "/v2/ns/client/service/subscriber/list", "/v2/core/loader/current",
		"/v3/admin/ns/client/list", "/v3/admin/ns/client/publish/list", "/v3/admin/ns/client/subscribe/list",
		"/v3/admin/ns/client/service/publisher/list", "/v3/admin/ns/client/service/subscriber/list", "/v3/admin/core/loader/current",
		"/rollcall/v1/clients", "/rollcall/v1/clients/{id}", "/rollcall/v1/calls",
		"/rollcall/v1/applications", "/rollcall/v1/application", "/rollcall/v1/applications/map",
	}},
	{memory: pageOfHistory, waits: true, paths: []string{"/rollcall/v1/history", "/rollcall/v1/pushes"}},
	{memory: pastState, waits: true, paths: []string{"/rollcall/v1/past", "/rollcall/v1/applications/changes", "/rollcall/v1/applications/timeline"}},
}

// Paths returns the paths of all routes that [Limit] changes.
func Paths() (paths []string) {
	for _, l := range table {
		paths = append(paths, l.paths...)
	}
	return paths
}

// Limit returns the routes. Each route that reads a list now first reserves its memory.
func Limit(core *naming.Core, groups ...[]httpd.Route) []httpd.Route {
	routes := slices.Concat(groups...)
	for i := range routes {
		route := &routes[i]
		at := slices.IndexFunc(table, func(l list) bool { return slices.Contains(l.paths, route.Path) })
		if at >= 0 && route.Action == httpd.Read {
			route.Handler = table[at].limit(core, route.Handler)
		}
	}
	return routes
}

func (l list) limit(core *naming.Core, handler httpd.Handler) httpd.Handler {
	return func(x *httpd.Exchange) {
		memory := l.memory(core, x)
		switch {
		case !x.Reserve(memory):
		case l.waits:
			handler(x)
		default:
			x.Compute(budget.Cost{Input: memory}, handler)
		}
	}
}

// The memory of one item while an answer is built, in bytes.
const (
	nameBytes       = 512
	subscriberBytes = 1 << 10
	clientBytes     = 256      // for each instance and subscription, of which a client has several
	recordBytes     = 16 << 10 // of the history; a few have large metadata
)

func oneService(core *naming.Core, x *httpd.Exchange) int64 {
	target := x.Route().Target(x)
	key := registry.ServiceKey{Namespace: target.Namespace, Group: target.Group, Name: target.Name}
	return viewMemory(core.Service(key)) + subscriberBytes*int64(core.CountSubscribers(key))
}

// viewMemory returns the memory for a list of the instances of a view, which may be nil.
func viewMemory(view *registry.View) int64 {
	const copies = budget.EncodeFactor + 1 // some answers embed an encoded list
	if view == nil {
		return 0
	}
	return copies * view.ListSize()
}

func allNames(core *naming.Core, _ *httpd.Exchange) int64 {
	counts := core.Counts()
	const scanBytes = 8 // a search may read every instance
	return nameBytes*counts.Services + scanBytes*(counts.Ephemeral+counts.Persistent)
}

func allClients(core *naming.Core, _ *httpd.Exchange) int64 {
	counts := core.Counts()
	return clientBytes * (counts.Ephemeral + counts.Persistent + counts.Subscribers)
}

// pageSize returns the parameter of that name, or most if it is larger or unusual.
func pageSize(x *httpd.Exchange, most int64) int64 {
	size, err := x.Params().Int("pageSize", 0)
	if err != nil || size <= 0 {
		return most
	}
	return min(int64(size), most)
}

func pageOfNames(core *naming.Core, x *httpd.Exchange) int64 {
	if x.Params().Optional("selector", "") != "" {
		return allNames(core, x)
	}
	return nameBytes * pageSize(x, core.Counts().Services)
}

// pageOfServices assumes that a page with instances has the largest services.
func pageOfServices(core *naming.Core, x *httpd.Exchange) int64 {
	memory := allNames(core, x)
	if value := x.Params().Optional("withInstances", "false"); value == "false" {
		return memory
	}
	sizes := serviceMemories(core, x)
	slices.Sort(sizes)
	count := int64(len(sizes))
	for _, size := range sizes[count-pageSize(x, count):] {
		memory += size
	}
	return memory
}

func allInstances(core *naming.Core, x *httpd.Exchange) int64 {
	memory := allNames(core, x)
	for _, size := range serviceMemories(core, x) {
		memory += size
	}
	return memory
}

// serviceMemories returns [viewMemory] for each service in the target of a request.
func serviceMemories(core *naming.Core, x *httpd.Exchange) (sizes []int64) {
	target := x.Route().Target(x)
	namespaces := []string{target.Namespace}
	if target.Namespace == "" {
		namespaces = core.ServiceNamespaces()
	}
	for _, namespace := range namespaces {
		keys, _ := core.Services(namespace, target.Group, 0, -1)
		for _, key := range keys {
			if target.Name == "" || target.Name == key.Name {
				sizes = append(sizes, viewMemory(core.Service(key)))
			}
		}
	}
	return sizes
}

// historyMemory is the most memory of an answer from the history, which reads up to 32 MiB for a page.
const historyMemory = 160 << 20

func pageOfHistory(_ *naming.Core, x *httpd.Exchange) int64 {
	const defaultLimit = 100
	limit, _ := x.Params().Int("limit", defaultLimit) // the handler refuses an invalid one
	return min(recordBytes*int64(max(limit, defaultLimit)), historyMemory)
}

func pastState(core *naming.Core, x *httpd.Exchange) int64 {
	return historyMemory/2 + allClients(core, x)
}
