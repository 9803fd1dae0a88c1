package server_test

import (
	"context"
	"net"
	"testing"

	"github.com/rollcall-registry/rollcall/server"
	"github.com/rollcall-registry/rollcall/servertest"
)

// TestDNS finds a registered instance with the resolver of the standard library.
func TestDNS(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, func(c *server.Config) { c.DNS.Listen = "127.0.0.1:0" })
	if err := newCaller(t, s).register("orders", 8080, true); err != nil {
		t.Fatal(err)
	}
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, network, s.Addrs().DNS.String())
	}}
	addresses, err := resolver.LookupHost(t.Context(), "orders.svc.rollcall.")
	if err != nil || len(addresses) != 1 || addresses[0] != "10.0.0.1" {
		t.Errorf("addresses = %v, %v", addresses, err)
	}
	_, records, err := resolver.LookupSRV(t.Context(), "", "", "orders.svc.rollcall.")
	if err != nil || len(records) != 1 || records[0].Port != 8080 {
		t.Errorf("SRV = %v, %v", records, err)
	}
	// A new service has its names at once, in any case.
	if err := newCaller(t, s).register("Fresh-Svc", 8081, true); err != nil {
		t.Fatal(err)
	}
	_, records, err = resolver.LookupSRV(t.Context(), "fresh-svc", "tcp", "svc.rollcall.")
	if err != nil || len(records) != 1 || records[0].Port != 8081 {
		t.Errorf("SRV of a new service = %v, %v", records, err)
	}
}
