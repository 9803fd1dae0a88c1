package v1

import (
	"strconv"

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
	number, size := p.IntOrZero("pageNo"), p.IntOrZero("pageSize")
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
	b := append(x.Scratch[:0], `{"subscribers":[`...)
	for n, s := range list[from:to] {
		if n > 0 {
			b = append(b, ',')
		}
		b = appendSubscriber(b, s)
	}
	b = append(b, `],"count":`...)
	b = strconv.AppendInt(b, int64(count), 10)
	x.Scratch = append(b, '}')
	x.JSON(200, x.Scratch)
}

func appendSubscriber(b []byte, s *registry.Subscriber) []byte {
	b = append(b, `{"addrStr":`...)
	b = registry.AppendJSONString(b, values.SubscriberAddress(s))
	b = append(b, `,"agent":`...)
	b = registry.AppendJSONString(b, s.Agent)
	b = append(b, `,"app":`...)
	b = registry.AppendJSONString(b, s.App)
	b = append(b, `,"ip":`...)
	b = registry.AppendJSONString(b, s.Addr.Addr().String())
	b = append(b, `,"namespaceId":`...)
	b = registry.AppendJSONString(b, s.Service.Namespace)
	b = append(b, `,"serviceName":`...)
	b = appendGrouped(b, s.Service)
	return append(b, '}')
}
