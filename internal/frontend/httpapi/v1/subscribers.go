package v1

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/javajson"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// defaultSubscribers is the default page size. Source: Nacos ServiceController.
const defaultSubscribers = 1000

// subscribers answers GET /service/subscribers with the subscribers of all protocols, and in a
// cluster with those of all members, unless aggregation is false. As in 1.4.8, a service
// matches if its group and name contain those of the request. Invalid parameters give an empty
// list, except that the service name is required.
func (a *API) subscribers(x *httpd.Exchange) {
	p := x.Params()
	want, err := namedService(p)
	if err != nil {
		a.fail(x, err)
		return
	}
	list := a.core.Subscribers(x.Context(), naming.SubscriberQuery{Service: want, Similar: true}, p.BoolStrict("aggregation", true))
	number := p.IntOrZero("pageNo")
	size := p.IntOrZero("pageSize")
	if p.Optional("pageNo", "") == "" {
		number = 1
	}
	if p.Optional("pageSize", "") == "" {
		size = defaultSubscribers
	}
	count := len(list)
	page, err := newPage(number, size)
	if err != nil {
		count = 0
	}
	from, to := page.of(count)
	values.Answer(x, 200, struct {
		Subscribers []subscriberJSON `json:"subscribers"`
		Count       int              `json:"count"`
	}{javajson.List(list[from:to], describeSubscriber), count})
}

type subscriberJSON struct {
	Address   string `json:"addrStr"`
	Agent     string `json:"agent"`
	App       string `json:"app"`
	IP        string `json:"ip"`
	Namespace string `json:"namespaceId"`
	Service   string `json:"serviceName"`
	Port      int32  `json:"port"`
	Clusters  string `json:"cluster"`
}

func describeSubscriber(s *registry.Subscriber) subscriberJSON {
	_, port := modern.SubscriberAddress(s)
	return subscriberJSON{values.SubscriberAddress(s), s.Agent, s.App, s.Addr.Addr().String(), s.Service.Namespace, s.Service.Grouped(), port, s.Clusters}
}
