package v1

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) catalogRoutes() []httpd.Route {
	const base = "/v1/ns/catalog"
	return []httpd.Route{
		httpd.Get(base+"/service", httpd.Naming, a.catalogService),
		withTarget(namespaceTarget, httpd.Get(base+"/services", httpd.Naming, a.catalogServices)),
		httpd.Get(base+"/instances", httpd.Naming, a.catalogInstances),
		httpd.Get(base+"/rt/service", httpd.Naming, a.probeTimes),
	}
}

// catalogService answers GET /catalog/service with the settings of a service and of its
// clusters. The console calls it.
func (a *API) catalogService(x *httpd.Exchange) {
	view, err := a.boundView(x.Params())
	if err != nil {
		a.fail(x, err)
		return
	}
	key := view.Key
	b := append(x.Scratch[:0], `{"service":{"name":`...)
	b = registry.AppendJSONString(b, plainName(key))
	b = append(b, `,"protectThreshold":`...)
	b = javajson.AppendFloat(b, view.Info.ProtectThreshold)
	b = append(b, `,"groupName":`...)
	b = registry.AppendJSONString(b, key.Group)
	b = append(b, `,"selector":`...)
	b = appendSelector(b, view.Info.Selector)
	b = append(b, `,"metadata":`...)
	b = view.Info.Metadata.AppendJSON(b)
	b = append(b, `},"clusters":[`...)
	used := usedClusters(view)
	for n, c := range view.Clusters {
		if n > 0 {
			b = append(b, ',')
		}
		b = appendCatalogCluster(b, view.Grouped, c, !used[c.Name])
	}
	x.Scratch = append(b, "]}"...)
	x.JSON(200, x.Scratch)
}

// usedClusters returns the clusters that have instances.
func usedClusters(view *registry.View) map[string]bool {
	used := make(map[string]bool, len(view.Clusters))
	for _, i := range view.Instances {
		used[i.Cluster] = true
	}
	return used
}

// catalogPort is the value of defaultPort and defaultCheckPort in every cluster: 1.4.8
// has these fields but never sets them. Source: Nacos api.naming.pojo.Cluster.
const catalogPort = "80"

func appendCatalogCluster(b []byte, grouped string, c *registry.Cluster, empty bool) []byte {
	b = append(b, `{"serviceName":`...)
	b = registry.AppendJSONString(b, grouped)
	b = append(b, `,"name":`...)
	b = registry.AppendJSONString(b, c.Name)
	b = append(b, `,"healthChecker":`...)
	b = values.AppendChecker(b, c.Checker)
	b = append(b, `,"defaultPort":`+catalogPort+`,"defaultCheckPort":`+catalogPort+`,"useIPPort4Check":`...)
	b = strconv.AppendBool(b, c.UseInstancePort)
	b = append(b, `,"metadata":`...)
	b = c.Metadata.AppendJSON(b)
	b = append(b, `,"sitegroup":`...)
	b = registry.AppendJSONString(b, c.SiteGroup)
	b = append(b, `,"defCkport":`...)
	b = strconv.AppendInt(b, int64(c.CheckPort), 10)
	b = append(b, `,"empty":`...)
	b = strconv.AppendBool(b, empty)
	b = append(b, `,"defIPPort":`...)
	b = strconv.AppendInt(b, int64(c.DefaultPort), 10)
	return append(b, '}')
}

// probeTimes answers GET /catalog/rt/service with the durations of health checks for
// each cluster, in milliseconds.
func (a *API) probeTimes(x *httpd.Exchange) {
	key, err := namedService(x.Params())
	if err != nil {
		a.fail(x, err)
		return
	}
	view := a.core.ReadServices().View(key)
	if view == nil {
		a.failAs(x, 400,
			command.Refuse(command.ServiceNotFound, "serviceName", shown(key), "request service doesn't exist"), command.ServiceNotFound)
		return
	}
	type times struct {
		Name       string `json:"name"`
		Best       int64  `json:"checkRTBest"`
		Worst      int64  `json:"checkRTWorst"`
		Normalized int64  `json:"checkRTNormalized"`
	}
	clusters := make([]times, len(view.Clusters))
	for n, c := range view.Clusters {
		rt := a.probes.ProbeTime(key, c.Name)
		clusters[n] = times{c.Name, rt.Best, rt.Worst, rt.Normalized}
	}
	values.Answer(x, 200, map[string][]times{"clusters": clusters})
}
