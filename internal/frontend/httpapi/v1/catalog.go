package v1

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/lists"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) catalogRoutes() []httpd.Route {
	const base = "/v1/ns/catalog"
	return []httpd.Route{
		httpd.Get(base+"/service", httpd.Naming, a.catalogService),
		lists.PageOfServices.Mark(withTarget(namespaceTarget, httpd.Get(base+"/services", httpd.Naming, a.catalogServices))),
		lists.OneService.Mark(httpd.Get(base+"/instances", httpd.Naming, a.catalogInstances)),
		httpd.Get(base+"/rt/service", httpd.Naming, a.probeTimes),
	}
}

// catalogService answers GET /catalog/service with the settings of a service and of its
// clusters. The console calls it.
func (a *API) catalogService(x *httpd.Exchange) {
	view, err := a.boundView(x.Params())
	if err != nil {
		a.failCatalog(x, err)
		return
	}
	type service struct {
		Name      string               `json:"name"`
		Threshold javajson.Float       `json:"protectThreshold"`
		Group     string               `json:"groupName"`
		Selector  values.ShownSelector `json:"selector"`
		Metadata  registry.Metadata    `json:"metadata"`
	}
	info := view.Info
	used := usedClusters(view)
	values.Answer(x, 200, struct {
		Service  service          `json:"service"`
		Clusters []catalogCluster `json:"clusters"`
	}{
		service{plainName(view.Key), javajson.Float(info.ProtectThreshold), view.Key.Group, values.ShowSelector(info.Selector), info.Metadata},
		javajson.List(view.Clusters, func(c *registry.Cluster) catalogCluster {
			shown := catalogCluster{
				Service: view.Grouped, Name: c.Name, Checker: values.ShowChecker(c.Checker), UnusedPort: catalogPort, ModernCheckPort: catalogPort,
				UseInstancePort: c.UseInstancePort, Metadata: c.Metadata, SiteGroup: c.SiteGroup,
				CheckPort: c.CheckPort, Empty: !used[c.Name], DefaultPort: c.DefaultPort,
			}
			if a.isModern() {
				shown.ModernCheckPort = c.CheckPort
			}
			return shown
		}),
	})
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
// has these fields but never sets them, and 2.5.1 sets only the second. Source: Nacos api.naming.pojo.Cluster.
const catalogPort = 80

type catalogCluster struct {
	Service         string            `json:"serviceName"`
	Name            string            `json:"name"`
	Checker         values.Checker    `json:"healthChecker"`
	UnusedPort      int               `json:"defaultPort"`
	ModernCheckPort int32             `json:"defaultCheckPort"`
	UseInstancePort bool              `json:"useIPPort4Check"`
	Metadata        registry.Metadata `json:"metadata"`
	SiteGroup       string            `json:"sitegroup"`
	CheckPort       int32             `json:"defCkport"`
	Empty           bool              `json:"empty"`
	DefaultPort     int32             `json:"defIPPort"`
}

// probeTimes answers GET /catalog/rt/service with the durations of health checks for
// each cluster, in milliseconds.
func (a *API) probeTimes(x *httpd.Exchange) {
	key, err := namedService(x.Params())
	if err != nil {
		a.fail(x, err)
		return
	}
	view := a.core.Service(key)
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
