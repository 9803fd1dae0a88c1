package moderntest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/modern"
)

var timestamp = regexp.MustCompile(`"timestamp":"[^"]*"`)

// Wire sends the requests in testdata/wire, see [httpapitest.Wire], to servers with a gRPC
// client. It removes the time in error pages, and the line break at the end of an answer.
func Wire(t *testing.T, update bool, make func(modern.Deps) API) {
	t.Helper()
	httpapitest.Wire(t, update, func(t *testing.T) func(httpapitest.WireRequest) httpapitest.WireAnswer {
		s := New(t, make).Start(t)
		s.Connect(t)
		return func(r httpapitest.WireRequest) httpapitest.WireAnswer {
			got := s.send(t, r.Method, r.Target, r.Body, r.Headers...)
			body := timestamp.ReplaceAllString(strings.TrimSuffix(got.Body, "\r\n"), `"timestamp":""`)
			return httpapitest.WireAnswer{Status: got.Status, ContentType: got.ContentType, Body: body}
		}
	})
}
