package v2

import (
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/values"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// switches answers GET /operator/switches, in the same form as 1.x.
func (a *API) switches(x *httpd.Exchange) { a.Value(x, a.Core.Switches()) }

// metrics answers GET /operator/metrics.
func (a *API) metrics(x *httpd.Exchange) { a.Metrics(x, new(values.NewHostLoad(a.Load()))) }
