package sdk

import (
	"net/http"
	"testing"
	"time"

	rollcall "github.com/rollcall-registry/rollcall/client"
	"github.com/rollcall-registry/rollcall/servertest"
)

// Drain has to overrule the operator who has enabled a process. The next process must inherit nothing of that.
func TestDrainLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	server := servertest.New(t)
	c := dial(t, rollcall.WithServers(server.Addr()))
	ctx := within(t)
	instance := rollcall.NewInstance("10.0.0.7", 8080, rollcall.Weighted(3))
	disabled := instance
	disabled.Enabled = false
	r, err := c.Register(ctx, orders, disabled)
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPut,
		server.URL()+"/nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.7&port=8080&enabled=true&metadata=gray=1", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if err := r.Drain(ctx, time.Second); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Register(ctx, orders, instance); err != nil {
		t.Fatal(err)
	}
	w, err := c.Watch(ctx, orders)
	if err != nil {
		t.Fatal(err)
	}
	if got := see(t, w, "the next process", count(1)).At(0); got.Weight != 3 || got.Metadata["gray"] != "1" {
		t.Errorf("got the weight %v and the metadata %v, want 3 and the operator's tag", got.Weight, got.Metadata)
	}
}
