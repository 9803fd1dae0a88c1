package values

import (
	"net/http"
	"slices"

	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// CatchUp returns the routes. Each route that changes a service or an instance now runs within [naming.Core.Attempt],
// unless it is [httpd.Route.Unconditional]. It wraps whole handlers, because they read before they call the core.
// refuse replaces the answer of a handler by the error of Attempt.
func CatchUp(core *naming.Core, refuse func(*httpd.Exchange, error), groups ...[]httpd.Route) []httpd.Route {
	routes := slices.Concat(groups...)
	for i := range routes {
		route := &routes[i]
		if route.Resource != httpd.Naming || route.Action != httpd.Write || route.Unconditional {
			continue
		}
		handler := route.Handler
		route.Handler = func(x *httpd.Exchange) {
			err := core.Attempt(x.Context(), func() (refused bool) {
				handler(x)
				return mayRestOnData(x.Status())
			})
			if err != nil {
				refuse(x, err)
			}
		}
	}
	return routes
}

// RefuseUnavailable is the refusal of [CatchUp] for the APIs of Nacos.
func RefuseUnavailable(x *httpd.Exchange, err error) {
	x.Text(http.StatusServiceUnavailable, err.Error())
}

// mayRestOnData reports whether an answer with a status may be a refusal because of the stored data. The APIs of Nacos
// report missing objects with 400, 404 and 500.
func mayRestOnData(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusNotFound, http.StatusConflict, http.StatusInternalServerError:
		return true
	default:
		return false
	}
}
