package ops

import (
	"cmp"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/rollcall-registry/rollcall/api/opsv1"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// joiningDrain is the longest time for which a slow request keeps the ports closed after the join.
const joiningDrain = 20 * time.Millisecond

// errJoining is the body of the refusals. The released Go SDK recognizes it by the words "not ready".
var errJoining = errors.New("the server is not ready: it is loading its data or waiting for its cluster. If this continues, see the server's log")

// ErrWaiting is wrapped by the reason of a server that waits instead of starting empty.
var ErrWaiting = errors.New("the server is not ready")

// NewJoiningServer returns an HTTP server with the probes and the metrics of a member that waits for
// its cluster. All other requests get status 503, as from a starting Nacos server, so that SDKs try
// another member. why returns a more exact reason with the words "not ready", or nil. The routes in more
// need no data, like the manual.
func NewJoiningServer(cfg httpd.Config, why func() error, writeMetrics func(io.Writer) (contentType string, err error), log *slog.Logger, more ...httpd.Route) (*httpd.Server, error) {
	notReady := func() error { return cmp.Or(why(), errJoining) }
	api := Config{Ready: notReady, Metrics: writeMetrics, Log: log}
	refuse := func(x *httpd.Exchange) {
		x.SetHeader("Retry-After", "1")
		x.SetHeader(opsv1.StateHeader, opsv1.StateStarting)
		x.Text(503, notReady().Error())
	}
	return newStatusServer(cfg, api, refuse, more...)
}

// NewStatusServer returns an HTTP server that has only the probes and the metrics; see
// [API.StatusRoutes].
func NewStatusServer(cfg httpd.Config, api Config) (*httpd.Server, error) {
	return newStatusServer(cfg, api, func(x *httpd.Exchange) {
		x.Text(404, "this port (status-listen) serves only /livez, /readyz and /metrics")
	})
}

// newStatusServer returns a server that passes all requests but probes, metrics and more to refuse.
func newStatusServer(cfg httpd.Config, api Config, refuse func(*httpd.Exchange), more ...httpd.Route) (*httpd.Server, error) {
	cfg.DrainTimeout = min(cfg.DrainTimeout, joiningDrain)
	router, err := httpd.NewRouter(cfg.ContextPath, httpd.Hooks{}, []httpd.Group{{NoRoute: refuse, WrongMethod: refuse}}, New(api).StatusRoutes(), more)
	if err != nil {
		return nil, err
	}
	return httpd.New(cfg, cfg.OwnBudget(), router, api.Log)
}
