package naming

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestCalls(t *testing.T) {
	r := newRig(t)
	var open connected
	// connect adds a client that subscribes to orders, and registers in the services.
	connect := func(ip, app string, services ...string) {
		c := Connection{ID: registry.ClientID(fmt.Sprint(len(open), "_")), Peer: netip.MustParseAddrPort("10.9.9.9:1"), IP: ip, App: app}
		open = append(open, c)
		r.Open(c.ID)
		for _, service := range services {
			reg := registration(key(ip, 80, "DEFAULT"))
			reg.Client = c.ID
			r.registerIn("public/"+service, reg)
		}
		r.must(r.Subscribe(t.Context(), testCause, &registry.Subscriber{
			SubscriberKey: registry.SubscriberKey{Client: c.ID, Addr: c.Peer}, Service: orders, Protocol: registry.ProtocolGRPC,
		}))
	}
	connect("10.0.0.1", "", "shop")
	connect("10.0.0.2", "", "shop")
	connect("10.0.0.3", "billing", "invoices", "refunds")
	connect("10.0.0.4", "billing", "refunds", "invoices")
	connect("10.0.0.1", "report") // it has a name, so it is not the provider at its address
	connect("10.0.0.5", "")
	// A client of 1.x is taken for the provider at its address, if there is only one.
	r.registerIn("public/old", registration(key("10.0.0.6", 80, "DEFAULT")))
	r.subscribe("10.0.0.6:5000", "")
	r.registerIn("public/old", registration(key("10.0.0.7", 80, "DEFAULT")))
	r.registerIn("public/older", registration(key("10.0.0.7", 81, "DEFAULT")))
	r.subscribe("10.0.0.7:5000", "")

	calls, err := NewRoster(r.Core, open, nil).Calls(t.Context())
	r.must(err)
	var got []string
	for _, c := range calls {
		got = append(got, fmt.Sprintf("%s provides %d, %d call %s", c.Caller.Name, len(c.Caller.Services), c.Clients, c.Service.Name))
	}
	slices.Sort(got)
	want := []string{
		"10.0.0.5 provides 0, 1 call orders", "10.0.0.7 provides 0, 1 call orders", "billing provides 2, 2 call orders",
		"old provides 1, 1 call orders", "report provides 0, 1 call orders", "shop provides 1, 2 call orders",
	}
	if !slices.Equal(got, want) {
		t.Errorf("\n got %q\nwant %q", got, want)
	}
}
