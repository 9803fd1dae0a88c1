package v1

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

func (a *API) clusterRoutes() []httpd.Route {
	return []httpd.Route{httpd.Change("PUT", "/v1/ns/cluster", httpd.Naming, a.setCluster)}
}

// setCluster answers PUT /cluster, which sets how the instances of a cluster are
// health-checked. The service must exist; the cluster need not.
func (a *API) setCluster(x *httpd.Exchange) {
	p := x.Params()
	name, key, err := clusterName(p)
	if err != nil {
		a.failService(x, err)
		return
	}
	if a.core.Service(key) == nil {
		a.failService(x, naming.NoServiceForCluster(key))
		return
	}
	next, err := clusterSettings(p)
	if err == nil {
		err = a.core.SetCluster(x.Context(), cause(x, "set cluster"), key, name, registry.ClusterChange{
			Checker: &next.Checker, Metadata: &next.Metadata, UseInstancePort: &next.UseInstancePort,
			CheckPort: &next.CheckPort, DefaultPort: &next.CheckPort, // recorded: cluster-update
		})
	}
	if err != nil {
		a.failService(x, err)
		return
	}
	x.OK()
}

func clusterName(p *httpd.Params) (string, registry.ServiceKey, error) {
	name, err := p.Required("clusterName")
	if err != nil {
		return "", registry.ServiceKey{}, err
	}
	key, err := namedService(p)
	return name, key, err
}

func clusterSettings(p *httpd.Params) (c registry.Cluster, err error) {
	port, err := p.Required("checkPort")
	if err != nil {
		return c, err
	}
	own, err := p.Required("useInstancePort4Check")
	if err != nil {
		return c, err
	}
	checker, err := p.Required("healthChecker")
	if err != nil {
		return c, err
	}
	// As in 1.4.8, a value that is not a number counts as 0.
	n, _ := strconv.ParseInt(port, 10, 32)
	c.CheckPort = int32(n)
	c.UseInstancePort = httpd.LenientBool(own)
	if c.Checker, err = values.ParseChecker(checker); err != nil {
		return c, err
	}
	c.Metadata, err = registry.ParseMetadata(p.Optional("metadata", ""))
	return c, err
}
