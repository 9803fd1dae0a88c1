package sdk

import (
	"strings"
	"testing"

	rollcall "github.com/rollcall-registry/rollcall/client"
)

// Over gRPC the client gets large lists compressed, in the answer to its subscription and in pushes.
func TestLargeListsAreCompressed(t *testing.T) {
	t.Parallel()
	s := newProxied(t)
	provider := dial(t, overGRPC(s.server.Addr())...)
	methods := strings.Repeat("listOrders,", 5000)
	add := func(port uint16) {
		instance := rollcall.NewInstance("10.0.0.7", port)
		instance.Metadata = map[string]string{"methods": methods}
		if _, err := provider.Register(within(t), orders, instance); err != nil {
			t.Fatal(err)
		}
	}
	add(8080)
	w, err := dial(t, s.options(t, rollcall.GRPC)...).Watch(within(t), orders)
	if err != nil {
		t.Fatal(err)
	}
	see(t, w, "the first instance", count(1))
	add(8081)
	see(t, w, "both instances", count(2))
	if got := s.grpc.BytesFromServer(); got >= int64(len(methods)) {
		t.Errorf("the client received %d bytes, want fewer than the %d of one instance", got, len(methods))
	}
}
