package cluster

import (
	"testing"
	"time"

	"github.com/rollcall-registry/rollcall/internal/naming/registry"
)

func TestMembersOpenTheirPortsTogether(t *testing.T) {
	for name, tt := range map[string]struct {
		third      func(*testNode)
		hasClients bool
		want       time.Duration
	}{
		"the third is late":    {func(n *testNode) { time.AfterFunc(2*time.Second, func() { n.isLoaded.Store(true) }) }, true, 2 * time.Second},
		"it keeps loading":     {func(*testNode) {}, true, memberSilent},
		"it is down":           {(*testNode).crash, true, 0},
		"the leader is open":   {func(n *testNode) { n.cluster.leader.isOpen.Store(true) }, true, 0},
		"no client is awaited": {func(*testNode) {}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *testCluster) {
				if tt.hasClients {
					c.first.store.OpenClientAt("c", registry.MemberRun{Member: "a"})
				}
				c.leader.isLoaded.Store(true)
				tt.third(c.second)
				began := time.Now()
				c.first.AwaitOthers(t.Context())
				if got := time.Since(began).Round(time.Second); got != tt.want {
					t.Errorf("the member has waited for %v, want %v", got, tt.want)
				}
			})
		})
	}
}
