package naming

import (
	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Front-ends read the state through the interfaces in this file, so that they cannot apply a
// command without the checks of [Core]. The methods are those of [registry.Store]; none blocks.

// ServiceReader lists services and returns their states.
type ServiceReader interface {
	View(registry.ServiceKey) *registry.View
	Services(namespace, group string, offset, limit int) (page []registry.ServiceKey, total int)
	UsedServices(namespace string, offset, limit int) (page []registry.ServiceKey, total int)
	ServiceNamespaces() []string
	Counts() registry.Counts
}

// InstanceReader tells why instances are listed as they are: their owners, their overrides, and
// removals that are held back.
type InstanceReader interface {
	InstanceStatuses(registry.ServiceKey, command.Instant) []registry.InstanceStatus
	Override(registry.ServiceKey, registry.InstanceKey) (registry.Override, bool)
	HasOwner(registry.ServiceKey, registry.InstanceKey, registry.OwnerKind) bool
	Held(registry.ServiceKey) bool
	HeldServices() []registry.ServiceKey
}

// SubscriberReader finds the subscribers of this server.
type SubscriberReader interface {
	Subscribers(registry.ServiceKey) []*registry.Subscriber
	Subscriber(registry.ServiceKey, registry.SubscriberKey) *registry.Subscriber
	CountSubscribers(registry.ServiceKey) int
	FindSubscribers(match func(registry.ServiceKey) bool) []*registry.Subscriber
}

// ReadServices returns the services for reading.
func (c *Core) ReadServices() ServiceReader { return c.store }

// ReadInstances returns the instances for reading.
func (c *Core) ReadInstances() InstanceReader { return c.store }

// ReadSubscribers returns the subscribers for reading.
func (c *Core) ReadSubscribers() SubscriberReader { return c.store }

// Switches returns the current switches, which must not be changed.
func (c *Core) Switches() *registry.Switches { return c.store.Switches() }

// Namespaces returns the namespaces; see [registry.Store.Namespaces].
func (c *Core) Namespaces() []registry.Namespace { return c.store.Namespaces() }

// NamespaceByID returns a namespace, and whether it exists.
func (c *Core) NamespaceByID(id string) (registry.Namespace, bool) { return c.store.NamespaceByID(id) }

// ClientInstances returns the instances that an open connection registered, by service.
func (c *Core) ClientInstances(id registry.ClientID) map[registry.ServiceKey][]registry.InstanceKey {
	return c.store.ClientInstances(id)
}
