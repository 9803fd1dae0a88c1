package admin

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"

	sdk "github.com/rollcall-registry/rollcall/client"
)

// Client is a program that uses a server.
type Client struct {
	IP, App, Agent string
}

// Subscribers returns the clients to which the server pushes the changes of a service.
func (s *Server) Subscribers(ctx context.Context, name sdk.Service) (clients []Client, err error) {
	path, err := s.namingPath(ctx, "/service/subscribers", "/service/subscribers")
	if err != nil {
		return nil, err
	}
	type entry struct{ IP, AddrStr, App, AppName, Agent, ServiceName string }
	grouped, query := name.Group+"@@"+name.Name, nameOf(name)
	var p page[entry] // entries have no identity, so they cannot be read in pages
	err = s.get(ctx, path, with(query, "pageNo", "1", "pageSize", "100000"), &p)
	for _, e := range p.items() {
		if e.ServiceName == grouped || e.ServiceName == name.Name { // 1.x also lists similar names
			host, _, _ := net.SplitHostPort(e.AddrStr)
			clients = append(clients, Client{cmp.Or(e.IP, host), cmp.Or(e.App, e.AppName), e.Agent})
		}
	}
	return clients, err
}

// Listeners returns the addresses of the clients that listen to a configuration.
func (s *Server) Listeners(ctx context.Context, key Key) ([]string, error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	if d == rnacos {
		return nil, refuse("r-nacos does not show listeners on this port")
	}
	var answer struct {
		V1 map[string]string `json:"lisentersGroupkeyStatus"` // so spelled
		V3 map[string]string `json:"listenersStatus"`
	}
	if d == nacos3 {
		err = s.get(ctx, "/nacos/v3/admin/cs/config/listener", keyV3(key), &answer)
	} else {
		err = s.get(ctx, "/nacos/v1/cs/configs/listener", keyV1(key, tenantOf(key)), &answer)
	}
	return slices.AppendSeq(slices.Collect(maps.Keys(answer.V1)), maps.Keys(answer.V3)), err
}

// Connections returns the gRPC clients of the node that answers. It returns none for servers that
// do not list them.
func (s *Server) Connections(ctx context.Context) (clients []Client, err error) {
	d, err := s.dialect(ctx)
	if err != nil {
		return nil, err
	}
	path := "/nacos/v2/core/loader/current"
	if d == nacos3 {
		path = "/nacos/v3/admin/core/loader/current"
	}
	var answer map[string]struct {
		MetaInfo struct {
			ClientIP, AppName, Version string
			Labels                     struct{ Source string }
		}
	}
	if err := s.get(ctx, path, nil, &answer); err != nil && !unknownPath(err) {
		return nil, err
	}
	for _, c := range answer {
		if m := c.MetaInfo; m.Labels.Source != "cluster" {
			clients = append(clients, Client{m.ClientIP, m.AppName, m.Version})
		}
	}
	return clients, nil
}
