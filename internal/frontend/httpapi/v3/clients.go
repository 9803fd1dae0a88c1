package v3

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// appendClient appends the members of GET /client that only 3.x has. For an HTTP or UDP
// client they are empty, because its ID already contains the address (live 3.0.3).
func appendClient(b []byte, c *modern.Client) []byte {
	if c.Connection == nil {
		return append(b, `,"connectType":null,"appName":null,"version":null,"clientIp":null,"clientPort":0`...)
	}
	b = modern.AppendText(b, "clientIp", c.IP)
	return strconv.AppendInt(append(b, `,"clientPort":`...), int64(c.Port), 10)
}

// appendPublished appends an instance of a client, for GET /client/publish/list.
func appendPublished(b []byte, p naming.Publication) []byte {
	b = appendService(b, p.Service)
	b = appendAddress(append(b, `,"publisherInfo":{"clientId":null`...), p.Instance)
	return append(b, `},"subscriberInfo":null}`...)
}

// appendSubscribed appends a subscription of a client, for GET /client/subscribe/list.
func appendSubscribed(b []byte, s *registry.Subscriber) []byte {
	b = append(appendService(b, s.Service), `,"publisherInfo":null,"subscriberInfo":{"clientId":null`...)
	return append(appendDescription(b, s), "}}"...)
}

// appendService appends the beginning of an object with the names of a service.
func appendService(b []byte, key registry.ServiceKey) []byte {
	b = modern.AppendText(append(b, '{'), "namespaceId", key.Namespace)
	b = modern.AppendText(b, "groupName", key.Group)
	return modern.AppendText(b, "serviceName", key.Name)
}

// appendAddress appends the address of an instance to the object at the end of b.
func appendAddress(b []byte, i registry.InstanceKey) []byte {
	b = modern.AppendText(b, "ip", i.IP)
	b = strconv.AppendInt(append(b, `,"port":`...), int64(i.Port), 10)
	return modern.AppendText(b, "clusterName", i.Cluster)
}

// appendDescription appends a subscriber to the object at the end of b.
func appendDescription(b []byte, s *registry.Subscriber) []byte {
	b = modern.AppendText(b, "appName", s.App)
	b = modern.AppendText(b, "agent", s.Agent)
	return modern.AppendText(b, "address", values.SubscriberAddress(s))
}

// clientsOf reads the parameters of a call that lists the clients of a service.
func clientsOf(x *httpd.Exchange) (registry.ServiceKey, modern.Address, error) {
	f := result.NewForm(x)
	key, address := modern.ParseService(f), modern.ParseAddress(f)
	return key, address, f.Err()
}

func appendPublisher(b []byte, p naming.Publication) []byte {
	b = modern.AppendText(append(b, '{'), "clientId", p.Client)
	return append(appendAddress(b, p.Instance), '}')
}

// appendSubscriber appends a client for GET /client/service/subscriber/list.
func appendSubscriber(b []byte, s *registry.Subscriber) []byte {
	b = modern.AppendText(append(b, '{'), "clientId", naming.SubscriberClient(s))
	return append(appendDescription(b, s), '}')
}

// responsible answers GET /client/distro, which asks for the server that handles the
// heartbeats of a client. Here every member does.
func (a *API) responsible(x *httpd.Exchange) {
	f := result.NewParams(x)
	f.Need("ip")
	f.Need("port")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	b := modern.AppendText(append(result.Begin(x.Scratch[:0]), '{'), "responsibleServer", a.Members.Self().Address())
	a.Data(x, append(b, '}'))
}
