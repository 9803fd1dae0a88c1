package grpcmode

import (
	"context"
	"maps"
	"slices"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// publication is the set of instances of a service that a session has published. Only the
// running call of Publish for the service uses it.
type publication struct {
	// instances has all instances that the server may have, also from calls whose result is unknown.
	instances map[wire.Key]publishedInstance
}

// publishedInstance is an instance that the session has published.
type publishedInstance struct {
	instance wire.Instance
	// place is the number of the connection that published it: 0 for the main connection, n for
	// extra connection n.
	place int
	sure  bool // the server has confirmed it
}

// publication returns the publication of a service.
func (s *session) publication(service wire.Service) *publication {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.published[service]
	if p == nil {
		p = &publication{instances: make(map[wire.Key]publishedInstance)}
		s.published[service] = p
	}
	return p
}

// hasExactly reports whether exactly these instances are published.
func (s *session) hasExactly(service wire.Service, instances []wire.Instance) bool {
	s.mu.Lock()
	p := s.published[service]
	s.mu.Unlock()
	if p == nil {
		return len(instances) == 0
	}
	return len(p.instances) == len(instances) && !slices.ContainsFunc(instances, func(i wire.Instance) bool {
		h, ok := p.instances[i.Key()]
		return !ok || !h.instance.Alike(&i)
	})
}

// Publish makes the server hold exactly these instances.
func (t *Transport) Publish(ctx context.Context, service wire.Service, instances []wire.Instance) error {
	s, err := t.session()
	if err != nil {
		return err
	}
	err = s.publish(ctx, service, instances)
	if old := t.leaving.Load(); old != nil && err == nil && !old.hasExactly(service, wire.MainEntries(instances)) {
		t.release() // its instances are outdated
	}
	return err
}

func (s *session) publish(ctx context.Context, service wire.Service, instances []wire.Instance) error {
	p := s.publication(service)
	switch {
	case len(instances) == 0:
		return s.withdraw(ctx, service, p)
	case s.unbatched.Load():
		return s.spread(ctx, service, p, instances)
	}
	before := maps.Clone(p.instances)
	for _, i := range instances {
		p.instances[i.Key()] = publishedInstance{instance: i}
	}
	publish := func() error {
		if len(instances) == 1 {
			return s.main.change(ctx, service, grpcv2.InstanceType, grpcv2.Register, &instances[0])
		}
		return s.batch(ctx, service, instances)
	}
	err := publish()
	switch {
	case err == nil:
		err = s.shrink(ctx, service, instances, without(before, instances), publish)
	case wire.Refused(err):
		p.instances = before
	}
	switch {
	case err == nil:
		clear(p.instances)
		for _, i := range instances {
			p.instances[i.Key()] = publishedInstance{instance: i, sure: true}
		}
	case len(instances) > 1 && wire.KindOf(err) == wire.Unsupported:
		s.transport.cfg.Logger.Info("the server knows no batches; each instance gets a connection", "server", s.info.Server)
		s.unbatched.Store(true)
		p.instances = before
		return s.spread(ctx, service, p, instances)
	}
	return err
}

// without returns the published instances that are not in instances.
func without(before map[wire.Key]publishedInstance, instances []wire.Instance) (left []publishedInstance) {
	in := make(map[wire.Key]bool, len(instances))
	for n := range instances {
		in[instances[n].Key()] = true
	}
	for key, h := range before {
		if !in[key] {
			left = append(left, h)
		}
	}
	return left
}

// withdraw deregisters all instances of a service. Usually one request per connection
// removes all of its instances; for other servers see removeOthers.
func (s *session) withdraw(ctx context.Context, service wire.Service, p *publication) error {
	for _, h := range p.instances {
		if err := s.deregister(ctx, service, h); err != nil {
			return err
		}
		if err := s.removeOthers(ctx, service, p.beside(h)); err != nil {
			return err
		}
		p.drop(h.place)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.published, service)
	return nil
}

// beside returns the other instances that the same connection published.
func (p *publication) beside(h publishedInstance) (others []publishedInstance) {
	for key, o := range p.instances {
		if o.place == h.place && key != h.instance.Key() {
			others = append(others, o)
		}
	}
	return others
}

// deregister deregisters an instance. It ignores the error that the server does not know
// the instance.
func (s *session) deregister(ctx context.Context, service wire.Service, h publishedInstance) error {
	c, err := s.place(ctx, h.place)
	if err != nil {
		return err
	}
	err = c.change(ctx, service, grpcv2.InstanceType, grpcv2.Deregister, &h.instance)
	if err != nil && wire.KindOf(err) == wire.NotFound {
		return nil
	}
	return err
}

// change sends a request to register or deregister an instance.
func (c *conn) change(ctx context.Context, service wire.Service, request, kind string, i *wire.Instance) error {
	name := grpcv2.ServiceName(service)
	instance := published(i)
	_, err := c.call(ctx, request, resource(service), grpcv2.AppendInstanceRequest(nil, &name, kind, &instance))
	return err
}

func (s *session) batch(ctx context.Context, service wire.Service, instances []wire.Instance) error {
	name := grpcv2.ServiceName(service)
	batch := make([]grpcv2.Published, len(instances))
	for n := range instances {
		batch[n] = published(&instances[n])
	}
	_, err := s.main.call(ctx, grpcv2.BatchInstance, resource(service), grpcv2.AppendBatchRequest(nil, &name, batch))
	return err
}

func published(i *wire.Instance) grpcv2.Published {
	return grpcv2.Published{
		ID: i.ID, IP: i.IP, Port: i.Port, Cluster: i.Cluster, Metadata: i.Metadata, Weight: i.Weight,
		Healthy: i.Healthy, Enabled: i.Enabled, Ephemeral: i.Ephemeral,
	}
}

// resource returns the text that signatures cover.
func resource(s wire.Service) string { return s.Group + "@@" + s.Name }

// RegisterPersistent registers an instance that does not depend on the session.
func (t *Transport) RegisterPersistent(ctx context.Context, service wire.Service, i wire.Instance) error {
	return t.persistent(ctx, service, grpcv2.Register, &i)
}

// DeregisterPersistent removes a persistent instance.
func (t *Transport) DeregisterPersistent(ctx context.Context, service wire.Service, i wire.Instance) error {
	return t.persistent(ctx, service, grpcv2.Deregister, &i)
}

func (t *Transport) persistent(ctx context.Context, service wire.Service, kind string, i *wire.Instance) error {
	s, err := t.session()
	if err != nil {
		return err
	}
	if !s.info.Persistent {
		return &wire.Error{Kind: wire.Unsupported, Server: s.info.Server, Err: errNoPersistent}
	}
	return s.main.change(ctx, service, grpcv2.PersistentInstance, kind, i)
}
