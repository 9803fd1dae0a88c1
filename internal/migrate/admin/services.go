package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	sdk "github.com/rollcall-registry/rollcall/client"
)

// Service is a service with its settings and all instances, including disabled ones.
type Service struct {
	Settings
	Clusters  []Cluster
	Instances []sdk.Instance
}

// Settings are the settings of a service.
type Settings struct {
	ProtectThreshold float32
	Metadata         map[string]string
	Selector         struct{ Expression string } // empty for none
}

// Equal reports whether two services have the same settings.
func (s Settings) Equal(other Settings) bool {
	return s.ProtectThreshold == other.ProtectThreshold && maps.Equal(s.Metadata, other.Metadata) && s.Selector == other.Selector
}

// Cluster is a cluster of a service.
type Cluster struct {
	Name     string
	Probe    Probe
	Port     int // the port that is probed; 0 for that of each instance
	Metadata map[string]string
}

// Probe says how the server checks persistent instances.
type Probe struct {
	Type     string `json:"type"` // TCP, HTTP, MYSQL or NONE
	Path     string `json:"path,omitempty"`
	Headers  string `json:"headers,omitempty"`
	Status   int    `json:"expectedResponseCode,omitempty"`
	User     string `json:"user,omitempty"`
	Password string `json:"pwd,omitempty"`
	Command  string `json:"cmd,omitempty"`
}

// DefaultCluster returns a cluster whose settings nobody has changed.
func DefaultCluster(name string) Cluster { return Cluster{Name: name, Probe: Probe{Type: "TCP"}} }

// Equal reports whether two clusters have the same settings, apart from a password, which servers
// may hide.
func (c Cluster) Equal(other Cluster) bool {
	c.Probe.Password = other.Probe.Password
	return c.Probe == other.Probe && c.Port == other.Port && maps.Equal(c.Metadata, other.Metadata)
}

// Counts returns the services of a namespace with the numbers of their instances, including
// disabled ones.
func (s *Server) Counts(ctx context.Context, namespace string) (map[sdk.Service]int, error) {
	path, err := s.namingPath(ctx, "/catalog/services", "/service/list")
	if err != nil {
		return nil, err
	}
	type entry struct {
		Name, GroupName string
		IPCount         int
	}
	name := func(e entry) sdk.Service { return sdk.Service{Namespace: namespace, Group: e.GroupName, Name: e.Name} }
	entries, err := list(ctx, s, path, values("namespaceId", namespace, "hasIpCount", "false", "withInstances", "false"), name)
	counts := make(map[sdk.Service]int, len(entries))
	for _, e := range entries {
		counts[name(e)] = e.IPCount
	}
	return counts, err
}

// Unlisted returns how many instances a service has beyond the listed ones that [Server.Service]
// has returned. Only r-nacos has such instances: it counts disabled ones, but does not list them.
func (s *Server) Unlisted(ctx context.Context, name sdk.Service, listed int) (int, error) {
	if d, err := s.dialect(ctx); d != rnacos {
		return 0, err
	}
	counts, err := s.Counts(ctx, name.Namespace)
	return max(counts[name]-listed, 0), err
}

// namingPath returns the path of a call of the naming API.
func (s *Server) namingPath(ctx context.Context, v1, v3 string) (string, error) {
	d, err := s.dialect(ctx)
	if d == nacos3 {
		return "/nacos/v3/admin/ns" + v3, err
	}
	return "/nacos/v1/ns" + v1, err
}

// nameOf returns the parameters that name a service.
func nameOf(service sdk.Service) url.Values {
	return values("namespaceId", cmp.Or(service.Namespace, Public), "groupName", service.Group, "serviceName", service.Name)
}

// clusterAnswer is a cluster in the forms of all versions.
type clusterAnswer struct {
	Name, ClusterName                        string
	HealthChecker                            Probe
	Metadata                                 map[string]string
	UseIPPort4Check, UseInstancePortForCheck *bool
	// 1.x has the port in DefCkport, and always 80 in DefaultCheckPort.
	DefCkport, DefaultCheckPort, HealthyCheckPort int
}

func (a *clusterAnswer) cluster() Cluster {
	c := Cluster{Name: cmp.Or(a.Name, a.ClusterName), Probe: a.HealthChecker, Metadata: a.Metadata}
	c.Probe.Type = cmp.Or(c.Probe.Type, "TCP")
	if c.Probe.Type == "HTTP" { // Rollcall reports 0 for a probe that has the default
		c.Probe.Status = cmp.Or(c.Probe.Status, http.StatusOK)
	}
	if own := cmp.Or(a.UseIPPort4Check, a.UseInstancePortForCheck); own != nil && !*own {
		c.Port = cmp.Or(a.DefCkport, a.DefaultCheckPort, a.HealthyCheckPort)
	}
	return c
}

// Service returns a service, or nil if it does not exist.
func (s *Server) Service(ctx context.Context, name sdk.Service) (*Service, error) {
	if strings.HasSuffix(name.Group, "@") || strings.Contains(name.Group+" "+name.Name, "@@") {
		return nil, refuse("the service name cannot be used in requests, because it conflicts with the group separator @@")
	}
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	var answer struct {
		Settings
		Service    *Settings
		Clusters   []clusterAnswer
		ClusterMap map[string]clusterAnswer
	}
	path := "/nacos/v1/ns/catalog/service"
	switch d {
	case nacos3:
		path = "/nacos/v3/admin/ns/service"
	case rnacos:
		path = "/nacos/v1/ns/service"
	default:
	}
	if err := s.get(ctx, path, nameOf(name), &answer); serviceAbsent(err) {
		return nil, nil //nolint:nilnil // a missing service is no error
	} else if err != nil {
		return nil, err
	}
	service := &Service{Settings: *cmp.Or(answer.Service, &answer.Settings)}
	for _, c := range slices.AppendSeq(answer.Clusters, maps.Values(answer.ClusterMap)) {
		service.Clusters = append(service.Clusters, c.cluster())
	}
	slices.SortFunc(service.Clusters, func(a, b Cluster) int { return cmp.Compare(a.Name, b.Name) })
	clusters := service.Clusters
	if d == rnacos { // it lists all clusters at once, and they have no settings
		clusters = []Cluster{{}}
		service.Clusters = nil
	}
	for _, c := range clusters {
		instances, err := s.instancesOf(ctx, d, name, c.Name)
		if err != nil && !serviceAbsent(err) {
			return nil, err
		}
		service.Instances = append(service.Instances, instances...)
	}
	return service, nil
}

// Instances returns all instances of a service, including disabled ones.
func (s *Server) Instances(ctx context.Context, name sdk.Service) ([]sdk.Instance, error) {
	service, err := s.Service(ctx, name)
	if service == nil {
		return nil, err
	}
	return service.Instances, nil
}

func (s *Server) instancesOf(ctx context.Context, d dialect, name sdk.Service, cluster string) (instances []sdk.Instance, err error) {
	type entry struct {
		InstanceID, IP, ClusterName string
		Port                        uint16
		Weight                      float64
		Healthy, Enabled, Ephemeral bool
		Metadata                    map[string]string
	}
	var entries []entry
	query := with(nameOf(name), "clusterName", cluster)
	if d == nacos3 {
		err = s.get(ctx, "/nacos/v3/admin/ns/instance/list", query, &entries)
	} else {
		query.Set("serviceName", name.Group+"@@"+name.Name)
		entries, err = list(ctx, s, "/nacos/v1/ns/catalog/instances", query, func(e entry) string { return asJSON(e) })
	}
	for _, e := range entries {
		instances = append(instances, sdk.Instance{
			ID: e.InstanceID, IP: e.IP, Port: e.Port, Cluster: cmp.Or(e.ClusterName, sdk.DefaultCluster), Weight: e.Weight,
			Healthy: e.Healthy, Enabled: e.Enabled, Ephemeral: e.Ephemeral, Metadata: e.Metadata,
		})
	}
	return instances, err
}

// metadataText returns metadata as a JSON object.
func metadataText(metadata map[string]string) string {
	if len(metadata) == 0 {
		return "{}"
	}
	return asJSON(metadata)
}

// PutService creates a service in Rollcall, or replaces its settings.
func (s *Server) PutService(ctx context.Context, name sdk.Service, settings Settings, exists bool) error {
	form := with(nameOf(name), "metadata", metadataText(settings.Metadata),
		"protectThreshold", strconv.FormatFloat(float64(settings.ProtectThreshold), 'g', -1, 32))
	if expression := settings.Selector.Expression; expression != "" { // servers decode the selector twice
		form.Set("selector", url.QueryEscape(asJSON(map[string]string{"type": "label", "expression": expression})))
	}
	const path = "/nacos/v1/ns/service"
	if !exists {
		err := s.submit(ctx, http.MethodPost, path, form)
		if !Refused(err) || !strings.Contains(err.Error(), "already exists") { // a client was faster
			return err
		}
	}
	return s.submit(ctx, http.MethodPut, path, form)
}

// PutCluster sets the settings of a cluster in Rollcall.
func (s *Server) PutCluster(ctx context.Context, name sdk.Service, c Cluster) error {
	return s.submit(ctx, http.MethodPut, "/nacos/v1/ns/cluster", with(nameOf(name),
		"serviceName", name.Group+"@@"+name.Name, "clusterName", c.Name, "healthChecker", asJSON(c.Probe), "metadata", metadataText(c.Metadata),
		"checkPort", strconv.Itoa(cmp.Or(c.Port, 80)), "useInstancePort4Check", strconv.FormatBool(c.Port == 0)))
}

// Register registers a persistent instance, or replaces it.
func (s *Server) Register(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	return s.changeInstance(ctx, http.MethodPost, name, i)
}

// Update sets the weight, metadata and enabled of an instance as an operator does. These values
// take precedence over those of the registration.
func (s *Server) Update(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	return s.changeInstance(ctx, http.MethodPut, name, i)
}

// Deregister removes a persistent instance.
func (s *Server) Deregister(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	i.Metadata = nil
	return s.changeInstance(ctx, http.MethodDelete, name, i)
}

// Beat sends a heartbeat for an ephemeral instance. If the server does not have the instance, it
// registers it as enabled.
func (s *Server) Beat(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	d, err := s.dialect(ctx)
	if err != nil {
		return err
	}
	if d == nacos3 {
		return s.beatV3(ctx, name, i)
	}
	grouped := name.Group + "@@" + name.Name
	beat := map[string]any{"serviceName": grouped, "ip": i.IP, "port": i.Port, "cluster": i.Cluster, "weight": i.Weight, "metadata": i.Metadata}
	r := formRequest(http.MethodPut, "/nacos/v1/ns/instance/beat", values("beat", asJSON(beat)))
	r.Query = with(nameOf(name), "serviceName", grouped)
	return s.call(ctx, r, nil)
}

// beatV3 is [Server.Beat] for the v3 API, whose heartbeats register nothing.
func (s *Server) beatV3(ctx context.Context, name sdk.Service, i sdk.Instance) error {
	const instanceNotFound = 21003
	form := with(nameOf(name), "ip", i.IP, "port", strconv.Itoa(int(i.Port)), "clusterName", i.Cluster, "heartBeat", "true")
	err := s.submit(ctx, http.MethodPost, instanceClientV3, form)
	if refusal, ok := errors.AsType[*RequestError](err); !ok || refusal.code != instanceNotFound {
		return err
	}
	i.Ephemeral = true
	i.Enabled = true
	i.Healthy = true
	return s.Register(ctx, name, i)
}

func (s *Server) changeInstance(ctx context.Context, method string, name sdk.Service, i sdk.Instance) error {
	path, err := s.namingPath(ctx, "/instance", "/instance")
	if err != nil {
		return err
	}
	form := with(nameOf(name), "ip", i.IP, "port", strconv.Itoa(int(i.Port)), "clusterName", i.Cluster,
		"weight", strconv.FormatFloat(i.Weight, 'f', -1, 64), "metadata", metadataText(i.Metadata),
		"enabled", strconv.FormatBool(i.Enabled), "healthy", strconv.FormatBool(i.Healthy), "ephemeral", strconv.FormatBool(i.Ephemeral))
	if strings.Contains(path, "/v1/") {
		form.Set("serviceName", name.Group+"@@"+name.Name)
	}
	return s.submit(ctx, method, path, form)
}

// InService reports whether an instance may get calls: it is enabled and has a weight.
func InService(i *sdk.Instance) bool { return i.Enabled && i.Weight > 0 }

// IsCopy reports whether `rollcall mirror` has marked an instance as its copy.
func IsCopy(i *sdk.Instance) bool { return i.Metadata[sdk.MirroredFrom] != "" }

// DrainedIn is the metadata entry of a persistent instance to which `rollcall mirror` has given the weight 0. It names
// the registry from which that weight came.
const DrainedIn = "rollcall.drained-in"

// HasDrainMark reports whether an instance has the entry [DrainedIn].
func HasDrainMark(i *sdk.Instance) bool { return i != nil && i.Metadata[DrainedIn] != "" }

// Unmarked returns an instance without the marks of the mirror.
func Unmarked(i sdk.Instance) sdk.Instance {
	if IsCopy(&i) || HasDrainMark(&i) {
		i.Metadata = maps.Clone(i.Metadata)
		delete(i.Metadata, sdk.MirroredFrom)
		delete(i.Metadata, DrainedIn)
	}
	return i
}

// SameValues reports whether two instances agree in what clients and operators set. It ignores the
// health and the marks of the mirror.
func SameValues(a, b *sdk.Instance) bool {
	return a.Weight == b.Weight && a.Enabled == b.Enabled && a.Ephemeral == b.Ephemeral && maps.Equal(Unmarked(*a).Metadata, Unmarked(*b).Metadata)
}

// IsOfOtherSite reports whether a server lists an instance only as a fallback from another site.
func IsOfOtherSite(i *sdk.Instance) bool { return i.Metadata["rollcall.site"] != "" }
