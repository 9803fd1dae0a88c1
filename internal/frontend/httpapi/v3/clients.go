package v3

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// describeClient returns the answer of GET /client. For an HTTP or UDP client the details are empty,
// because its ID already contains the address (live 3.0.3).
func describeClient(common modern.ClientJSON, c *modern.Client) any {
	answer := struct {
		modern.ClientJSON
		ConnectType *string `json:"connectType"`
		App         *string `json:"appName"`
		Version     *string `json:"version"`
		IP          *string `json:"clientIp"`
		Port        int32   `json:"clientPort"`
	}{ClientJSON: common}
	if conn := c.Connection; conn != nil {
		answer.ConnectType = new("GRPC")
		answer.App = &conn.App
		answer.Version = &conn.Version
		answer.IP = &c.IP
		answer.Port = c.Port
	}
	return answer
}

type serviceName struct {
	Namespace string `json:"namespaceId"`
	Group     string `json:"groupName"`
	Name      string `json:"serviceName"`
}

func nameOf(key registry.ServiceKey) serviceName {
	return serviceName{key.Namespace, key.Group, key.Name}
}

// clientService is a service in which a client has an instance or a subscription.
type clientService struct {
	serviceName
	Publisher  *publisherInfo  `json:"publisherInfo"`
	Subscriber *subscriberInfo `json:"subscriberInfo"`
}

type publisherInfo struct {
	Client  *string `json:"clientId"` // null in the list of one client
	IP      string  `json:"ip"`
	Port    int32   `json:"port"`
	Cluster string  `json:"clusterName"`
}

type subscriberInfo struct {
	Client  *string `json:"clientId"` // null in the list of one client
	App     string  `json:"appName"`
	Agent   string  `json:"agent"`
	Address string  `json:"address"`
}

// describePublished returns an item of GET /client/publish/list.
func describePublished(p naming.Publication) any {
	return clientService{serviceName: nameOf(p.Service), Publisher: &publisherInfo{nil, p.Instance.IP, p.Instance.Port, p.Instance.Cluster}}
}

// describeSubscribed returns an item of GET /client/subscribe/list.
func describeSubscribed(s *registry.Subscriber) any {
	return clientService{serviceName: nameOf(s.Service), Subscriber: &subscriberInfo{nil, s.App, s.Agent, values.SubscriberAddress(s)}}
}

// clientsOf reads the parameters of a call that lists the clients of a service.
func clientsOf(x *httpd.Exchange) (registry.ServiceKey, modern.Address, error) {
	f := modern.NewForm(x)
	key := modern.ParseService(f)
	address := modern.ParseAddress(f)
	return key, address, f.Err()
}

// describePublisher returns an item of GET /client/service/publisher/list.
func describePublisher(p naming.Publication) any {
	return publisherInfo{&p.Client, p.Instance.IP, p.Instance.Port, p.Instance.Cluster}
}

// describeSubscriber returns an item of GET /client/service/subscriber/list.
func describeSubscriber(s *registry.Subscriber) any {
	return subscriberInfo{new(naming.SubscriberClient(s)), s.App, s.Agent, values.SubscriberAddress(s)}
}

// responsible answers GET /client/distro, which asks for the server that handles the
// heartbeats of a client. Here every member does.
func (a *API) responsible(x *httpd.Exchange) {
	f := modern.NewParams(x)
	f.Need("ip")
	f.Need("port")
	if err := f.Err(); err != nil {
		a.Fail(x, err)
		return
	}
	a.Value(x, map[string]string{"responsibleServer": a.Members.Self().Address()})
}
