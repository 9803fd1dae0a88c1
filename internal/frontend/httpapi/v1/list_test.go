package v1

import (
	"encoding/json"
	"log/slog"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

// afterLookup lets something happen between a look-up and its answer.
type afterLookup struct {
	naming.NoHooks
	event func()
}

func (h afterLookup) LookedUp(registry.ServiceKey, string, *registry.View) { h.event() }

// A look-up finds no service, and loses the processor while the first instance registers.
func TestEmptyListIsNotNewerThanFirstInstance(t *testing.T) {
	s := newTestAPI(t, httpapitest.Stopped{})
	hooks := afterLookup{event: func() { s.call(t, "POST", "/instance", "serviceName=orders&ip=10.0.0.1&port=80") }}
	s.api.core = naming.New(naming.DefaultConfig(), s.store, nil, httpapitest.Stopped{}, hooks, slog.New(slog.DiscardHandler))
	s.start(t)
	var empty struct{ LastRefTime int64 }
	if err := json.Unmarshal([]byte(s.call(t, "GET", "/instance/list", "serviceName=orders").body), &empty); err != nil {
		t.Fatal(err)
	}
	if first := s.api.core.List(key("orders")); first.View == nil || first.Time <= empty.LastRefTime {
		t.Errorf("the next list is %+v, want the instance and a time after %d", first, empty.LastRefTime)
	}
}
