package v1

import "github.com/rollcall-registry/rollcall/internal/transport/httpd"

// The handlers below are exported for package legacy: 1.4.8 also serves these calls at
// the paths of 0.9.

// List answers a look-up. The service may be in the parameter dom.
func (a *API) List(x *httpd.Exchange) { a.older.list(x) }

// Beat answers a heartbeat. The service may be in the parameter dom.
func (a *API) Beat(x *httpd.Exchange) { a.older.beat(x) }

// Hello answers the health check of old clients.
func (a *API) Hello(x *httpd.Exchange) { a.hello(x) }

// PushState answers with the numbers of sent and acknowledged UDP packets.
func (a *API) PushState(x *httpd.Exchange) { a.pushState(x) }
