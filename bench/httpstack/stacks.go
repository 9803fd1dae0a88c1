package main

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"os"

	"github.com/valyala/fasthttp"

	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/internal/transport/portmux"
)

// stackEntry is a server to compare.
type stackEntry struct {
	name  string
	serve func(ln net.Listener) error
}

var stacks = []stackEntry{
	{"net/http", serveNetHTTP},
	{"fasthttp", serveFastHTTP(false)},
	{"fasthttp-reduce", serveFastHTTP(true)},
	{"httpapi", serveHTTPAPI(nothing)},
	{"httpapi-params", serveHTTPAPI(readParams)},
}

func stackNames() []string {
	var names []string
	for _, s := range stacks {
		names = append(names, s.name)
	}
	return names
}

// beatPath and beatAnswer are the path and the answer of a heartbeat, which Java clients send every
// 5 s for each instance.
const beatPath = "/nacos/v1/ns/instance/beat"

var beatAnswer = []byte(`{"clientBeatInterval":5000,"code":10200,"lightBeatEnabled":true}`)

func serveNetHTTP(ln net.Listener) error {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT "+beatPath, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(beatAnswer)
	})
	return http.Serve(ln, mux)
}

// serveFastHTTP uses the server of fasthttp. With reduce, idle connections keep no buffers.
func serveFastHTTP(reduce bool) func(net.Listener) error {
	return func(ln net.Listener) error {
		server := &fasthttp.Server{
			ReduceMemoryUsage:  reduce,
			ReadBufferSize:     64 << 10, // limits the header
			ReadTimeout:        httpd.DefaultConfig().HeaderTimeout,
			WriteTimeout:       httpd.DefaultConfig().WriteTimeout,
			IdleTimeout:        httpd.DefaultConfig().IdleTimeout,
			MaxRequestBodySize: httpd.DefaultConfig().MaxBodyBytes,
			Handler: func(ctx *fasthttp.RequestCtx) {
				if string(ctx.Path()) == beatPath && ctx.IsPut() {
					ctx.SetContentType("application/json")
					ctx.SetBody(beatAnswer)
				}
			},
		}
		return server.Serve(ln)
	}
}

// serveHTTPAPI uses Rollcall's package httpapi with its router, headers and limits.
func serveHTTPAPI(handler httpd.Handler) func(net.Listener) error {
	return func(ln net.Listener) error {
		router, err := httpd.NewRouter("/nacos", httpd.Hooks{},
			[]httpd.Group{{NoRoute: httpd.NotFound, WrongMethod: httpd.MethodNotSupported}},
			[]httpd.Route{{
				Methods: []string{"PUT"}, Path: "/v1/ns/instance/beat",
				Resource: httpd.Naming, Action: httpd.Write, Handler: handler,
			}})
		if err != nil {
			return err
		}
		cfg, log := httpd.DefaultConfig(), slog.New(slog.NewTextHandler(os.Stderr, nil))
		server, err := httpd.New(cfg, router, log)
		if err != nil {
			return err
		}
		port := portmux.Config{Timeout: cfg.HeaderTimeout, Idle: cfg.IdleTimeout, MaxPending: cfg.MaxConns}
		return portmux.New(port, portmux.Backends{HTTP: server.ServeConn}, log).Serve(context.Background(), ln)
	}
}

func nothing(x *httpd.Exchange) { x.JSON(200, beatAnswer) }

// readParams also reads the parameters that the real handler reads.
func readParams(x *httpd.Exchange) {
	p := x.Params()
	for _, name := range [...]string{"serviceName", "beat"} {
		if _, err := p.Required(name); err != nil {
			x.RefuseParam(err)
			return
		}
	}
	if p.Optional("namespaceId", "public") == "" || p.Optional("clusterName", "DEFAULT") == "" || x.Agent().Kind == httpd.UnknownAgent {
		x.Empty(500)
		return
	}
	x.JSON(200, beatAnswer)
}
