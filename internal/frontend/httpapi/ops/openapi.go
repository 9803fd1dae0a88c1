package ops

import (
	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// openAPIRoute serves the description of the operator API. It is the same on every server of a
// version, so it needs no login.
func openAPIRoute() httpd.Route {
	return httpd.Get(base+"/openapi.json", httpd.Open, func(x *httpd.Exchange) { x.AnswerString(200, "application/json", opsv1.OpenAPI()) })
}
