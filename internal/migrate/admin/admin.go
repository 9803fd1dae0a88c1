// Package admin reads and changes what a server shows to its administrators: namespaces, services
// with all their instances, configurations, accounts and clients. It hides the differences between
// Nacos 1.x, 2.x and 3.x, r-nacos and Rollcall.
package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// Public is the ID of the default namespace.
const Public = "public"

// operatorAPI is the path prefix of the calls that only Rollcall has.
const operatorAPI = "/rollcall/v1"

// Request is an HTTP request. Paths of the Nacos API begin with /nacos.
type Request struct {
	Method, Path string
	Query        url.Values
	Header       http.Header
	Body         []byte
}

// Caller sends a request and returns the body of a successful answer. It returns other answers as
// a [*RequestError]. It must be safe for concurrent use.
type Caller func(ctx context.Context, r Request) ([]byte, error)

// RequestError is an error that concerns one request. Other requests may succeed.
type RequestError struct {
	Status int // of the answer; 0 if the request was not sent
	// UnknownPath is true if the server does not have the call.
	UnknownPath bool
	Err         error

	code int // in the envelope of a v3 answer with status 200
}

func (e *RequestError) Error() string { return e.Err.Error() }
func (e *RequestError) Unwrap() error { return e.Err }

func refuse(format string, args ...any) error { return &RequestError{Err: fmt.Errorf(format, args...)} }

// Refused reports whether err is a [*RequestError].
func Refused(err error) bool {
	_, ok := errors.AsType[*RequestError](err)
	return ok
}

func unknownPath(err error) bool {
	r, ok := errors.AsType[*RequestError](err)
	return ok && r.UnknownPath
}

func hasStatus(err error, statuses ...int) bool {
	r, ok := errors.AsType[*RequestError](err)
	for _, status := range statuses {
		if ok && r.Status == status {
			return true
		}
	}
	return false
}

// absent reports whether err says that the requested object does not exist. The 404 of a proxy
// does not say that, nor does a server error such as "table does not exist".
func absent(err error) bool {
	return hasStatus(err, http.StatusNotFound) && (!unknownPath(err) || strings.Contains(err.Error(), "not exist"))
}

// noService matches the texts for a missing service or cluster.
var noService = regexp.MustCompile(`is not found!|service not found|(?i:service|cluster) (\S+ )?(is |does )?not exist`)

// serviceAbsent is like absent for a service or cluster. Nacos reports these only by a text, even
// with status 500.
func serviceAbsent(err error) bool {
	return absent(err) ||
		Refused(err) && !hasStatus(err, 0, http.StatusUnauthorized, http.StatusForbidden) && noService.MatchString(err.Error())
}

// dialect is a family of servers with the same calls for administrators.
type dialect int

const (
	nacos1   dialect = iota + 1 // Nacos 1.x and 2.x
	nacos3                      // may have none of the calls of nacos1
	rnacos                      // has a part of the calls of nacos1
	rollcall                    // has those of nacos1, and the operator API
)

// Server is a server or cluster. It is safe for concurrent use.
type Server struct {
	// Name is how messages call the server.
	Name string
	// ReadAsClient is needed for the configurations that Nacos encrypts, and for the tagged releases of
	// Nacos 3.0 and 3.1. It may be nil.
	ReadAsClient ClientReader
	send         Caller
	opensSealed  bool // see [Server.OpenSealed]
	// lacksNamedReleases is true if the server did not know the path grayV3 when it was last asked.
	lacksNamedReleases atomic.Bool

	mu          sync.Mutex
	found       dialect
	cipherTexts map[release]cipherText // as they were read last
	grays       map[Key]grayHistory    // as they were read last
}

// New returns a server that is reached through send.
func New(name string, send Caller) *Server {
	return &Server{Name: name, send: send, cipherTexts: make(map[release]cipherText), grays: make(map[Key]grayHistory)}
}

// dialect asks the server what it is, until it has answered once.
func (s *Server) dialect(ctx context.Context) (dialect, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.found != 0 {
		return s.found, nil
	}
	for _, probe := range []struct {
		dialect
		path, text string
	}{
		{rollcall, operatorAPI + "/self", `"admin"`},
		{nacos3, stateV3, `"version"`},
		{rnacos, "/nacos/health", "success"},
		{nacos1, "/nacos/v1/ns/operator/metrics", `"status"`},
	} {
		answer, err := s.send(ctx, Request{Method: http.MethodGet, Path: probe.path})
		if err == nil && strings.Contains(string(answer), probe.text) {
			s.found = probe.dialect
			return s.found, nil
		}
		if err != nil && !unknownPath(err) {
			return 0, err
		}
	}
	return 0, fmt.Errorf("%s is neither Nacos, r-nacos nor Rollcall", s.Name)
}

// IsRollcall reports whether the server has the operator API.
func (s *Server) IsRollcall(ctx context.Context) (bool, error) {
	d, err := s.dialect(ctx)
	return d == rollcall, err
}

// values returns parameters from alternating names and values.
func values(pairs ...string) url.Values {
	q := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		q.Set(pairs[i], pairs[i+1])
	}
	return q
}

func with(q url.Values, pairs ...string) url.Values {
	all := values(pairs...)
	for name, list := range q {
		if !all.Has(name) {
			all[name] = list
		}
	}
	return all
}

// call sends a request and decodes the answer into v, unless v is nil or the answer is empty. It
// removes the envelope of the v3 API.
func (s *Server) call(ctx context.Context, r Request, v any) error {
	answer, err := s.exchange(ctx, r)
	if err != nil {
		return err
	}
	if v == nil || len(answer) == 0 {
		return nil
	}
	if err := json.Unmarshal(answer, v); err != nil {
		return refuse("read the response of %s to %s: %w", s.Name, r.Path, err)
	}
	return nil
}

func (s *Server) get(ctx context.Context, path string, query url.Values, v any) error {
	return s.call(ctx, Request{Method: http.MethodGet, Path: path, Query: query}, v)
}

// submit sends a change. The parameters are in the body where servers accept that, because URLs
// are limited and logged.
func (s *Server) submit(ctx context.Context, method, path string, form url.Values) error {
	if method == http.MethodDelete {
		return s.call(ctx, Request{Method: method, Path: path, Query: form}, nil)
	}
	return s.call(ctx, formRequest(method, path, form), nil)
}

func formRequest(method, path string, form url.Values) Request {
	return Request{Method: method, Path: path, Body: []byte(form.Encode()), Header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}}
}

// page is a part of a list, in any of the forms that servers use.
type page[T any] struct {
	Count, TotalCount                         *int
	PageItems, ServiceList, List, Subscribers []T
}

func (p *page[T]) items() []T {
	return append(append(append(p.PageItems, p.ServiceList...), p.List...), p.Subscribers...)
}

// pageSize is the number of entries per request. Some lists contain whole configurations.
const pageSize = 250

// list reads all pages of a list; id identifies an entry. The order of lists is not defined, and
// they may change between pages, so list reads them again until it has as many different entries as
// the server counts.
func list[T any, K comparable](ctx context.Context, s *Server, path string, query url.Values, id func(T) K) ([]T, error) {
	const attempts = 4
	var all []T
	total := 0
	for attempt := range attempts {
		all = nil
		total = 0
		seen := make(map[K]bool)
		rows := 0
		steady := true
		size := strconv.Itoa(pageSize << (2 * attempt))
		for number := 1; number == 1 || rows < total; number++ {
			var p page[T]
			if err := s.get(ctx, path, with(query, "pageNo", strconv.Itoa(number), "pageSize", size), &p); err != nil {
				return nil, err
			}
			count := cmp.Or(p.TotalCount, p.Count)
			if count == nil {
				return nil, refuse("the response of %s to %s is not a list", s.Name, path)
			}
			if number == 1 {
				total = *count
			}
			steady = steady && *count == total
			before := len(all)
			items := p.items()
			for _, item := range items {
				if key := id(item); !seen[key] {
					seen[key] = true
					all = append(all, item)
				}
			}
			if number == 1 && len(items) >= total { // one page is consistent, even with equal entries
				return all, nil
			}
			rows += len(items)
			if len(all) == before {
				break
			}
		}
		if steady && len(all) >= total {
			return all, nil
		}
	}
	return nil, refuse("%s reports %d entries for %s, but returned %d (after %d attempts)", s.Name, total, path, len(all), attempts)
}

func itself[T any](v T) T { return v }
