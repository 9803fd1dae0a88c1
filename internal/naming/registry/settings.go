package registry

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/phrase"
)

// The commands for the settings of services and clusters are durable. Their effect depends
// only on the log and never on ephemeral instances, because the log is replayed after a
// restart before these have registered again. [Store.Check] rejects calls because of
// ephemeral instances before the command enters the log.

// CreateService creates a service, which then stays when it is empty. It refuses when
// the service has been created or configured, or has persistent instances.
type CreateService struct {
	Meta
	Service ServiceKey  `json:"service"`
	Info    ServiceInfo `json:"info"`
}

func (c *CreateService) check(svc *service) error {
	if svc == nil {
		return nil
	}
	return ServiceExists(svc.grouped)
}

// ServiceExists returns the refusal of [CreateService] for a grouped name.
func ServiceExists(grouped string) error {
	return command.Refusal(command.ServiceExists, "serviceName", grouped,
		phrase.New("service-exists", "specified service already exists, serviceName : %{name}s", "服务 {name} 已存在。", grouped))
}

func (c *CreateService) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	if svc != nil && svc.durable != nil {
		return Result{}, c.check(svc)
	}
	s.configure(sh, svc, c.Service, c.Info, c.Meta)
	return Result{}, nil
}

// ChangeService changes settings of a service, which then stays when it is empty. A missing
// service is created, because its ephemeral instances may not have registered again yet.
type ChangeService struct {
	Meta
	Service ServiceKey    `json:"service"`
	Change  ServiceChange `json:"change"`
}

// ServiceChange holds the settings that change; nil ones stay. Two changes of different
// settings at the same time therefore both succeed. A change names each setting that its request
// sets, even to the present value: the member that got the request may lack an earlier change.
type ServiceChange struct {
	Metadata         *Metadata   `json:"metadata,omitempty"`
	ProtectThreshold *float32    `json:"protectThreshold,omitempty"`
	Selector         *Selector   `json:"selector,omitempty"`
	Disabled         *bool       `json:"disabled,omitempty"`
	Legacy           *LegacyInfo `json:"legacy,omitempty"`
	// Kind is given to a service that has none.
	Kind Kind `json:"kind,omitempty"`
}

// Apply makes the change in info.
func (c *ServiceChange) Apply(info *ServiceInfo) {
	setIf(&info.Metadata, c.Metadata)
	setIf(&info.ProtectThreshold, c.ProtectThreshold)
	setIf(&info.Selector, c.Selector)
	setIf(&info.Disabled, c.Disabled)
	if c.Legacy != nil {
		info.Legacy = c.Legacy
	}
	if info.Kind == KindAny {
		info.Kind = c.Kind
	}
}

// setIf sets a field unless value is nil.
func setIf[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

func (c *ChangeService) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	info := *s.blank[KindAny]
	if svc != nil && svc.durable != nil {
		info = *svc.durable.info
	}
	c.Change.Apply(&info)
	s.configure(sh, svc, c.Service, info, c.Meta)
	return Result{}, nil
}

// UpdateService replaces all settings of a service. Older releases logged every change in this form; newer ones use
// [ChangeService].
type UpdateService struct {
	Meta
	Service ServiceKey  `json:"service"`
	Info    ServiceInfo `json:"info"`
}

func (c *UpdateService) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	s.configure(sh, sh.services[c.Service], c.Service, c.Info, c.Meta)
	return Result{}, nil
}

// DeleteService removes the settings, overrides and persistent instances of a service. The
// service remains if it has ephemeral instances. Deleting a missing service has no effect.
type DeleteService struct {
	Meta
	Service ServiceKey `json:"service"`
	// IfEmpty refuses while the service has persistent instances.
	IfEmpty bool `json:"ifEmpty,omitempty"`
}

func (c *DeleteService) check(svc *service) error {
	if svc == nil {
		return command.Refuse(command.ServiceNotFound, "serviceName", c.Service.Grouped(),
			"specified service not exist, serviceName : %s", c.Service.Grouped())
	}
	if c.IfEmpty && len(svc.records) > 0 {
		return serviceNotEmpty(svc)
	}
	return nil
}

func serviceNotEmpty(svc *service) error {
	return command.Refusal(command.ServiceNotEmpty, "serviceName", svc.grouped,
		phrase.New("service-not-empty", "service %{name}s is not empty, can't be delete. Please unregister instance first",
			"服务 {name} 仍有实例，请先注销。", svc.grouped))
}

func (c *DeleteService) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	svc := sh.services[c.Service]
	if svc != nil && c.IfEmpty && svc.durable != nil && svc.durable.instances > 0 {
		return Result{}, serviceNotEmpty(svc)
	}
	s.dropOverrides(sh, c.Service, c.Meta)
	if svc != nil {
		s.removeDurable(sh, svc, c.Meta)
	}
	return Result{}, nil
}

// ChangeCluster changes settings of a cluster. The cluster and its service are created
// when they are not there, and the service then stays when it is empty.
type ChangeCluster struct {
	Meta
	Service ServiceKey    `json:"service"`
	Cluster string        `json:"cluster"`
	Change  ClusterChange `json:"change"`
}

// ClusterChange is [ServiceChange] for a cluster.
type ClusterChange struct {
	Checker         *HealthCheck `json:"checker,omitempty"`
	Metadata        *Metadata    `json:"metadata,omitempty"`
	CheckPort       *int32       `json:"checkPort,omitempty"`
	UseInstancePort *bool        `json:"useInstancePort,omitempty"`
	DefaultPort     *int32       `json:"defaultPort,omitempty"`
	SiteGroup       *string      `json:"siteGroup,omitempty"`
}

// AsChange returns a change that sets all settings to those of c.
func (c *Cluster) AsChange() ClusterChange {
	return ClusterChange{
		Checker: &c.Checker, Metadata: &c.Metadata, CheckPort: &c.CheckPort, UseInstancePort: &c.UseInstancePort,
		DefaultPort: &c.DefaultPort, SiteGroup: &c.SiteGroup,
	}
}

// Apply makes the change in cluster.
func (c *ClusterChange) Apply(cluster *Cluster) {
	setIf(&cluster.Checker, c.Checker)
	setIf(&cluster.Metadata, c.Metadata)
	setIf(&cluster.CheckPort, c.CheckPort)
	setIf(&cluster.UseInstancePort, c.UseInstancePort)
	setIf(&cluster.DefaultPort, c.DefaultPort)
	setIf(&cluster.SiteGroup, c.SiteGroup)
}

func (c *ChangeCluster) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	next := *NewCluster(c.Cluster)
	if svc := sh.services[c.Service]; svc != nil && svc.durable != nil {
		if have := findCluster(svc.durable.clusters, c.Cluster); have != nil {
			next = *have
		}
	}
	c.Change.Apply(&next)
	s.configureCluster(sh, c.Service, &next, c.Meta)
	return Result{}, nil
}

// SetCluster replaces all settings of a cluster. Older releases logged every change in this form; newer ones use
// [ChangeCluster].
type SetCluster struct {
	Meta
	Service ServiceKey `json:"service"`
	Cluster Cluster    `json:"cluster"`
}

func (c *SetCluster) apply(s *Store) (Result, error) {
	sh := s.shard(c.Service)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	cluster := c.Cluster
	s.configureCluster(sh, c.Service, &cluster, c.Meta)
	return Result{}, nil
}
