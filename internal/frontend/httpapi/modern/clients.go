package modern

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Client is a client as the calls of this API show it.
type Client struct {
	ID        string
	Ephemeral bool
	Updated   int64 // milliseconds since the epoch
	// Connection is set for a gRPC client. Other clients have only IP and Port.
	Connection *naming.Connection
	IP         string
	Port       int32
}

// Clients answers with the IDs of all clients: first connections, then addresses.
func (a *API) Clients(x *httpd.Exchange) {
	var ids []string
	for _, c := range a.Connections.Connections() {
		ids = append(ids, string(c.ID))
	}
	ids = append(ids, a.Core.AddressClients()...)
	a.Value(x, javajson.Array(ids))
}

// Client returns the client that a request names, or an error that says that it does not
// exist.
func (a *API) Client(x *httpd.Exchange) (Client, error) {
	f := NewParams(x)
	id := f.Need("clientId")
	if err := f.Err(); err != nil {
		return Client{}, err
	}
	if c, ok := a.Connections.Connection(registry.ClientID(id)); ok {
		return Client{ID: id, Ephemeral: true, Updated: c.LastActive, Connection: &c, IP: c.IP, Port: int32(c.Peer.Port())}, nil
	}
	c, ok := a.Core.AddressClient(id)
	if !ok {
		return Client{}, &Fault{Status: 404, Code: ResourceNotFound, Data: "clientId [ " + id + " ] not exist"}
	}
	return Client{ID: id, Ephemeral: c.Ephemeral, Updated: c.Updated, IP: c.IP, Port: c.Port}, nil
}

// ClientJSON has the members of a client that 2.x and 3.x show alike.
type ClientJSON struct {
	ID        string `json:"clientId"`
	Ephemeral bool   `json:"ephemeral"`
	Updated   int64  `json:"lastUpdatedTime"`
	Type      string `json:"clientType"`
}

// ShowClient returns a handler that shows one client. describe adds the members that differ between
// 2.x and 3.x.
func (a *API) ShowClient(describe func(ClientJSON, *Client) any) httpd.Handler {
	return func(x *httpd.Exchange) {
		c, err := a.Client(x)
		if err != nil {
			a.Fail(x, err)
			return
		}
		common := ClientJSON{ID: c.ID, Ephemeral: c.Ephemeral, Updated: c.Updated, Type: "ipPort"}
		if c.Connection != nil {
			common.Type = "connection"
		}
		a.Value(x, describe(common, &c))
	}
}

// ListPublished returns a handler that lists the instances of a client.
func (a *API) ListPublished(describe func(naming.Publication) any) httpd.Handler {
	return func(x *httpd.Exchange) {
		c, err := a.Client(x)
		if err != nil {
			a.Fail(x, err)
			return
		}
		a.Value(x, javajson.List(a.Core.Publications(c.ID), describe))
	}
}

// ListSubscribed returns a handler that lists the subscriptions of a client.
func (a *API) ListSubscribed(describe func(*registry.Subscriber) any) httpd.Handler {
	return func(x *httpd.Exchange) {
		c, err := a.Client(x)
		if err != nil {
			a.Fail(x, err)
			return
		}
		a.Value(x, javajson.List(a.Core.Subscriptions(c.ID), describe))
	}
}

// ParseClients reads the parameters of a call that lists the clients of a service.
type ParseClients func(*httpd.Exchange) (registry.ServiceKey, Address, error)

// ListPublishers returns a handler that lists the clients with instances in a service whose
// address matches.
func (a *API) ListPublishers(parse ParseClients, describe func(naming.Publication) any) httpd.Handler {
	return func(x *httpd.Exchange) {
		key, address, err := parse(x)
		if err != nil {
			a.Fail(x, err)
			return
		}
		var list []naming.Publication
		for _, p := range a.Core.Publishers(key) {
			if address.Is(p.Instance.IP, p.Instance.Port) {
				list = append(list, p)
			}
		}
		a.Value(x, javajson.List(list, describe))
	}
}

// ListSubscribers returns a handler that lists the subscribers of a service.
func (a *API) ListSubscribers(parse ParseClients, describe func(*registry.Subscriber) any) httpd.Handler {
	return func(x *httpd.Exchange) {
		key, address, err := parse(x)
		if err != nil {
			a.Fail(x, err)
			return
		}
		var list []*registry.Subscriber
		for _, s := range a.Core.LocalSubscribers(key) {
			if address.Is(SubscriberAddress(s)) {
				list = append(list, s)
			}
		}
		a.Value(x, javajson.List(list, describe))
	}
}

// Address selects clients by address. A nil field matches any value.
type Address struct {
	IP   *string
	Port *int32
}

// ParseAddress reads the parameters ip and port.
func ParseAddress(f *Form) (a Address) {
	if ip := f.Text("ip", ""); ip != "" {
		a.IP = &ip
	}
	if f.Text("port", "") != "" {
		a.Port = new(int32(f.Int("port", 0)))
	}
	return a
}

// Is reports whether an address matches a.
func (a *Address) Is(ip string, port int32) bool {
	return (a.IP == nil || registry.CanonicalIP(*a.IP) == registry.CanonicalIP(ip)) && (a.Port == nil || *a.Port == port)
}

// SubscriberAddress returns the address of a subscriber as lists show it. The port of a
// gRPC client is 0.
func SubscriberAddress(s *registry.Subscriber) (ip string, port int32) {
	if s.Client != "" {
		return s.Addr.Addr().String(), 0
	}
	return s.Addr.Addr().String(), int32(s.Addr.Port())
}
