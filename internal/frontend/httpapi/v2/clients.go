package v2

import (
	"strconv"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/result"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// appendClient appends the members of GET /client that only 2.x has. The port is a string.
func appendClient(b []byte, c *modern.Client) []byte {
	b = modern.AppendText(b, "clientIp", c.IP)
	return modern.AppendText(b, "clientPort", strconv.Itoa(int(c.Port)))
}

// appendPublished appends an instance of a client, for GET /client/publish/list.
func appendPublished(b []byte, p naming.Publication) []byte {
	b = appendService(b, p.Service)
	b = appendAddress(append(b, `,"registeredInstance":{`...), p.Instance)
	return append(b, "}}"...)
}

// appendSubscribed appends a subscription of a client, for GET /client/subscribe/list.
func appendSubscribed(b []byte, s *registry.Subscriber) []byte {
	b = appendService(b, s.Service)
	b = modern.AppendText(append(b, `,"subscriberInfo":{`...), "app", s.App)
	b = modern.AppendText(b, "agent", s.Agent)
	b = modern.AppendText(b, "addr", values.SubscriberAddress(s))
	return append(b, "}}"...)
}

// appendService appends the beginning of an object with the names of a service.
func appendService(b []byte, key registry.ServiceKey) []byte {
	b = modern.AppendText(append(b, '{'), "namespace", key.Namespace)
	b = modern.AppendText(b, "group", key.Group)
	return modern.AppendText(b, "serviceName", key.Name)
}

// appendAddress appends the address of an instance to the object at the end of b.
func appendAddress(b []byte, i registry.InstanceKey) []byte {
	b = modern.AppendText(b, "ip", i.IP)
	b = strconv.AppendInt(append(b, `,"port":`...), int64(i.Port), 10)
	return modern.AppendText(b, "cluster", i.Cluster)
}

// clientsOf reads the parameters of a call that lists the clients of a service.
func clientsOf(x *httpd.Exchange) (registry.ServiceKey, modern.Address, error) {
	f := result.NewParams(x)
	f.Bool("ephemeral", true) // makes no difference (live 2.5.1)
	key, address := modern.ParseService(f), modern.ParseAddress(f)
	return key, address, f.Err()
}

func appendPublisher(b []byte, p naming.Publication) []byte {
	b = appendAddress(append(b, '{'), p.Instance)
	return append(modern.AppendText(b, "clientId", p.Client), '}')
}

// appendSubscriber appends a client for GET /client/service/subscriber/list.
func appendSubscriber(b []byte, s *registry.Subscriber) []byte {
	ip, port := modern.SubscriberAddress(s)
	b = modern.AppendText(append(b, '{'), "clientId", naming.SubscriberClient(s))
	b = modern.AppendText(b, "ip", ip)
	b = strconv.AppendInt(append(b, `,"port":`...), int64(port), 10)
	return append(b, '}')
}
