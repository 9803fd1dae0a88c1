// Package cs serves the configuration routes of Nacos over HTTP: /v1/cs, /v2/cs, and the client,
// admin and console routes of /v3. docs/protocol/configs.md lists them.
//
// Each call is written once. A dialect supplies the parameter names, the envelope and the error
// texts of a version. Most routes only require a login: handlers check the permission for each key
// that they touch.
package cs

import (
	"context"
	"encoding/json"
	"log/slog"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/catalog"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Deps are the parts that an [API] calls. All but Levels are required.
type Deps struct {
	Store *configs.Store
	// HasNamespace reports whether a namespace was created. Import and clone need one.
	HasNamespace func(id string) bool
	// ClientCaches returns what the gRPC clients at an address report of a configuration before ctx
	// ends.
	ClientCaches func(ctx context.Context, address string, key catalog.Key) map[string]json.RawMessage
	// Levels changes log levels.
	Levels interface {
		SetLevel(logger string, level slog.Level)
	}
	Log *slog.Logger
}

// API serves the routes. It is safe for concurrent use and starts no goroutine.
type API struct {
	Deps
	answers modern.Answers
}

// New returns an API.
func New(deps Deps) *API {
	return &API{Deps: deps, answers: modern.NewAnswers(deps.Log)}
}

// dialect is what differs between the versions of the API.
type dialect struct {
	version int
	// console and client mark the routes of /v3/console and /v3/client.
	console, client bool
	// api names the version in the history.
	api string
	// The names of parameters.
	group, namespace, tags, user, types, content string
}

// call is one request. Its methods answer it, or return the error to answer with.
type call struct {
	*API
	*dialect
	x *httpd.Exchange
}
