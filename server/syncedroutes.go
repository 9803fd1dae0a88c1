package server

import (
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// syncBeforeChanges makes each route that changes a service or an instance begin with [naming.Core.TrySync], unless the
// change is unconditional. The core cannot do that itself, because handlers also read before they call it.
func syncBeforeChanges(core *naming.Core, routes []httpd.Route) {
	for i := range routes {
		route := &routes[i]
		if route.Resource != httpd.Naming || route.Action != httpd.Write || route.Unconditional {
			continue
		}
		handler := route.Handler
		route.Handler = func(x *httpd.Exchange) {
			core.TrySync(x.Context())
			handler(x)
		}
	}
}
