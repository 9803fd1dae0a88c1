package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/internal/migrate/admin"
)

// TestUnlistedInstances: r-nacos counts disabled instances, but does not list them.
func TestUnlistedInstances(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ countNow, want int }{
		"one is disabled":            {countNow: 3, want: 1},
		"one has left in the middle": {countNow: 2, want: 0},
	} {
		r := run{from: admin.New("old", func(_ context.Context, request admin.Request) ([]byte, error) {
			switch request.Path {
			case "/nacos/health":
				return []byte("success"), nil
			case "/nacos/v1/ns/catalog/services":
				return fmt.Appendf(nil, `{"count":1,"serviceList":[{"name":"orders","groupName":"g","ipCount":%d}]}`, tt.countNow), nil
			}
			return nil, &admin.RequestError{Status: http.StatusNotFound, UnknownPath: true, Err: errors.New("unknown path")}
		})}
		err := r.leaveOutUnlisted(t.Context(), rollcall.Service{Namespace: "dev", Group: "g", Name: "orders"}, 2, 3)
		if err != nil || len(r.report.LeftOut) != tt.want {
			t.Errorf("%s: left out %v (%v), want %d entries", name, r.report.LeftOut, err, tt.want)
		}
	}
}
