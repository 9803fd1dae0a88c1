package sdk

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/client/balance"
	"github.com/rollcall-registry/rollcall/servertest"
)

// Two clients share a port, and one of them registers it twice.
func TestEntriesOfOnePort(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	ctx := within(t)
	entry := func(protocol string) rollcall.Instance {
		return rollcall.NewInstance("127.0.0.7", 20880, rollcall.Tagged("protocol", protocol+"-entry"))
	}
	c := dial(t, onePort(rollcall.GRPC, server.Addr())...)
	batch, err := c.Register(ctx, orders, entry("dubbo"), rollcall.WithEntries(entry("tri")))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dial(t, onePort(rollcall.GRPC, server.Addr())...).Register(ctx, orders, entry("web")); err != nil {
		t.Fatal(err)
	}
	w, err := c.Watch(ctx, orders)
	if err != nil {
		t.Fatal(err)
	}
	if eligible, _ := balance.Eligible(see(t, w, "all entries", count(3))); len(eligible) != 1 {
		t.Errorf("balancers count the address %d times", len(eligible))
	}

	const query = "?serviceName=orders&clusterName=DEFAULT&pageNo=1&pageSize=10"
	for path, want := range map[string]int{
		"/nacos/v1/ns/instance/list" + query:        3,
		"/nacos/v1/ns/catalog/instances" + query:    3,
		"/nacos/v2/ns/instance/list" + query:        3,
		"/nacos/v2/ns/catalog/instances" + query:    3,
		"/nacos/v3/client/ns/instance/list" + query: 3,
		"/nacos/v3/admin/ns/instance/list" + query:  3,
		"/nacos/v1/ns/api/srvIPXT?dom=orders":       3,
		"/nacos/prometheus":                         1,
		"/rollcall/v1/instances?service=orders":     1 + 3,
	} {
		resp, err := http.Get(server.URL() + path)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if got := strings.Count(string(body), `-entry"`); got != want {
			t.Errorf("%s has %d entries, want %d: %s", path, got, want, body)
		}
	}

	if err := batch.Drain(ctx, 100*time.Millisecond); err != nil {
		t.Fatal(err)
	}
	left, err := dial(t, onePort(rollcall.HTTP, server.Addr())...).Lookup(ctx, orders)
	if err != nil || left.Len() != 1 || left.At(0).Metadata["protocol"] != "web-entry" {
		t.Errorf("after the drain of one client: got %v, %v; want the entry of the other", left, err)
	}
}
