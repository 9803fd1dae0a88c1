package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// An import sends thousands of requests, so it first asks what the server is; see [Server.dialect].
// The calls of single commands use [Server.first] instead. They need no probes, and also work where
// a proxy or a login hides the probes.

// Unknown is the product of a server that does not report one.
const Unknown = "another kind of server"

// request returns a request with the parameters in its URL.
func request(method, path string, query url.Values) Request {
	return Request{Method: method, Path: path, Query: query}
}

// nonEmpty returns parameters from alternating names and values, without the empty values.
func nonEmpty(pairs ...string) url.Values {
	q := values(pairs...)
	for name := range q {
		if q.Get(name) == "" {
			q.Del(name)
		}
	}
	return q
}

// first sends the first of several equivalent requests that the server supports, and returns the
// answer without its envelope. The oldest generation comes first. what names the subject of the
// requests, for the error if the server supports none.
func (s *Server) first(ctx context.Context, what string, requests ...Request) ([]byte, error) {
	for _, r := range requests {
		answer, err := s.exchange(ctx, r)
		if !unknownPath(err) {
			return answer, err
		}
	}
	return nil, fmt.Errorf("%s does not support %s through the Nacos 1.x or 3.x API; the server is %s", s.Name, what, s.Product(ctx))
}

// firstInto is like first, and decodes the answer into v.
func (s *Server) firstInto(ctx context.Context, what string, v any, requests ...Request) error {
	answer, err := s.first(ctx, what, requests...)
	if err != nil {
		return err
	}
	return s.decode(answer, v)
}

func (s *Server) decode(answer []byte, v any) error {
	if err := json.Unmarshal(answer, v); err != nil {
		return fmt.Errorf("read the response of %s: %w", s.Name, err)
	}
	return nil
}

// exchange sends a request and returns the answer. It removes the envelope of the v3 API, which may
// contain an error although the status is 200.
func (s *Server) exchange(ctx context.Context, r Request) ([]byte, error) {
	answer, err := s.send(ctx, r)
	if err != nil || !strings.Contains(r.Path, "/v3/") {
		return answer, err
	}
	var envelope struct {
		Code    int
		Message string
		Data    json.RawMessage
	}
	if err := s.decode(answer, &envelope); err != nil {
		return nil, &RequestError{Status: http.StatusOK, Err: err}
	}
	if envelope.Code == 0 || envelope.Code == http.StatusOK {
		return envelope.Data, nil
	}
	var detail string
	_ = json.Unmarshal(envelope.Data, &detail) // it may be missing
	text := strings.TrimSuffix(envelope.Message+": "+detail, ": ")
	return nil, &RequestError{Status: http.StatusOK, code: envelope.Code, Err: fmt.Errorf("%s answered %.400q to %s", s.Name, text, r.Path)}
}

// The paths at which Nacos reports its version: before 3, in 3.x, and at the console of 3.x.
const (
	stateV1        = "/nacos/v1/console/server/state"
	stateV3        = "/nacos/v3/admin/core/state"
	stateConsoleV3 = "/v3/console/server/state"
)

// Product returns the name and version of the server, such as "Nacos 2.5.1", or [Unknown].
func (s *Server) Product(ctx context.Context) string {
	for _, path := range []string{stateV1, stateV3, stateConsoleV3} {
		if version, _ := s.versionAt(ctx, path); version != "" { // the next path may work
			return "Nacos " + version
		}
	}
	return Unknown
}

func (s *Server) versionAt(ctx context.Context, path string) (string, error) {
	answer, err := s.send(ctx, request(http.MethodGet, path, nil))
	if err != nil {
		return "", err
	}
	var state struct {
		Version string
		Data    struct{ Version string }
	}
	err = s.decode(answer, &state)
	return cmp.Or(state.Version, state.Data.Version), err
}

// Readiness returns the answer of the readiness check, or an error if the server is not ready.
func (s *Server) Readiness(ctx context.Context) ([]byte, error) {
	return s.first(ctx, "health checks",
		request(http.MethodGet, "/readyz", nil),
		request(http.MethodGet, "/nacos/v1/console/health/readiness", nil),
		request(http.MethodGet, stateV3+"/readiness", nil))
}
