package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

func TestFirstDifference(t *testing.T) {
	for _, tt := range []struct{ a, b, want string }{
		{`{"a":null,"b":[],"c":{"d":null}}`, `{}`, "none"},
		{`{"a":1.0}`, `{"a":1}`, "none"},
		{`{"a":false}`, `{}`, ".a"},
		{`{"a":""}`, `{"a":null}`, ".a"},
		{`{"a":{}}`, `{"a":[]}`, ".a"},
		{`{"a":[null]}`, `{}`, ".a"},
		{`{"a":{"b":1}}`, `{"a":"b"}`, ".a"},
		{`{"a":[{},{"b":{"c":1}}],"z":1}`, `{"a":[{},{}]}`, ".a[1].b.c"},
	} {
		var a, b any
		if err := errors.Join(json.Unmarshal([]byte(tt.a), &a), json.Unmarshal([]byte(tt.b), &b)); err != nil {
			t.Fatal(err)
		}
		for _, pair := range [][2]any{{a, b}, {b, a}} {
			got, differs := firstDifference(pair[0], pair[1])
			if !differs {
				got = "none"
			}
			if got != tt.want {
				t.Errorf("%v: got %q, want %q", pair, got, tt.want)
			}
		}
	}
}

func TestTargetThatDoesNotListMCPServers(t *testing.T) {
	for _, status := range []int{http.StatusNotImplemented, http.StatusForbidden, http.StatusServiceUnavailable} {
		r := run{Options: Options{Mode: Verify}, from: admin.New("old", nil), to: admin.New("new", func(context.Context, admin.Request) ([]byte, error) {
			return nil, &admin.RequestError{Status: status, Err: errors.New("refused")}
		})}
		if err := r.mcpServers(t.Context(), "dev", 2); err != nil {
			t.Fatal(err)
		}
		checkOnlyItem(t, "left out", r.report.LeftOut, "")
		checkOnlyItem(t, "unknown", r.report.Unknown, "refused")
		checkOnlyItem(t, "notes", r.report.Notes, "")
	}
}
