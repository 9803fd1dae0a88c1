package grpcmode

import (
	"context"
	"fmt"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// maxExtras limits the extra connections, and with them the number of instances of one service
// on a server without batches.
const maxExtras = 64

// spread publishes each instance of a service over its own connection, for servers without
// batches. There, a second instance on a connection would replace the first one. Instances
// keep their connections, and new instances reuse those of removed ones. The connections
// stay open until the session ends.
func (s *session) spread(ctx context.Context, service wire.Service, p *publication, instances []wire.Instance) error {
	if main := wire.MainEntries(instances); len(main) < len(instances) {
		s.transport.cfg.Logger.Warn("the server knows no batches, so it gets only one entry of each address", "server", s.info.Server, "service", service.Name)
		instances = main
	}
	wanted := make(map[wire.Key]bool, len(instances))
	for _, i := range instances {
		wanted[i.Key()] = true
	}
	taken := make(map[int]bool, len(instances))
	for key, h := range p.instances {
		if wanted[key] {
			taken[h.place] = true
		}
	}
	failed := make(map[wire.Key]error)
	place := 0
	for _, i := range instances {
		h, known := p.instances[i.Key()]
		if known && h.sure && h.instance.Alike(&i) {
			continue
		}
		if !known {
			for taken[place] {
				place++
			}
			taken[place] = true
			h.place = place
			p.drop(place)
		}
		p.instances[i.Key()] = publishedInstance{instance: i, place: h.place}
		err := s.registerAt(ctx, service, h.place, &i)
		if ended := s.main.over(); ended != nil {
			return broken(s.info.Server, ended)
		}
		if err != nil {
			failed[i.Key()] = err
			continue
		}
		p.instances[i.Key()] = publishedInstance{instance: i, place: h.place, sure: true}
	}
	for key, h := range p.instances {
		if wanted[key] {
			continue
		}
		if err := s.deregister(ctx, service, h); err != nil {
			return err
		}
		delete(p.instances, key)
	}
	if len(failed) > 0 {
		return &wire.PartError{Failed: failed}
	}
	return nil
}

// drop removes the instances of a connection from the publication.
func (p *publication) drop(place int) {
	for key, h := range p.instances {
		if h.place == place {
			delete(p.instances, key)
		}
	}
}

// registerAt registers an instance over a connection.
func (s *session) registerAt(ctx context.Context, service wire.Service, place int, i *wire.Instance) error {
	c, err := s.place(ctx, place)
	if err != nil {
		return err
	}
	return c.change(ctx, service, grpcv2.InstanceType, grpcv2.Register, i)
}

// place returns the connection with number n and opens it if necessary. 0 is the main
// connection.
func (s *session) place(ctx context.Context, n int) (*conn, error) {
	switch {
	case n == 0:
		return s.main, nil
	case n > maxExtras:
		return nil, &wire.Error{
			Kind: wire.Overloaded, Server: s.info.Server,
			Err: fmt.Errorf("cannot register more than %d instances of a service, because the server does not support batch registration", maxExtras+1),
		}
	}
	ctx, cancel := s.main.during(ctx)
	defer cancel()
	select {
	case s.adding <- struct{}{}:
		defer func() { <-s.adding }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	for {
		s.mu.Lock()
		if len(s.extras) >= n {
			defer s.mu.Unlock()
			return s.extras[n-1], nil
		}
		s.mu.Unlock()
		c, _, err := dial(ctx, &s.transport.cfg, s.server, handler{
			request: s.request,
			dropped: s.transport.events.Dropped,
			lost:    s.main.fail, // the server has removed the instance: end the session, so that the engine publishes everything again
		})
		if err != nil {
			return nil, err
		}
		if !s.add(c) {
			c.close()
			return nil, broken(s.info.Server, s.main.over())
		}
	}
}

// add adds an extra connection. It returns false if the session has ended.
func (s *session) add(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.main.over() != nil {
		return false
	}
	s.extras = append(s.extras, c)
	return true
}
