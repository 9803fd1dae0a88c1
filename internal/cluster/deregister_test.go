package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming"
)

func TestDeregistrationWinsAgainstEarlierRegistrationAtIsolatedMember(t *testing.T) {
	instance := ordersInstance()
	instance.Ephemeral = true
	for api, deregister := range map[string]func(context.Context, *naming.Core) error{
		"0.9": func(ctx context.Context, core *naming.Core) error {
			return core.DeregisterAddressesOfAnyKind(ctx, requestCause(), ordersKey(), instance.Key())
		},
		"v1": func(ctx context.Context, core *naming.Core) error {
			return core.DeregisterInAnyCluster(ctx, requestCause(), ordersKey(), instance.Key(), true)
		},
		"v2 and v3": func(ctx context.Context, core *naming.Core) error {
			return core.DeregisterAddress(ctx, requestCause(), ordersKey(), instance.Key(), true)
		},
	} {
		t.Run(api, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				register := func() {
					if err := c.first.core.Register(t.Context(), requestCause(), naming.Registration{Service: ordersKey(), Instance: instance}); err != nil {
						t.Fatal(err)
					}
				}
				heal := c.first.isolate()
				register()
				time.Sleep(3 * time.Second)
				if err := deregister(t.Context(), c.second.core); err != nil {
					t.Fatal(err)
				}
				heal()
				time.Sleep(10 * time.Second)
				for _, n := range c.nodes {
					if n.lists() {
						t.Errorf("%s lists the deregistered instance", n.id)
					}
				}
				register()
				c.await("a later registration is listed", time.Second, c.second.lists)
			})
		})
	}
}
