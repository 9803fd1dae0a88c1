package cs

import (
	"cmp"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/configs"
	"github.com/rollcall-registry/rollcall/internal/configs/configstest"
	"github.com/rollcall-registry/rollcall/internal/configs/syntax"
	"github.com/rollcall-registry/rollcall/internal/frontend/httpapi/httpapitest"
	"github.com/rollcall-registry/rollcall/internal/transport/httpd"
	"github.com/rollcall-registry/rollcall/test/golden"
)

// TestRecordings replays the recordings of Nacos 2.5.1 and 3.0.3. Other packages serve the calls about
// namespaces, so their answers are not compared.
func TestRecordings(t *testing.T) {
	var namespaces sync.Map
	create := func(x *httpd.Exchange) {
		id := cmp.Or(x.Params().Optional("customNamespaceId", ""), x.Params().Optional("namespaceId", ""))
		namespaces.Store(strings.Clone(id), true)
		x.Text(200, "true")
	}
	exists := func(id string) bool {
		_, ok := namespaces.Load(id)
		return ok
	}
	store, _ := configstest.Start(t, configs.DefaultConfig(), configs.Options{CheckSyntax: syntax.Check})
	routes := New(Deps{Store: store, HasNamespace: exists, Log: slog.New(slog.DiscardHandler)}).Routes()
	for _, path := range []string{"/v1/console/namespaces", "/v2/console/namespace", "/v3/admin/core/namespace", "/v3/console/core/namespace"} {
		routes = append(routes, httpd.Change("POST", path, httpd.Open, create))
	}
	cfg := httpd.DefaultConfig()
	cfg.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")} // some cases name the client in a header
	url := "http://" + httpapitest.Start(t, httpapitest.Server(t, cfg, httpd.Hooks{}, routes...))
	for _, dir := range []string{"config-v1-2.5.1", "config-v2-2.5.1", "config-v3-3.0.3", "config-v3-console-3.0.3"} {
		golden.ReplayFrontEnd(t, url, "../../../../test/golden/testdata/"+dir, func(c *golden.Case) {
			for i := range c.Steps {
				if strings.Contains(c.Steps[i].Path, "/namespace") {
					c.Steps[i].Expect = nil
				}
			}
		})
	}
}
