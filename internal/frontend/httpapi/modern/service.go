package modern

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// ServiceForm reads a service and its settings from a request. Missing settings are
// empty, and a service is persistent by default.
func ServiceForm(x *httpd.Exchange) (registry.ServiceKey, registry.ServiceInfo, error) {
	f := NewForm(x)
	info := registry.ServiceInfo{Kind: registry.KindPersistent}
	if f.Bool("ephemeral", false) {
		info.Kind = registry.KindEphemeral
	}
	threshold, err := values.ProtectThreshold(f.Float("protectThreshold", 0))
	key := ParseService(f)
	if err != nil {
		f.Refuse(err)
	}
	info.ProtectThreshold = threshold
	if err := f.Err(); err != nil {
		return key, info, err
	}
	if info.Selector, err = parseSelector(f.Text("selector", "")); err != nil {
		return key, info, err
	}
	info.Metadata, err = registry.ParseMetadata(f.Text("metadata", ""))
	return key, info, err
}

func parseSelector(text string) (registry.Selector, error) {
	if text == "" {
		return registry.NewSelector(registry.SelectorNone, "")
	}
	s, err := values.ParseEscapedSelector(text)
	switch {
	case command.HasCode(err, command.InvalidArgument):
		return registry.Selector{}, &Fault{Status: 400, Code: SelectorError, Data: "not match any type of selector!"}
	case err != nil:
		return registry.Selector{}, &Fault{Status: 400, Code: SelectorError, Data: err.Error()}
	}
	return registry.NewSelector(s.Kind, s.Expression)
}

// CreateService creates a service without instances.
func (a *API) CreateService(x *httpd.Exchange) {
	key, info, err := ServiceForm(x)
	if err == nil {
		err = a.Core.CreateService(x.Context(), a.Cause(x, "create service"), key, info, registry.CheckServiceV2)
	}
	a.Done(x, err)
}

// UpdateService replaces the threshold, the metadata and the selector of a service.
func (a *API) UpdateService(x *httpd.Exchange) {
	_, err := a.updateService(x)
	a.Done(x, err)
}

// UpdateServiceConsole is [API.UpdateService] for the console, which has another error
// for a service that does not exist.
func (a *API) UpdateServiceConsole(x *httpd.Exchange) {
	key, err := a.updateService(x)
	if command.HasCode(err, command.ServiceNotFound) {
		err = &Fault{Status: 404, Code: ServiceNotExist, Data: "service " + JavaService(key, true) + " is not exist."}
	}
	a.Done(x, err)
}

func (a *API) updateService(x *httpd.Exchange) (registry.ServiceKey, error) {
	key, next, err := ServiceForm(x)
	if err != nil {
		return key, err
	}
	return key, a.Core.UpdateService(x.Context(), a.Cause(x, "update service"), key, registry.ServiceChange{
		ProtectThreshold: &next.ProtectThreshold, Metadata: &next.Metadata, Selector: &next.Selector,
	})
}

// DeleteService deletes a service without instances.
func (a *API) DeleteService(x *httpd.Exchange, key registry.ServiceKey) error {
	return a.Core.DeleteService(x.Context(), a.Cause(x, "delete service"), key)
}

// Service returns a service, or the error that says that it does not exist.
func (a *API) Service(key registry.ServiceKey) (*registry.View, error) {
	if view := a.Core.Service(key); view != nil {
		return view, nil
	}
	return nil, &Fault{
		Status: 400, Code: ServiceNotExist,
		Data: "service not found, namespace: " + key.Namespace + ", serviceName: " + key.Grouped(),
	}
}

// UsedCluster is a cluster with at least one instance.
type UsedCluster struct {
	*registry.Cluster
	Instances []*registry.Instance // with one element for each entry
}

// UsedClusters returns the clusters that have instances. Nacos does not show others, even
// if they have settings.
func UsedClusters(view *registry.View) []UsedCluster {
	in := make(map[string][]*registry.Instance, len(view.Clusters))
	for _, i := range registry.EntriesOf(view.Instances) {
		in[i.Cluster] = append(in[i.Cluster], i)
	}
	used := make([]UsedCluster, 0, len(in))
	for _, c := range view.Clusters {
		if list := in[c.Name]; list != nil {
			used = append(used, UsedCluster{c, list})
		}
	}
	return used
}

// ServiceDetails has the settings and clusters of a service. C is the type of a cluster, which
// differs between 2.x and 3.x.
type ServiceDetails[C any] struct {
	Name      string               `json:"serviceName"`
	Group     string               `json:"groupName"`
	Clusters  map[string]C         `json:"clusterMap"`
	Metadata  registry.Metadata    `json:"metadata"`
	Threshold javajson.Float       `json:"protectThreshold"`
	Selector  values.ShownSelector `json:"selector"`
	Ephemeral bool                 `json:"ephemeral"`
}

// DescribeService returns the details of a service. cluster converts a cluster that has instances.
func DescribeService[C any](view *registry.View, cluster func(*registry.Cluster) C) ServiceDetails[C] {
	details := ServiceDetails[C]{
		Name: view.Key.Name, Group: view.Key.Group, Clusters: map[string]C{}, Metadata: view.Info.Metadata,
		Threshold: javajson.Float(view.Info.ProtectThreshold), Ephemeral: Ephemeral(view),
		Selector: values.ShowSelector(view.Info.Selector),
	}
	for _, c := range UsedClusters(view) {
		details.Clusters[c.Name] = cluster(c.Cluster)
	}
	return details
}

// Ephemeral reports whether a service shows as ephemeral: by its kind, or if it has none
// by its first instance.
func Ephemeral(view *registry.View) bool {
	switch view.Info.Kind {
	case registry.KindEphemeral:
		return true
	case registry.KindPersistent:
		return false
	case registry.KindAny:
	}
	return len(view.Instances) == 0 || view.Instances[0].Ephemeral
}
