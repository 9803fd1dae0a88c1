package grpcmode

import (
	"context"
	"errors"

	"github.com/rollcall-registry/rollcall/api/grpcv2"
	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

var (
	errNoPersistent = errors.New("the server does not accept persistent instances over gRPC")
	errOneGroup     = errors.New("gRPC can list the services of only one group; specify a group")
)

// Subscribe queries a service and subscribes to pushes. Pushes are accepted even if the
// answer is lost, because the server may have subscribed the client.
func (t *Transport) Subscribe(ctx context.Context, service wire.Service) (wire.List, error) {
	s, err := t.session()
	if err != nil {
		return wire.List{}, err
	}
	s.subscribe(service, true)
	name := grpcv2.ServiceName(service)
	a, err := s.main.call(ctx, grpcv2.SubscribeService, resource(service), grpcv2.AppendSubscribeRequest(nil, &name, true))
	return s.list(service, &a, err)
}

// Unsubscribe ends the subscription.
func (t *Transport) Unsubscribe(ctx context.Context, service wire.Service) error {
	s, err := t.session()
	if err != nil {
		return err
	}
	s.subscribe(service, false)
	name := grpcv2.ServiceName(service)
	_, err = s.main.call(ctx, grpcv2.SubscribeService, resource(service), grpcv2.AppendSubscribeRequest(nil, &name, false))
	return err
}

// Query returns the state of a service.
func (t *Transport) Query(ctx context.Context, service wire.Service) (wire.List, error) {
	s, err := t.session()
	if err != nil {
		return wire.List{}, err
	}
	return s.query(ctx, service)
}

func (s *session) query(ctx context.Context, service wire.Service) (wire.List, error) {
	name := grpcv2.ServiceName(service)
	a, err := s.main.call(ctx, grpcv2.ServiceQuery, resource(service), grpcv2.AppendQueryRequest(nil, &name))
	return s.list(service, &a, err)
}

// list converts an answer to a list.
func (s *session) list(service wire.Service, a *grpcv2.Answer, err error) (wire.List, error) {
	switch {
	case err != nil:
		return wire.List{}, err
	case a.Info == nil:
		return wire.List{}, &wire.Error{Kind: wire.BadAnswer, Server: s.info.Server, Err: errNoList, Attempts: 1}
	}
	return wire.List{Service: service, Session: s.info.ID, Server: s.info.Server, Asked: true, Raw: a.Info}, nil
}

// Services returns a page of the services of a group.
func (t *Transport) Services(ctx context.Context, namespace, group string, page, size int) (wire.ServicePage, error) {
	s, err := t.session()
	if err != nil {
		return wire.ServicePage{}, err
	}
	if group == "" {
		return wire.ServicePage{}, &wire.Error{Kind: wire.Unsupported, Server: s.info.Server, Err: errOneGroup}
	}
	a, err := s.main.call(ctx, grpcv2.ServiceList, "", grpcv2.AppendListRequest(nil, namespace, group, page, size))
	if err != nil {
		return wire.ServicePage{}, err
	}
	found := wire.ServicePage{Entries: len(a.Names), Total: int(a.Count)}
	for _, name := range a.Names {
		found.Services = append(found.Services, wire.Service{Namespace: namespace, Group: group, Name: name})
	}
	return found, nil
}
