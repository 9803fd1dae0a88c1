package v2

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// describeClient returns the answer of GET /client.
func describeClient(common modern.ClientJSON, c *modern.Client) any {
	answer := struct {
		modern.ClientJSON
		ConnectType string  `json:"connectType,omitempty"`
		App         *string `json:"appName,omitempty"`
		Version     *string `json:"version,omitempty"`
		IP          string  `json:"clientIp"`
		Port        int32   `json:"clientPort,string"`
	}{ClientJSON: common, IP: c.IP, Port: c.Port}
	if conn := c.Connection; conn != nil {
		answer.ConnectType = "GRPC"
		answer.App = &conn.App
		answer.Version = &conn.Version
	}
	return answer
}

// clientService is a service in which a client has an instance or a subscription.
type clientService struct {
	Namespace  string          `json:"namespace"`
	Group      string          `json:"group"`
	Name       string          `json:"serviceName"`
	Instance   *addressJSON    `json:"registeredInstance,omitempty"`
	Subscriber *subscriberInfo `json:"subscriberInfo,omitempty"`
}

type addressJSON struct {
	IP      string `json:"ip"`
	Port    int32  `json:"port"`
	Cluster string `json:"cluster"`
}

type subscriberInfo struct {
	App     string `json:"app"`
	Agent   string `json:"agent"`
	Address string `json:"addr"`
}

// describePublished returns an item of GET /client/publish/list.
func describePublished(p naming.Publication) any {
	key := p.Service
	i := p.Instance
	return clientService{Namespace: key.Namespace, Group: key.Group, Name: key.Name, Instance: &addressJSON{i.IP, i.Port, i.Cluster}}
}

// describeSubscribed returns an item of GET /client/subscribe/list.
func describeSubscribed(s *registry.Subscriber) any {
	info := &subscriberInfo{s.App, s.Agent, values.SubscriberAddress(s)}
	return clientService{Namespace: s.Service.Namespace, Group: s.Service.Group, Name: s.Service.Name, Subscriber: info}
}

// clientsOf reads the parameters of a call that lists the clients of a service.
func clientsOf(x *httpd.Exchange) (registry.ServiceKey, modern.Address, error) {
	f := modern.NewParams(x)
	f.Bool("ephemeral", true) // makes no difference (live 2.5.1)
	key := modern.ParseService(f)
	address := modern.ParseAddress(f)
	return key, address, f.Err()
}

// describePublisher returns an item of GET /client/service/publisher/list.
func describePublisher(p naming.Publication) any {
	return struct {
		addressJSON
		Client string `json:"clientId"`
	}{addressJSON{p.Instance.IP, p.Instance.Port, p.Instance.Cluster}, p.Client}
}

// describeSubscriber returns an item of GET /client/service/subscriber/list.
func describeSubscriber(s *registry.Subscriber) any {
	ip, port := modern.SubscriberAddress(s)
	return struct {
		Client string `json:"clientId"`
		IP     string `json:"ip"`
		Port   int32  `json:"port"`
	}{naming.SubscriberClient(s), ip, port}
}
