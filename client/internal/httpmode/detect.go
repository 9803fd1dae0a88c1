package httpmode

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/rollcall-registry/rollcall/client/internal/wire"
)

// anyDialect returns the dialect of the server. It detects it if the client is not
// connected.
func (t *Transport) anyDialect(ctx context.Context) (dialect, error) {
	if d, err := t.connected(); err == nil {
		return d, nil
	}
	d, _, err := t.detect(ctx)
	return d, err
}

// detect determines the generation of a server, and returns it with the address of the
// server.
func (t *Transport) detect(ctx context.Context) (dialect, string, error) {
	server, err := t.ask(ctx, &request{method: http.MethodGet, path: "/v1/ns/operator/metrics", bare: true})
	if err == nil || !silent(err) && wire.KindOf(err) != wire.NotFound && wire.KindOf(err) != wire.Unsupported && wire.KindOf(err) != wire.Unauthorized {
		if err != nil && wire.KindOf(err) != wire.Forbidden {
			return nil, server, unreached(err)
		}
		return v1{}, server, nil
	}
	if silent(err) {
		return nil, server, err
	}
	first := err
	if server, err := t.ask(ctx, &request{method: http.MethodGet, path: "/v1/ns/api/hello", bare: true}); err == nil {
		return legacy{}, server, nil
	}
	nobody := wire.Service{Namespace: "public", Group: ungrouped, Name: "rollcall.probe"}
	for _, d := range []dialect{v1{}, v3{}} {
		server, err := t.ask(ctx, d.list(nobody, udpTarget{}))
		if kind := wire.KindOf(err); err == nil || kind == wire.Forbidden || kind == wire.Unauthorized {
			return d, server, nil
		}
	}
	return nil, server, noInterface(first)
}

// ask sends a request and returns the address of the server that answered.
func (t *Transport) ask(ctx context.Context, r *request) (server string, err error) {
	a, err := t.caller.do(ctx, r)
	if err == nil {
		return a.server.HTTP(), nil
	}
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		server = refusal.Server
	}
	return server, err
}

// noInterface converts the error of detect for the operation that needed the dialect. A 404
// there means that the server has no known API, not that an instance does not exist.
func noInterface(err error) error {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok {
		return err
	}
	refusal := *e
	refusal.Message = strings.TrimSuffix("the server has no known API: "+e.Message, ": ")
	if e.Kind == wire.NotFound {
		refusal.Kind = wire.NotReady
	}
	return &refusal
}

// unreached converts a 400 to the first request into a connection error. The usual cause is
// plain HTTP sent to a TLS port.
func unreached(err error) error {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok || e.Kind != wire.Invalid {
		return err
	}
	refusal := *e
	refusal.Kind = wire.NotConnected
	return &refusal
}

// silent reports whether an error means that no server was ready to answer.
func silent(err error) bool {
	kind := wire.KindOf(err)
	return kind == wire.NotConnected || kind == wire.NotReady || kind == wire.Overloaded
}
