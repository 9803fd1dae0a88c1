package legacy

import (
	"testing"

	"github.com/rollcall-registry/rollcall/internal/command"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/naming/registry"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
)

// Another client changes other settings after updateDom has read the service.
func TestUpdateDomKeepsAConcurrentChange(t *testing.T) {
	s := newTestServer(t)
	s.ok(t, "regDom", "serviceName=a")
	s.ok(t, "addIP4Dom", "dom=a&ipList=1.1.1.1:1")
	ctx := t.Context()
	earlier := s.store.View(key("a"))
	theirs := registry.NewMetadata(map[string]string{"team": "orders"})
	if err := s.core.UpdateService(ctx, command.Cause{}, key("a"), registry.ServiceChange{Metadata: &theirs}); err != nil {
		t.Fatal(err)
	}
	if err := s.core.SetCluster(ctx, command.Cause{}, key("a"), registry.DefaultCluster, registry.ClusterChange{Metadata: &theirs}); err != nil {
		t.Fatal(err)
	}
	s.ok(t, "updateDom", "dom=a&newToken=theirs")

	got := ask(t, "protectThreshold=0.5&defIPPort=81", func(x *httpd.Exchange) {
		u, err := domUpdateOf(x.Params(), earlier)
		if err == nil {
			err = s.api.apply(ctx, command.Cause{}, earlier, &u)
		}
		if err != nil {
			s.api.fail(x, err)
			return
		}
		x.OK()
	})
	if got.Status != 200 {
		t.Fatalf("got %+v", got)
	}
	view := s.store.View(key("a"))
	if view.Info.ProtectThreshold != 0.5 || view.Info.Metadata != theirs || view.Info.Legacy.Token != "theirs" {
		t.Errorf("the service has %+v", view.Info)
	}
	if c := view.Cluster(registry.DefaultCluster); c.DefaultPort != 81 || c.Metadata != theirs {
		t.Errorf("the cluster has %+v", c)
	}
}

// ask sends a request with a query to a handler.
func ask(t *testing.T, query string, h httpd.Handler) httpapitest.WireAnswer {
	t.Helper()
	server := httpapitest.Server(t, httpd.DefaultConfig(), httpd.Hooks{}, httpd.Route{
		Methods: []string{"GET"}, Path: "/call", Resource: httpd.Open, Action: httpd.Read, Handler: h,
	})
	return httpapitest.Ask(t, server, httpapitest.WireRequest{Method: "GET", Target: "/call?" + query})
}
