package naming

import (
	"context"
	"strings"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// Registration is a request to register an instance. Instance.Ephemeral decides whether
// the instance is kept alive by its client or by the durable store.
type Registration struct {
	Service  registry.ServiceKey
	Instance registry.Instance
	// Client is the gRPC connection of the request; empty over HTTP.
	Client registry.ClientID
	// Agent is the client library of an HTTP client. It may be request memory.
	Agent string
	// Kind is the kind that the API gives to a new service. v1 gives none.
	Kind registry.Kind
	// CheckService checks the name of a service that does not exist. The APIs accept
	// different characters. Nil means the rule of 1.x.
	CheckService func(registry.ServiceKey) error
	// TakeHealth sets the health of an instance that its owner registers again.
	TakeHealth bool
	// fromBeat: see [registry.Register].
	fromBeat bool
	// modern: the rules of 2.x and later apply; see [Registration.Modern].
	modern bool
	// anyBeatTimes: the timeouts need not fit the heartbeat interval.
	anyBeatTimes bool
}

// Modern returns r with the rules for registrations of 2.x and later, over HTTP and gRPC:
//
// The first instance decides the kind of its service. Service names may have other
// characters. Timeouts are checked against each other. Small weights are not raised. A
// registration always sets the health. Over HTTP, an address has one instance in a
// service: registering it in another cluster moves it.
func (r Registration) Modern() Registration {
	r.Kind = registry.KindPersistent
	if r.Instance.Ephemeral {
		r.Kind = registry.KindEphemeral
	}
	r.CheckService = registry.CheckServiceV2
	r.TakeHealth = true
	r.modern = true
	return r
}

// ModernV1 is [Registration.Modern] for v1 with generation 2. It omits two refusals of Nacos 2.x, because
// `rollcall register` and imports from 1.x use v1: a service may have both kinds, and an instance any timeouts.
func (r Registration) ModernV1() Registration {
	r = r.Modern()
	r.Kind = registry.KindAny
	r.anyBeatTimes = true
	return r
}

func (r *Registration) owner() registry.Owner {
	switch {
	case !r.Instance.Ephemeral:
		return registry.Owner{Kind: registry.OwnerDurable}
	case r.Client != "":
		return registry.Owner{Kind: registry.OwnerConnection, Client: r.Client}
	default:
		return registry.Owner{Kind: registry.OwnerHTTP}
	}
}

// Register registers an instance, or replaces what its owner registered before. It
// creates the service and the cluster when they do not exist.
func (c *Core) Register(ctx context.Context, cause command.Cause, r Registration) error {
	// A Java client of 1.x that subscribes to its own service registers again with the listed metadata.
	if strings.HasPrefix(r.Agent, "Nacos-Java-Client") && r.Instance.IsCopy() {
		r.Instance.Unmark()
	}
	if err := c.checkRegistration(&r); err != nil {
		return err
	}
	if err := c.register(ctx, cause, r); err != nil || !r.modern || r.owner().Kind == registry.OwnerConnection {
		return err
	}
	return c.deregisterElsewhere(ctx, cause, &r)
}

// CheckInstances checks the fields and limits of instances before the first one is registered by the
// rules of 1.x, so that a caller can refuse the whole list. It changes nothing. As in 0.9, an
// address that is registered in another cluster moves, and needs no room.
func (c *Core) CheckInstances(key registry.ServiceKey, list []registry.Instance) error {
	added := map[registry.InstanceKey]bool{}
	for _, i := range list {
		r := Registration{Service: key, Instance: i}
		if err := c.checkRegistration(&r); err != nil {
			return err
		}
		if err := c.admit(&r); err != nil {
			return err
		}
		if len(c.store.InstancesAt(key, i.IP, i.Port)) == 0 {
			added[registry.InstanceKey{IP: i.IP, Port: i.Port}] = true
		}
	}
	return c.admitInstances(len(added))
}

// checkRegistration checks the fields of the instance itself.
func (c *Core) checkRegistration(r *Registration) error {
	if !r.modern {
		r.Instance.Weight = registry.ClampWeight(r.Instance.Weight)
		return c.checkInstance(&r.Instance)
	}
	if err := c.checkInstance(&r.Instance); err != nil {
		return err
	}
	if err := registry.CheckBeatTimes(r.Instance.Metadata); err != nil && !r.anyBeatTimes {
		return err
	}
	return registry.CheckCluster(r.Instance.Cluster)
}

// deregisterElsewhere removes the instances that the same owner registered with the same
// address in other clusters of the service.
func (c *Core) deregisterElsewhere(ctx context.Context, cause command.Cause, r *Registration) error {
	kind := r.owner().Kind
	for _, i := range c.store.InstancesAt(r.Service, r.Instance.IP, r.Instance.Port) {
		if i.Cluster == r.Instance.Cluster || !c.store.HasOwner(r.Service, i.Key(), kind) {
			continue
		}
		if _, err := c.deregister(ctx, cause, r.Service, i.Key(), kind); err != nil {
			return err
		}
	}
	return nil
}

// register registers an instance whose own fields are checked. An instance that exists
// needs no further checks.
func (c *Core) register(ctx context.Context, cause command.Cause, r Registration) error {
	cmd := registry.Register{
		Meta: c.meta(cause), Service: r.Service, Owner: r.owner(), Instance: r.Instance,
		Kind: r.Kind, TakeHealth: r.TakeHealth, Agent: r.Agent, FromBeat: r.fromBeat,
	}
	if r.Instance.Ephemeral && c.replica == nil && c.admitGrowth() == nil { // Renew also replaces metadata
		if known, err := c.store.Renew(&cmd); known {
			return err
		}
	}
	if err := c.admit(&r); err != nil {
		return err
	}
	if r.Instance.Ephemeral && c.replica != nil {
		shared := cmd // only what goes through the log is allocated
		err := c.replica.Register(ctx, &shared)
		c.store.Introduce(r.Service, r.Instance.Key(), r.Agent) // the log does not carry the client library
		return err
	}
	if r.Instance.Ephemeral {
		return c.store.Register(&cmd)
	}
	c.store.Prepare(&cmd)
	durable := cmd // only what goes through the log is allocated
	return c.propose(ctx, &durable)
}

func (c *Core) checkInstance(i *registry.Instance) error {
	dropSiteMark(i)
	if err := registry.CheckIP(i.IP); err != nil {
		return err
	}
	if err := registry.CheckPort(i.Port); err != nil {
		return err
	}
	if err := registry.CheckWeight(i.Weight); err != nil {
		return err
	}
	return c.limits().CheckMetadata(i.Metadata)
}

// admit checks names and limits. They apply only to what does not exist yet.
func (c *Core) admit(r *Registration) error {
	there := c.store.Presence(r.Service, r.Instance.Key())
	if !there.Service {
		check := r.CheckService
		if check == nil {
			check = registry.CheckServiceV1
		}
		if err := check(r.Service); err != nil {
			return err
		}
		if err := c.admitService(r.Service.Namespace); err != nil {
			return err
		}
	}
	if !there.Cluster {
		if err := registry.CheckCluster(r.Instance.Cluster); err != nil {
			return err
		}
	}
	if there.Instance {
		return c.admitReplacement(r.Service, &r.Instance)
	}
	return c.admitInstance()
}

// admitService checks whether a namespace may get another service. A namespace with
// an ID that is not allowed any more keeps working if an earlier version created it.
func (c *Core) admitService(namespace string) error {
	if err := registry.CheckNamespace(namespace); err != nil {
		_, created := c.store.NamespaceByID(namespace)
		if _, services := c.store.Services(namespace, "", 0, 0); !created && services == 0 {
			return err
		}
	}
	if err := c.admitGrowth(); err != nil || c.cfg.ServiceLimit <= 0 {
		return err
	}
	if _, n := c.store.Services(namespace, "", 0, 0); n >= c.cfg.ServiceLimit {
		return command.Refuse(command.LimitExceeded, "namespaceId", namespace,
			"namespace %s has reached its limit of %d services (limits.services)", namespace, n)
	}
	return nil
}

func (c *Core) admitInstance() error {
	if c.store.Switches().DisableAddIP {
		return command.Refuse(command.RegistrationDisabled, "", "",
			"Adding IP for dom is forbidden now: the switch disableAddIP is on.")
	}
	if err := c.admitGrowth(); err != nil || c.cfg.InstanceLimit <= 0 {
		return err
	}
	n := c.store.Counts()
	if total := int(n.Ephemeral + n.Persistent); total >= c.cfg.InstanceLimit {
		return command.Refuse(command.LimitExceeded, "", "",
			"the server has reached its limit of %d instances (limits.instances)", total)
	}
	return nil
}

// admitInstances checks that a number of new instances fit within limits.instances together.
func (c *Core) admitInstances(added int) error {
	counts := c.store.Counts()
	total := int(counts.Ephemeral + counts.Persistent)
	if c.cfg.InstanceLimit > 0 && added > 0 && total+added > c.cfg.InstanceLimit {
		return command.Refuse(command.LimitExceeded, "", "",
			"the server has %d instances, and %d more would exceed the limit of %d (limits.instances)", total, added, c.cfg.InstanceLimit)
	}
	return nil
}
